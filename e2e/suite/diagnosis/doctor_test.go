package diagnosis

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// doctor runs that command on a host. Its exit code depends on the risks of the test machine.
func doctor(s *scenario.Scenario, h *cluster.Host, args ...string) string {
	s.Helper()
	r := s.RetryWhileUnsure(func() cluster.Result { return h.Elastic(append([]string{"doctor"}, args...)...) }, historyTimedOut)
	if s.Logf("%s", r); !slices.Contains([]int{0, 3, 4}, r.Code) {
		s.FailNow()
	}
	return r.Stdout
}

// historyTimedOut reports whether doctor says that its five seconds were too short to read the history.
func historyTimedOut(r cluster.Result) bool {
	return strings.Contains(r.Stdout, "the read timed out") || strings.Contains(r.Stdout, "incidents/: context deadline exceeded")
}

// TestDoctorHealthy defragments one member and replaces one while a client writes. doctor must report neither as an
// incident.
func TestDoctorHealthy(t *testing.T) {
	version := etcds.Some(t.Name(), etcds.Since("3.5")...)[0]
	s := scenario.New(t, 3)
	patient := []string{"--election-timeout=5000", "--heartbeat-interval=500"} // so that load causes no election
	hosts := s.Lab.Hosts(3, version)
	for _, h := range hosts {
		h.Start(slices.Concat(h.IdentityFlags(), patient, []string{"--initial-cluster=" + cluster.InitialCluster(hosts...)})...)
	}

	s.Lab.WaitHealthy(3, hosts...)
	everyMinute := func() {
		for _, h := range hosts {
			s.WantInOrder(h.Elastic("maintain", "--hashes=no", "--defrag=no"), 0)
		}
	}

	everyMinute()
	load := s.StartLoad(hosts)

	defragmented := s.Lab.WaitLeader(hosts...)
	s.WantInOrder(defragmented.Elastic("maintain", "--hashes=no", "--defrag=now"), 0, "- defragment member")
	everyMinute()

	gone := s.Lab.WaitLeader(hosts...)
	hosts = scenario.Without(hosts, gone)
	load.Use(hosts)
	s.WantInOrder(gone.Elastic("leave"), 0)
	gone.WaitExit()
	everyMinute()
	fresh := s.Lab.Host(version)
	joined := fresh.Elastic("-o=flags", "--endpoints="+hosts[0].ClientURL(), "--cluster-size=3", "--etcd-version=any")
	s.WantInOrder(joined, 0)
	fresh.StartWith(joined.Stdout, patient...)
	hosts = append(hosts, fresh)
	s.Lab.WaitHealthy(3, hosts...)
	everyMinute()
	everyMinute()
	load.Verify(hosts...)

	doctor(s, hosts[0])
	r := scenario.ParseDoctor(t, doctor(s, fresh, "-o=json"))
	if _, told := scenario.LastDoctorEntry(r.Upkeep, defragmented.Name, "defragmentation"); !told || len(r.Unexplained()) > 0 || !r.Memory.Recording || !r.Memory.Shared {
		t.Errorf("want a defragmentation of %s, no incident, and a history: %+v", defragmented.Name, r)
	}
}

// TestDoctorAlone follows doctor's advice on a host that has no timer for maintain, in a cluster with its own CA. It
// then checks what doctor reports after the quorum is lost.
func TestDoctorAlone(t *testing.T) {
	slots.Parallel(t)
	s := &scenario.Scenario{T: t, Lab: cluster.New(t)}
	s.Lab.Secure()
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.Lab.Found(hosts...)
	h, certs := hosts[0], s.Lab.ClientCerts()
	tls := []string{"--cacert=" + certs.CA, "--cert=" + certs.Cert, "--key=" + certs.Key}

	out := doctor(s, h, tls...)
	advice := regexp.MustCompile(`every minute on each host, for example from cron:\s+elastic-etcd (maintain .*)`).FindStringSubmatch(out)
	if advice == nil || !strings.Contains(out, "This host has no history") {
		t.Fatal("want advice on how to get a history")
	}

	maintain := func() cluster.Result { return h.Shell(s.Lab.Binary() + " " + advice[1]).Wait() }
	s.WantInOrder(maintain(), 0)
	if out := doctor(s, h, tls...); !strings.Contains(out, "The history of this host begins at") || strings.Contains(out, "To record a history") {
		t.Error("want a history that begins now")
	}

	h.Kill()
	h.Resume()
	s.Lab.WaitHealthy(3, hosts...)
	s.WantInOrder(maintain(), 0)
	outside := s.Lab.Elastic(append(tls, "doctor", "--endpoints="+hosts[1].ClientURL())...)
	// The incident is over, but the lab's certificates expire within a day.
	s.WantTexts(outside, 4, "No member is known on this machine", "etcd on "+h.Name+" was killed")

	hosts[1].Kill()
	hosts[2].Freeze()
	h.WaitNoLeader()
	for _, state := range []string{"has no quorum", "has not answered in time"} {
		r := h.Elastic(append(tls, "doctor")...)
		t.Log(r)
		s.WantTexts(r, 4, state, "only the history of this host", "etcd on "+h.Name+" was killed")
		h.Freeze()
	}
}
