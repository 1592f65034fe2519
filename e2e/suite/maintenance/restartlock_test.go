package maintenance

import (
	"net/http"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestHold lets three hosts ask for the restart lock at once. One gets it. The others wait until its etcd is back, and
// then the next one gets it.
func TestHold(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			rebooting := held(s, hosts)
			others := scenario.Without(hosts, rebooting)
			wantMayNotStop(s, others[0], "stops its etcd first")
			rebooting.Kill()
			s.Lab.WaitLeader(others...)
			for _, h := range others {
				s.WantWait(s.Command("hold", h), "quorum-at-risk")
			}

			s.Boot(scenario.ResumeReasons, rebooting)
			s.Lab.WaitHealthy(3, hosts...)
			held(s, others)
		})
	}
}

// TestHoldOutlastsItsLease lets a host take the restart lock and then delay its restart beyond the lease. No other host
// gets the lock until that etcd has started again, with or without elastic-etcd, or its host releases the lock.
func TestHoldOutlastsItsLease(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			slow, next := hosts[0], hosts[1]
			heldForLong(s, slow, next)
			wantMayNotStop(s, next, "hold --release")
			s.WantWait(s.Command("leave", next), "join-in-flight")
			s.WantExit(s.Command("hold", slow, "--release").Wait(), 0, "hold-done")
			heldForLong(s, next, slow)
			next.Kill()
			s.Boot(scenario.ResumeReasons, next)
			s.Lab.WaitHealthy(3, hosts...)
			heldForLong(s, slow, next)
			slow.Kill()
			slow.Resume() // without elastic-etcd
			s.Lab.WaitHealthy(3, hosts...)
			s.WantExit(s.Command("hold", next).Wait(), 0, "hold-done")
			next.Kill()
			next.Resume() // the same, before the lease of the membership lock has expired
			s.Lab.WaitHealthy(3, hosts...)
			s.WantExit(s.Command("hold", slow).Wait(), 0, "hold-done") // its -timeout is shorter than the lease
		})
	}
}

// wantMayNotStop checks that status --can-stop does not allow the host to stop, and names this cause.
func wantMayNotStop(s *scenario.Scenario, h *cluster.Host, cause string) {
	s.Helper()
	r := s.RetryWhileUnsure(func() cluster.Result { return s.RunStatus(h, "text", "--can-stop") },
		func(r cluster.Result) bool { return r.Code != 0 && !strings.Contains(r.Stderr, cause) })
	if r.Code != 3 {
		s.Errorf("another host may stop: %s", r)
	}
}

// heldForLong takes the restart lock on h, revokes the lease of its membership lock as if it had expired, and checks
// that the other host still has to wait.
func heldForLong(s *scenario.Scenario, h, other *cluster.Host) {
	s.Helper()
	s.WantExit(s.Command("hold", h).Wait(), 0, "hold-done")
	expireLock(s, h)
	s.WantWait(s.Command("hold", other), "join-in-flight")
}

// expireLock revokes the lease of the membership lock. etcd 2.3 has no leases, so there it deletes the key.
func expireLock(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	if strings.HasPrefix(h.Version, "2.") {
		r, _ := http.NewRequestWithContext(s.Context(), http.MethodDelete, h.ClientURL()+"/v2/keys/"+joiner.LockKey, nil)
		res, err := http.DefaultClient.Do(r)
		if err != nil || res.Body.Close() != nil || res.StatusCode != http.StatusOK {
			s.Fatalf("delete the membership lock: %v, %v", res, err)
		}
		return
	}

	client := h.Client()
	intent, err := client.Get(s.Context(), joiner.LockKey)
	if err != nil || len(intent.Kvs) != 1 {
		s.Fatalf("the membership lock: %v, %v", intent, err)
	}

	if _, err := client.Revoke(s.Context(), clientv3.LeaseID(intent.Kvs[0].Lease)); err != nil {
		s.Fatal(err)
	}
}

// held runs hold on all hosts at once, and returns the only one that gets the restart lock.
func held(s *scenario.Scenario, hosts []*cluster.Host) *cluster.Host {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.Command("hold", h))
	}

	first := 0
	for first = range s.InExitOrder(runs) {
		break
	}

	s.WantExit(runs[first].Wait(), 0, "hold-done")
	for i, run := range runs {
		if i != first {
			s.WantWait(run, "join-in-flight")
		}
	}

	return hosts[first]
}

// TestFleetLock sends the requests that Zincati sends before and after a reboot.
func TestFleetLock(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: the service answers only root and the users of services")
	}

	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	for _, h := range hosts[:2] {
		s.Command("fleetlock", h, "--listen="+h.Addr+":8088")
	}

	s.WantFleetLockAnswer(hosts[0], "steady-state", 200, "")
	s.WantFleetLockAnswer(hosts[0], "pre-reboot", 200, "")
	s.WantPromoted(s.Promote(hosts[0])) // the promote of the last boot may still be running
	s.WantFleetLockAnswer(hosts[1], "pre-reboot", 409, `"kind":"join-in-flight"`)
	expireLock(s, hosts[0])
	s.WantFleetLockAnswer(hosts[1], "pre-reboot", 409, "holds the restart lock")
	s.WantFleetLockAnswer(hosts[0], "steady-state", 200, "") // it does not reboot after all
	s.WantFleetLockAnswer(hosts[1], "pre-reboot", 200, "")
	hosts[1].Kill()
	s.WantFleetLockAnswer(hosts[1], "steady-state", 409, `"kind":"quorum-at-risk"`)
}
