package joiner

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"
)

var (
	oldKey, newKey = []byte("old"), []byte("new")
	signer         = DownRecordTrust{Keys: [][]byte{oldKey}}
)

// downRecordIn returns a down-since record that matches the third member, and was stored three minutes ago.
func downRecordIn(c Cluster, change func(*DownRecord)) StoredDownRecord {
	s := DownRecord{Cluster: c.ID, Member: c.Members[2].ID, Leader: c.Leader, Term: c.Term, Match: c.Members[2].Health.Match, Lease: 7}
	change(&s)
	const granted = int64(DownRecordTime / time.Second)
	return StoredDownRecord{Key: s.Key(), Value: signer.Value(s), Revision: 9, Lease: 7, Granted: granted, Left: granted - 181}
}

func asIs[T any](*T) {}

func TestReadDownRecord(t *testing.T) {
	const age = Duration(3 * time.Minute)
	for _, c := range []struct {
		name            string
		reader          DownRecordTrust
		change          func(*StoredDownRecord)
		intact, trusted bool
		age             Duration
	}{
		{"the same secret", signer, asIs[StoredDownRecord], true, true, age},
		{"during a rotation", DownRecordTrust{Keys: [][]byte{newKey, oldKey}}, asIs[StoredDownRecord], true, true, age},
		{"another secret", DownRecordTrust{Keys: [][]byte{newKey}}, asIs[StoredDownRecord], true, false, age},
		{"no secret", DownRecordTrust{}, asIs[StoredDownRecord], true, false, age},
		{"consent", DownRecordTrust{Unsigned: true}, asIs[StoredDownRecord], true, true, age},
		{"edited", signer, func(s *StoredDownRecord) {
			s.Value = []byte(strings.Replace(string(s.Value), `"match":5`, `"match":6`, 1))
		}, true, false, age},
		{"a new leader has extended the lease", signer, func(s *StoredDownRecord) { s.Left = s.Granted + 1 }, true, true, 0},
		{"under another lease", signer, func(s *StoredDownRecord) { s.Lease++ }, false, false, 0},
		{"under another key", signer, func(s *StoredDownRecord) { s.Key += "0" }, false, false, 0},
		{"under a lease of another length", signer, func(s *StoredDownRecord) { s.Granted *= 2 }, false, false, 0},
		{"expired", signer, func(s *StoredDownRecord) { s.Left = -1 }, false, false, 0},
		{"garbage", DownRecordTrust{Unsigned: true}, func(s *StoredDownRecord) { s.Value = []byte("{") }, false, false, 0},
	} {
		stored := downRecordIn(moment(10, 5, ""), asIs)
		c.change(&stored)
		if f := c.reader.Read(stored); f.Intact != c.intact || f.Trusted != c.trusted || f.Age != c.age {
			t.Errorf("%s: %+v", c.name, f)
		}
	}
}

// The sample is never rewritten: hosts of different versions share a cluster.
func TestSampleOfDownRecord(t *testing.T) {
	value, err := os.ReadFile("testdata/silence.json")
	if err != nil {
		t.Fatal(err)
	}
	trust := DownRecordTrust{Keys: [][]byte{[]byte("a sample")}}
	f := trust.Read(StoredDownRecord{Key: "_elastic-etcd/silent/4ae1b10b90d18c45", Value: value, Lease: 7587869753301542918, Granted: 86400, Left: 86000})
	if !f.Trusted || f.Age != Duration(399*time.Second) {
		t.Errorf("read %+v", f)
	}
	if again := trust.Value(f.DownRecord); string(again)+"\n" != string(value) {
		t.Errorf("written as %s", again)
	}
}

