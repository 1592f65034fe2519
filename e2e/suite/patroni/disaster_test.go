package patroni

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// fate is what the two nodes of a database do while etcd is lost and brought back.
type fate string

const (
	keepRunning fate = "running"
	staleFirst  fate = "stale-first"  // both are off, and the former primary boots first
	newestFirst fate = "newest-first" // both are off, and the last primary boots first
	slow        fate = "slow"         // like staleFirst, and the last primary does not answer at the release
	oneIsGone   fate = "one-gone"     // the former primary never returns
	tagged      fate = "nofailover"   // the last primary boots with this tag
)

// story is the history of one scope. In each, the primary changes once, and then commits rows.
type story struct {
	fate     fate
	version  int  // of Patroni
	fresh    bool // the data of etcd is from after the change of the primary
	failsafe bool
	sync     string // synchronous_mode
	paused   bool   // in the data of etcd
}

func TestNoRowLostInRestore(t *testing.T) {
	play(t, false, story{fate: slow, version: 3, sync: "true"}, story{fate: keepRunning, version: 4, failsafe: true})
}

func TestNoRowLostInRecovery(t *testing.T) {
	play(t, true, story{fate: staleFirst, version: 4, failsafe: true}, story{fate: oneIsGone, version: 3, fresh: true})
}

func TestPrimaryStaysInRecovery(t *testing.T) {
	play(t, true, story{fate: keepRunning, version: 3, failsafe: true}, story{fate: keepRunning, version: 4, failsafe: true, fresh: true})
}

// site is one etcd cluster, of which the first host serves again in the end.
type site struct {
	*scenario.Scenario
	hosts     []*cluster.Host
	databases []*database
}

// play takes the databases through their stories together, with one etcd.
func play(t *testing.T, recovers bool, stories ...story) {
	scenario.NeedPatroni(t)
	modules := map[int]string{3: cluster.OldPatroni3, 4: cluster.CurrentPatroni}
	size, keepData := 1, (*site).saveSnapshot
	if recovers {
		size, keepData = 3, (*site).killSurvivor
	}

	s := &site{Scenario: scenario.New(t, size)}
	s.hosts = s.Lab.Hosts(size, "3.5.16") // Debian 12's Patroni does not understand the errors of later releases
	s.Bootstrap(s.hosts...)
	for i, story := range stories {
		s.databases = append(s.databases, s.startDatabase(fmt.Sprint(story.fate, i), modules[story.version], story))
	}

	s.putOtherKeys()
	others := s.otherKeys()

	s.each((*database).addStandby, (*database).awaitStandby, (*database).beforeData)
	bringBack := keepData(s)
	s.each((*database).afterData)
	for _, h := range s.hosts[size/2:] {
		h.Kill()
	}

	s.each((*database).noticeOutage)
	printed := bringBack().Stderr
	for _, d := range s.databases {
		if !strings.Contains(printed, "put "+d.dir()+"/status") {
			t.Errorf("the write to %s is not printed:\n%s", d.dir(), printed)
		}
	}

	s.each((*database).bootFirst, (*database).bootSecond, (*database).awaitPrimary, (*database).check)

	if now := s.otherKeys(); now != others {
		t.Errorf("the keys of another application were\n%s\nand are\n%s", others, now)
	}

	s.Lab.WaitFor("the end of all holds", func(ctx context.Context) error {
		s.maintain()
		if s.value(ctx, "_elastic-etcd/elections") != "" {
			return fmt.Errorf("they are %v", s.elections())
		}
		return nil
	})
}

func (s *site) each(steps ...func(*database)) {
	for _, step := range steps {
		for _, d := range s.databases {
			step(d)
		}
	}
}

func (s *site) saveSnapshot() (restore func() cluster.Result) {
	util, err := etcds.Etcdutl()
	s.must(err)
	dir := s.TempDir()
	if r := s.Lab.Elastic(s.SnapshotArgs(s.hosts[0], dir)...); r.Code != 0 {
		s.Fatalf("save: %s", r)
	}

	return func() cluster.Result {
		s.must(os.RemoveAll(s.hosts[0].DataDir)) // the snapshot alone must do
		r := s.Command("restore", s.hosts[0], "--yes", "--etcdutl="+util, dir).Wait()
		s.WantExit(r, 0, "restore-done")
		s.Boot(scenario.ResumeReasons, s.hosts[0])
		s.Lab.WaitHealthy(1, s.hosts[0])
		return r
	}
}

func (s *site) killSurvivor() (recoverFromIt func() cluster.Result) {
	s.otherKeys() // a linearizable read, so it has caught up
	s.hosts[0].Kill()
	s.Lab.WaitLeader(s.hosts[1:]...)
	return func() cluster.Result {
		l, interrupted := s.beginRecovery()
		s.each((*database).outlastAlarm)
		finished := l.Apply(l.Survivor).Wait()
		l.WantApplied(finished)
		if slices.ContainsFunc(s.databases, func(d *database) bool { return d.fate != keepRunning }) {
			s.releaseCommandIn(finished)
		}
		return interrupted
	}
}

// beginRecovery kills recover apply, so that etcd serves with the alarm RECOVERY.
func (s *site) beginRecovery() (*scenario.QuorumLoss, cluster.Result) {
	l := &scenario.QuorumLoss{Scenario: s.Scenario, Hosts: s.hosts, Survivor: s.hosts[0], Survivors: s.hosts[:1]}
	l.MakePlan()
	interrupted := l.Apply(l.Survivor, l.ConfirmFlag())
	l.WaitRecorded(interrupted)
	s.must(interrupted.TryKill())
	l.Boot(scenario.ResumeReasons, l.Survivor)
	return l, interrupted.Wait()
}

// putOtherKeys writes keys that are named like Patroni's.
func (s *site) putOtherKeys() {
	client := s.hosts[0].Client()
	lease, err := client.Grant(s.Context(), 3600)
	s.must(err)
	for name, value := range map[string]string{"leader": "a", "members/a": `{"version":"1.2.3"}`, "config": "{}", "initialize": "1", "status": "\xff\x00"} {
		_, err := client.Put(s.Context(), "/service/other/"+name, value, clientv3.WithLease(lease.ID))
		s.must(err)
	}
}

// otherKeys returns them with their revisions and leases.
func (s *site) otherKeys() string {
	found, err := s.hosts[0].Client().Get(s.Context(), "/service/other/", clientv3.WithPrefix())
	s.must(err)
	return fmt.Sprint(found.Kvs)
}

func (s *site) value(ctx context.Context, key string) string {
	found, err := s.hosts[0].Client().Get(ctx, key)
	if err != nil {
		return err.Error()
	}
	if len(found.Kvs) == 0 {
		return ""
	}
	return string(found.Kvs[0].Value)
}

// maintain stands in for the timer.
func (s *site) maintain() {
	s.Helper()
	if r := s.Command("maintain", s.hosts[0], "--hashes=no", "--defrag=no").Wait(); r.Code != 0 {
		s.Fatalf("maintain: %s", r)
	}
}

type election struct{ Dir, State, Text, Command string }

func (s *site) elections() []election {
	var status struct {
		Elections []election `json:"patroni_elections"`
	}
	r := s.Command("status", s.hosts[0], "-o=json").Wait()
	if err := json.Unmarshal([]byte(r.Stdout), &status); err != nil {
		s.Logf("status: %s", r)
	}
	return status.Elections
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
