package e2e

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// ruined founds a cluster and damages the data of one host, so that etcd cannot start
// on it. The WAL still identifies the member.
func (s *site) ruined(hosts ...*cluster.Host) *cluster.Host {
	s.Helper()
	s.found(hosts...)
	hosts[0].Put("key", "value")
	h := hosts[len(hosts)-1]
	h.Kill()
	s.ruin(h)
	return h
}

// ruin damages the data of a host whose etcd is not running.
func (s *site) ruin(h *cluster.Host) {
	s.Helper()
	d := &damaging{t: s.T, lab: s.lab, h: h}
	if strings.HasPrefix(h.Version, "2.") {
		d.overwrite(d.files(walSegments), d.end()-20, []byte("XXXXXXXX"))
		return
	}
	d.truncate(d.files(database), 4096)
}

func (s *site) repair(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.command("repair", h, more...).Wait()
}

// kept checks that f moves no file in a data dir.
func (s *site) kept(h *cluster.Host, f func()) {
	s.Helper()
	before := s.paths(h)
	f()
	if after := s.paths(h); !slices.Equal(before, after) {
		s.Fatalf("the files in the data dir changed from %q to %q", before, after)
	}
}

func (s *site) paths(h *cluster.Host) (list []string) {
	s.Helper()
	err := filepath.Walk(h.DataDir, func(path string, _ os.FileInfo, err error) error {
		list = append(list, path)
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return list
}

// archived returns the archives of a host's data.
func (s *site) archived(h *cluster.Host) []string {
	s.Helper()
	list, err := filepath.Glob(filepath.Join(h.DataDir, "member.removed-*"))
	if err != nil {
		s.Fatal(err)
	}
	return list
}

// TestRepair repairs a host with damaged data. Its boot is refused. "repair" shows the
// steps, and "repair --yes" archives the data. The next boot joins as a new member.
func TestRepair(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			h := s.ruined(hosts...)
			former, _ := hosts[0].Membership().Of(h)
			s.kept(h, func() {
				if r := s.elastic(h); r.Code != 78 || !strings.Contains(r.Stderr, "reason=data-damaged ") || !strings.Contains(r.Stderr, "run: elastic-etcd repair") {
					t.Errorf("before: %s", r)
				}
				s.unasked(h)
			})
			s.unchanged(hosts[0], func() { s.wantEnd(s.repair(h, "--yes"), 0, "repair-done") })
			archives := s.archived(h)
			if len(archives) != 1 || !slices.ContainsFunc(s.paths(h), func(path string) bool { return strings.HasPrefix(path, archives[0]) && strings.HasSuffix(path, ".wal") }) {
				t.Fatalf("archives %q in %q", archives, s.paths(h))
			}
			s.wantEnd(s.repair(h), 0, "repair-done") // nothing is left to do
			s.rejoined(hosts, h, former)
			if after := s.archived(h); !slices.Equal(after, archives) {
				t.Errorf("the archives changed from %q to %q", archives, after)
			}
		})
	}
}

// unasked checks that a repair without --yes only shows its steps.
func (s *site) unasked(h *cluster.Host) {
	s.Helper()
	r := s.repair(h)
	s.wantEnd(r, 78, "repair-unasked")
	var steps []string
	for _, line := range strings.Split(r.Stdout, "\n") {
		if words := strings.Fields(line); len(words) > 2 && words[0] == strconv.Itoa(len(steps)+1) {
			steps = append(steps, strings.Join(words[1:3], " "))
		}
	}
	want := []string{"archive repair", "claim intent-claim", "remove former-self", "add room", "forget join-over", "emit join-listed"}
	if !slices.Equal(steps, want) || !strings.Contains(r.Stderr, "run: elastic-etcd repair --yes") {
		s.Fatalf("the steps are %q, want %q: %s", steps, want, r)
	}
}

// rejoined boots a host after its repair. It must be a new member.
func (s *site) rejoined(hosts []*cluster.Host, h *cluster.Host, former cluster.Member, more ...string) {
	s.Helper()
	s.boot("join-listed", h, more...)
	s.lab.WaitHealthy(len(hosts), hosts...)
	if now, listed := h.Membership().Of(h); !listed || now.ID == former.ID {
		s.Fatalf("%s is member %x, was %x", h.Name, now.ID, former.ID)
	}
	s.wantKey(h, "value")
}

