package e2e

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// doctorReport is the JSON of doctor.
type doctorReport struct {
	Quorum            bool
	Memory            struct{ Recording, Shared bool }
	Incidents, Upkeep []doctorEntry
}

type doctorEntry struct {
	Time          time.Time
	Exact         bool
	Member, Cause string
}

func parseDoctor(t testing.TB, out string) (r doctorReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return r
}

// lastOf returns the last entry about a member with a cause.
func lastOf(entries []doctorEntry, member, cause string) (doctorEntry, bool) {
	for _, e := range slices.Backward(entries) {
		if e.Member == member && e.Cause == cause {
			return e, true
		}
	}
	return doctorEntry{}, false
}

// unexplained returns the incidents that a busy test machine cannot have caused. It does stall disks and processes.
func (r doctorReport) unexplained() []doctorEntry {
	return slices.DeleteFunc(slices.Clone(r.Incidents), func(e doctorEntry) bool { return e.Cause == "slow-disk" || e.Cause == "paused" })
}

// doctor runs that command on a host. Its exit code depends on the risks of the test machine.
func (s *site) doctor(h *cluster.Host, args ...string) string {
	s.Helper()
	r := h.Elastic(append([]string{"doctor"}, args...)...)
	if s.Logf("%s", r); r.Code != 0 && r.Code != 4 {
		s.FailNow()
	}
	return r.Stdout
}

// TestDoctorHealthy: a defragmentation and a replacement under a writing client are no incidents.
func TestDoctorHealthy(t *testing.T) {
	version := etcds.Some(t.Name(), etcds.Since("3.5")...)[0]
	s := newSite(t, 3)
	patient := []string{"--election-timeout=5000", "--heartbeat-interval=500"} // so that load causes no election
	hosts := s.lab.Hosts(3, version)
	for _, h := range hosts {
		h.Start(slices.Concat(h.IdentityFlags(), patient, []string{"--initial-cluster=" + cluster.InitialCluster(hosts...)})...)
	}
	s.lab.WaitHealthy(3, hosts...)
	everyMinute := func() {
		for _, h := range hosts {
			s.wantInOrder(h.Elastic("maintain", "--hashes=no", "--defrag=no"), 0)
		}
	}
	everyMinute()
	load := s.startLoad(hosts)

	defragmented := s.lab.WaitLeader(hosts...)
	s.wantInOrder(defragmented.Elastic("maintain", "--hashes=no", "--defrag=now"), 0, "done: defragment member")
	everyMinute()

	gone := s.lab.WaitLeader(hosts...)
	hosts = without(hosts, gone)
	load.use(hosts)
	s.wantInOrder(gone.Elastic("leave"), 0)
	gone.WaitExit()
	everyMinute()
	fresh := s.lab.Host(version)
	joined := fresh.Elastic("-o=flags", "--endpoints="+hosts[0].ClientURL(), "--cluster-size=3", "--etcd-version=any")
	s.wantInOrder(joined, 0)
	fresh.StartWith(joined.Stdout, patient...)
	hosts = append(hosts, fresh)
	s.lab.WaitHealthy(3, hosts...)
	everyMinute()
	everyMinute()
	load.end(hosts...)

	s.doctor(hosts[0])
	r := parseDoctor(t, s.doctor(fresh, "-o=json"))
	if _, told := lastOf(r.Upkeep, defragmented.Name, "defragmentation"); !told || len(r.unexplained()) > 0 || !r.Memory.Recording || !r.Memory.Shared {
		t.Errorf("want a defragmentation of %s, no incident, and a memory: %+v", defragmented.Name, r)
	}
}

// TestDoctorAlone follows the advice for a host without a timer, with a CA of its own. Then the quorum is lost.
func TestDoctorAlone(t *testing.T) {
	t.Parallel()
	s := &site{T: t, lab: cluster.New(t)}
	s.lab.Secure()
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.lab.Found(hosts...)
	h, certs := hosts[0], s.lab.ClientCerts()
	tls := []string{"--cacert=" + certs.CA, "--cert=" + certs.Cert, "--key=" + certs.Key}

	out := s.doctor(h, tls...)
	advice := regexp.MustCompile(`every minute on each host, as from cron: elastic-etcd (maintain .*)`).FindStringSubmatch(out)
	if advice == nil || !strings.Contains(out, "This host has no history") {
		t.Fatal("want advice on how to get a history")
	}
	maintain := func() cluster.Result { return h.Shell(s.lab.Binary() + " " + advice[1]).Wait() }
	s.wantInOrder(maintain(), 0)
	if out := s.doctor(h, tls...); !strings.Contains(out, "The history of this host begins at") || strings.Contains(out, "To record a history") {
		t.Error("want a history that begins now")
	}

	h.Kill()
	h.Resume()
	s.lab.WaitHealthy(3, hosts...)
	s.wantInOrder(maintain(), 0)
	outside := s.lab.Elastic(append(tls, "doctor", "--endpoints="+hosts[1].ClientURL())...)
	s.wantInOrder(outside, 4, "No member is known on this machine", "etcd on "+h.Name+" was killed")

	hosts[1].Kill()
	hosts[2].Freeze()
	h.WaitNoLeader()
	for _, state := range []string{"has no quorum", "no member answers"} {
		r := h.Elastic(append(tls, "doctor")...)
		t.Log(r)
		s.wantInOrder(r, 4, state, "only the history of this host", "etcd on "+h.Name+" was killed")
		h.Freeze()
	}
}

// BenchmarkDoctor takes the time of doctor, which promises five seconds.
func BenchmarkDoctor(b *testing.B) {
	for _, c := range []struct {
		name, what     string
		frozen, itself bool
	}{
		{"healthy", "`doctor`", false, false},
		{"frozen", "`doctor`, if the leader has just frozen", true, false},
		{"itself", "the same on the leader's host", true, true},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := newBench(b)
			for _, h := range s.hosts {
				if r := h.Elastic("maintain"); r.Code != 0 {
					b.Fatal(r)
				}
			}
			run := func(command string) time.Duration {
				s.lab.WaitHealthy(3, s.hosts...)
				leader := s.lab.WaitLeader(s.hosts...)
				at := without(s.hosts, leader)[0]
				if c.itself {
					at = leader
				}
				if c.frozen {
					leader.Freeze()
					defer leader.Thaw()
				}
				began := time.Now()
				r := at.Elastic(command)
				if !strings.Contains(r.Stdout, "voters") {
					b.Fatal(r)
				}
				return time.Since(began)
			}
			compare(b, c.what, "`status`", func() time.Duration { return run("doctor") }, func() time.Duration { return run("status") })
		})
	}
}