func TestDownSinceRecordIsUsedOrDiscarded(t *testing.T) {
	health := func(change func(*Health)) func(*Cluster) { return func(c *Cluster) { change(&c.Members[2].Health) } }
	for _, c := range []struct {
		name    string
		record  func(*DownRecord)
		cluster func(*Cluster)
		want    string
	}{
		{"it fits", asIs[DownRecord], asIs[Cluster], "counts"},
		{"there is none", asIs[DownRecord], func(c *Cluster) { c.DownRecords = nil }, "write"},
		{"it is not trusted", asIs[DownRecord], func(c *Cluster) { c.DownRecords[0].Trusted = false }, "replace"},
		{"it is not intact", func(s *DownRecord) { s.Lease++ }, asIs[Cluster], "delete write"},
		{"another cluster", func(s *DownRecord) { s.Cluster++ }, asIs[Cluster], "delete write"},
		{"another leader", func(s *DownRecord) { s.Leader++ }, asIs[Cluster], "delete write"},
		{"another term", func(s *DownRecord) { s.Term++ }, asIs[Cluster], "delete write"},
		{"another process leads", func(s *DownRecord) { s.LeaderStarted++ }, asIs[Cluster], "delete write"},
		{"the member has acknowledged an entry", func(s *DownRecord) { s.Match-- }, asIs[Cluster], "delete write"},
		{"it was removed", asIs[DownRecord], func(c *Cluster) { c.Members = c.Members[:2] }, "delete"},
		{"it answers", asIs[DownRecord], health(func(h *Health) { h.Reached = "x" }), "delete"},
		{"it answers unclearly", asIs[DownRecord], health(func(h *Health) { h.Unclear = "tls" }), "delete"},
		{"it has the whole log of an idle cluster", asIs[DownRecord], health(func(h *Health) { h.Following = true }), "delete"},
		{"it gets a snapshot", asIs[DownRecord], health(func(h *Health) { h.Receiving = true }), "delete"},
		{"it never started", asIs[DownRecord], func(c *Cluster) { c.Members[2].ClientURLs = nil }, "delete"},
		{"it was let go", asIs[DownRecord], func(c *Cluster) {
			c.Lock = &Lock{Purpose: ToStop, PeerURLs: c.Members[2].PeerURLs, Left: Duration(time.Minute)}
		}, "delete"},
		{"its host joins again", asIs[DownRecord], func(c *Cluster) {
			c.Lock = &Lock{Purpose: ToJoin, PeerURLs: c.Members[2].PeerURLs, Left: Duration(time.Minute)}
		}, "counts"},
		{"it is a learner", asIs[DownRecord], func(c *Cluster) { c.Members[2].Learner = true }, "counts"},
		{"the leader does not tell", asIs[DownRecord], noProof, ""},
		{"no key can be written", asIs[DownRecord], func(c *Cluster) { c.DownRecords, c.NoLock = nil, "no space" }, ""},
		{"etcd 2.3", asIs[DownRecord], func(c *Cluster) { c.DownRecords, c.API = nil, "v2" }, ""},
	} {
		now := moment(10, 5, "")
		id := now.Members[2].ID
		now.DownRecords = []FoundDownRecord{signer.Read(downRecordIn(now, c.record))}
		c.cluster(&now)
		var got []string
		if _, counts := now.downRecordOf(id); counts {
			got = append(got, "counts")
		}
		u := ownData(now).DownRecordUpkeep()
		for range u.Delete {
			got = append(got, "delete")
		}
		for _, s := range u.Write {
			got = append(got, map[int64]string{0: "write", 9: "replace"}[s.Replaces])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func ownData(c Cluster) Observation {
	return Observation{Disk: Disk{State: DiskData, ClusterID: c.ID, MemberID: c.Members[0].ID}, Clusters: []Cluster{c}}
}

func TestLedgerReadsDownRecord(t *testing.T) {
	recorded := func(c Cluster) Cluster {
		c.DownRecords = []FoundDownRecord{signer.Read(downRecordIn(c, asIs))}
		return c
	}

	if h := watchOver(&Ledger{}, []Cluster{recorded(moment(10, 5, "")), recorded(moment(11, 5, ""))}); h.Recorded != Duration(3*time.Minute) || h.Stalled != Duration(time.Second) {
		t.Errorf("with a record: %+v", h)
	}

	if h := watchOver(&Ledger{}, []Cluster{recorded(moment(10, 5, "x")), recorded(moment(11, 5, ""))}); h.Recorded != 0 {
		t.Errorf("after an answer to this run: %+v", h)
	}

	c, now := recorded(moment(10, 5, "")), time.Unix(1000, 0)
	new(Ledger).Note(Times{Now: now, Read: now.Add(-2 * time.Second), Aged: now}, &c)
	if h := c.Members[2].Health; h.Recorded != Duration(178*time.Second) {
		t.Errorf("with a match that was read before the age: %+v", h)
	}
}

// keepingWorld shows one observation, and ends the run at its first wait.
type keepingWorld struct {
	seen Observation
	kept []DownRecordUpkeep
}

func (w *keepingWorld) Observe(context.Context) (Observation, error) { return w.seen, nil }
func (*keepingWorld) Do(context.Context, Plan) error                 { return nil }
func (*keepingWorld) Decided(Decision)                               {}
func (*keepingWorld) Report(Plan)                                    {}
func (*keepingWorld) Wait(context.Context, time.Duration) bool       { return false }
func (w *keepingWorld) KeepDownRecords(_ context.Context, u DownRecordUpkeep) {
	w.kept = append(w.kept, u)
}

func TestWhoWritesDownSinceRecords(t *testing.T) {
	p := Policy{DeadAfter: Duration(time.Minute)}
	w := &keepingWorld{seen: ownData(moment(10, 5, ""))}
	if plans, _ := DryRunEvict(t.Context(), p, w); plans[0].Step != StepWatch || len(w.kept) > 0 {
		t.Errorf("a dry run: %s, %+v", plans[0].Step, w.kept)
	}

	p.Evicts = "n1"
	if plan, _ := RunEvict(t.Context(), p, w); plan.Reason != EvictAlive || len(w.kept) > 0 {
		t.Errorf("a run that does not watch: %s, %+v", plan.Reason, w.kept)
	}

	p.Evicts = "n3"
	if plan, _ := RunEvict(t.Context(), p, w); plan.Step != StepWatch || len(w.kept) != 1 || len(w.kept[0].Write) != 1 {
		t.Errorf("a run that watches: %s, %+v", plan.Step, w.kept)
	}
}