// TestRepairRefused checks that no data is moved while etcd is running, without a
// quorum of the others, or for data of another cluster.
func TestRepairRefused(t *testing.T) {
	t.Parallel()
	s := newSiteIn(t, cluster.New(t), 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	s.kept(hosts[2], func() { s.wantEnd(s.repair(hosts[2], "--yes"), 78, "repair-running") })
	hosts[2].Kill()
	s.ruin(hosts[2])
	stranger := newSiteIn(t, s.lab, 1)
	stranger.found(s.lab.Host("3.6"))
	s.kept(hosts[2], func() { s.wantEnd(stranger.repair(hosts[2], "--yes"), 78, "data-foreign") })
	hosts[1].Freeze()
	hosts[0].WaitNoLeader()
	s.kept(hosts[2], func() {
		r := s.wantWait(s.command("repair", hosts[2], "--yes"), "no-quorum")
		if !strings.Contains(r.Stderr, "a repair needs a quorum of the other members") {
			t.Errorf("the log does not mention the quorum: %s", r)
		}
	})
	hosts[1].Thaw()
	s.lab.WaitLeader(hosts[:2]...)
	s.wantEnd(s.repair(hosts[2], "--yes"), 0, "repair-done")
}

// TestRepairOfTwo repairs one of two members. The other is not a quorum, so the data
// stays. The command in the hint works.
func TestRepairOfTwo(t *testing.T) {
	s := newSite(t, 2)
	hosts := s.lab.Hosts(2, "3.6")
	h := s.ruined(hosts...)
	s.kept(h, func() {
		r := s.wantWait(s.command("repair", h, "--yes"), "no-quorum")
		if !strings.Contains(r.Stderr, "stop etcd there, and run: elastic-etcd recover collect") {
			t.Errorf("got %s", r)
		}
	})
	hosts[0].Stop()
	l := &loss{site: s, hosts: hosts, survivor: hosts[0], survivors: hosts[:1]}
	l.planned()
	l.wantApplied(l.recovered())
	s.wantEnd(s.repair(h, "--yes"), 0, "repair-done")
	s.wantKey(hosts[0], "value")
	s.boot("join-listed", h)
	s.waitFollows(hosts[0], h)
}

// TestRepairLearner repairs a learner, which joins as a learner again.
func TestRepairLearner(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	hosts[0].Put("key", "value")
	h, flags := s.lab.Host("3.6"), []string{"-cluster-size=4", "-learner=always"}
	s.boot("join-listed", h, flags...)
	s.waitFollows(hosts[0], h)
	former, _ := hosts[0].Membership().Of(h)
	h.Kill()
	s.ruin(h)
	s.wantEnd(s.repair(h, append(flags, "--yes")...), 0, "repair-done")
	s.boot("join-listed", h, flags...)
	s.waitFollows(hosts[0], h)
	if now, listed := hosts[0].Membership().Of(h); !listed || now.ID == former.ID {
		t.Errorf("the learner is member %x, was %x", now.ID, former.ID)
	}
}

// TestRepairRemoved boots a host whose member was removed, with -stale-data=refuse. It
// keeps its data until "repair --yes", and then joins as a new member.
func TestRepairRemoved(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	hosts[0].Put("key", "value")
	former, _ := hosts[0].Membership().Of(hosts[2])
	hosts[2].Kill()
	s.lab.WaitLeader(hosts[:2]...)
	hosts[0].Remove(former.ID)
	s.kept(hosts[2], func() { s.want(s.elastic(hosts[2], "-stale-data=refuse"), 78, "data-stale") })
	s.wantEnd(s.repair(hosts[2], "-stale-data=refuse", "--yes"), 0, "repair-done")
	s.rejoined(hosts, hosts[2], former, "-stale-data=refuse")
}

// TestRepairKilled kills a repair. Before it has collected its evidence, it has moved
// nothing. If it dies right after the archive, the next boot continues, even if the
// others are down at first.
func TestRepairKilled(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	h := s.ruined(hosts...)
	former, _ := hosts[0].Membership().Of(h)
	s.kept(h, func() {
		run := s.command("repair", h, "--yes", "-dead-after=60s")
		s.waits(run, "watch-members")
		if err := run.TryKill(); err != nil {
			t.Fatal(err)
		}
	})
	run := s.command("repair", h, "--yes")
	s.lab.WaitFor("the archive", func(context.Context) error {
		if len(s.archived(h)) == 0 && run.Running() {
			return os.ErrNotExist
		}
		return nil
	})
	_ = run.TryKill() // it may have ended
	if len(s.archived(h)) != 1 {
		t.Fatalf("archives %q", s.archived(h))
	}
	hosts[0].Kill()
	hosts[1].Kill()
	s.wantWait(s.start(h), "founder-lost-disk")
	s.boot(resume, hosts[0])
	s.boot(resume, hosts[1])
	s.rejoined(hosts, h, former)
}
