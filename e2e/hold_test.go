package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestHold: three hosts want to reboot at once. One may. The others wait until its etcd is
// back, and then the next one may.
func TestHold(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			rebooting := s.held(hosts)
			others := without(hosts, rebooting)
			s.wantMayNotStop(others[0], "stops its etcd first")
			rebooting.Kill()
			s.lab.WaitLeader(others...)
			for _, h := range others {
				s.wantWait(s.command("hold", h), "quorum-at-risk")
			}
			s.boot(resume, rebooting)
			s.lab.WaitHealthy(3, hosts...)
			s.held(others)
		})
	}
}

// TestHoldOutlastsItsLease: a host is let go, and takes its time. No other one is, until that etcd
// has started again in any way, or the host gives up.
func TestHoldOutlastsItsLease(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			slow, next := hosts[0], hosts[1]
			s.heldForLong(slow, next)
			s.wantMayNotStop(next, "hold --release")
			s.wantWait(s.command("leave", next), "join-in-flight")
			s.wantEnd(s.command("hold", slow, "--release").Wait(), 0, "hold-done")
			s.heldForLong(next, slow)
			next.Kill()
			s.boot(resume, next)
			s.lab.WaitHealthy(3, hosts...)
			s.heldForLong(slow, next)
			slow.Kill()
			slow.Resume() // without elastic-etcd
			s.lab.WaitHealthy(3, hosts...)
			s.wantEnd(s.command("hold", next).Wait(), 0, "hold-done")
			next.Kill()
			next.Resume() // the same while the intent has its lease
			s.lab.WaitHealthy(3, hosts...)
			s.wantEnd(s.command("hold", slow).Wait(), 0, "hold-done") // its -timeout is shorter than the lease
		})
	}
}

// wantMayNotStop checks that status --can-stop never lets a host go, and names this cause.
func (s *site) wantMayNotStop(h *cluster.Host, cause string) {
	s.Helper()
	r := s.answered(func() cluster.Result { return s.statusRun(h, "text", "--can-stop") },
		func(r cluster.Result) bool { return r.Code != 0 && !strings.Contains(r.Stderr, cause) })
	if r.Code != 3 {
		s.Errorf("another host may stop: %s", r)
	}
}

// heldForLong lets a host go, ends the lease of its intent as time would, and sees another one wait.
func (s *site) heldForLong(h, other *cluster.Host) {
	s.Helper()
	s.wantEnd(s.command("hold", h).Wait(), 0, "hold-done")
	s.expireIntent(h)
	s.wantWait(s.command("hold", other), "join-in-flight")
}

// expireIntent ends the lease of the intent. etcd 2.3 has none.
func (s *site) expireIntent(h *cluster.Host) {
	s.Helper()
	if strings.HasPrefix(h.Version, "2.") {
		r, _ := http.NewRequestWithContext(s.Context(), http.MethodDelete, h.ClientURL()+"/v2/keys/"+joiner.IntentKey, nil)
		res, err := http.DefaultClient.Do(r)
		if err != nil || res.Body.Close() != nil || res.StatusCode != http.StatusOK {
			s.Fatalf("delete the intent: %v, %v", res, err)
		}
		return
	}
	client := h.Client()
	intent, err := client.Get(s.Context(), joiner.IntentKey)
	if err != nil || len(intent.Kvs) != 1 {
		s.Fatalf("the intent: %v, %v", intent, err)
	}
	if _, err := client.Revoke(s.Context(), clientv3.LeaseID(intent.Kvs[0].Lease)); err != nil {
		s.Fatal(err)
	}
}

// held lets all hosts ask at once, and returns the only one that may stop.
func (s *site) held(hosts []*cluster.Host) *cluster.Host {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.command("hold", h))
	}
	first := 0
	for first = range s.asTheyEnd(runs) {
		break
	}
	s.wantEnd(runs[first].Wait(), 0, "hold-done")
	for i, run := range runs {
		if i != first {
			s.wantWait(run, "join-in-flight")
		}
	}
	return hosts[first]
}

// TestFleetLock asks as Zincati does.
func TestFleetLock(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: the service answers only root and the users of services")
	}
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	for _, h := range hosts[:2] {
		s.command("fleetlock", h, "--listen="+h.Addr+":8088")
	}
	s.wantAnswer(hosts[0], "steady-state", 200, "")
	s.wantAnswer(hosts[0], "pre-reboot", 200, "")
	s.wantPromoted(s.promote(hosts[0])) // it may still run since the last boot
	s.wantAnswer(hosts[1], "pre-reboot", 409, `"kind":"join-in-flight"`)
	s.expireIntent(hosts[0])
	s.wantAnswer(hosts[1], "pre-reboot", 409, "has a hold")
	s.wantAnswer(hosts[0], "steady-state", 200, "") // it does not reboot after all
	s.wantAnswer(hosts[1], "pre-reboot", 200, "")
	hosts[1].Kill()
	s.wantAnswer(hosts[1], "steady-state", 409, `"kind":"quorum-at-risk"`)
}

// wantAnswer waits for an answer of the FleetLock service on a host.
func (s *site) wantAnswer(h *cluster.Host, question string, code int, says string) {
	s.Helper()
	s.lab.WaitFor("the answer to "+question, func(context.Context) error {
		ctx, cancel := context.WithTimeout(s.Context(), 30*time.Second)
		defer cancel()
		body := strings.NewReader(`{"client_params": {"id": "c988d2509fdf5cdcbed39037c56406fb", "group": "default"}}`)
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+h.Addr+":8088/v1/"+question, body)
		if err != nil {
			return err
		}
		r.Header.Set("fleet-lock-protocol", "true")
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		if err == nil && (res.StatusCode != code || !strings.Contains(string(text), says)) {
			err = fmt.Errorf("%s: %s", res.Status, text)
		}
		return err
	})
}
