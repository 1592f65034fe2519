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
	signer         = SilenceTrust{Keys: [][]byte{oldKey}}
)

// silenceIn returns a down-since record that matches the third member, and was stored three minutes ago.
func silenceIn(c Cluster, change func(*Silence)) StoredSilence {
	s := Silence{Cluster: c.ID, Member: c.Members[2].ID, Leader: c.Leader, Term: c.Term, Match: c.Members[2].Health.Match, Lease: 7}
	change(&s)
	const granted = int64(SilenceTime / time.Second)
	return StoredSilence{Key: s.Key(), Value: signer.Value(s), Revision: 9, Lease: 7, Granted: granted, Left: granted - 181}
}

func asIs[T any](*T) {}

func TestReadSilence(t *testing.T) {
	const age = Duration(3 * time.Minute)
	for _, c := range []struct {
		name            string
		reader          SilenceTrust
		change          func(*StoredSilence)
		intact, trusted bool
		age             Duration
	}{
		{"the same secret", signer, asIs[StoredSilence], true, true, age},
		{"during a rotation", SilenceTrust{Keys: [][]byte{newKey, oldKey}}, asIs[StoredSilence], true, true, age},
		{"another secret", SilenceTrust{Keys: [][]byte{newKey}}, asIs[StoredSilence], true, false, age},
		{"no secret", SilenceTrust{}, asIs[StoredSilence], true, false, age},
		{"consent", SilenceTrust{Unsigned: true}, asIs[StoredSilence], true, true, age},
		{"edited", signer, func(s *StoredSilence) {
			s.Value = []byte(strings.Replace(string(s.Value), `"match":5`, `"match":6`, 1))
		}, true, false, age},
		{"a new leader has extended the lease", signer, func(s *StoredSilence) { s.Left = s.Granted + 1 }, true, true, 0},
		{"under another lease", signer, func(s *StoredSilence) { s.Lease++ }, false, false, 0},
		{"under another key", signer, func(s *StoredSilence) { s.Key += "0" }, false, false, 0},
		{"under a lease of another length", signer, func(s *StoredSilence) { s.Granted *= 2 }, false, false, 0},
		{"expired", signer, func(s *StoredSilence) { s.Left = -1 }, false, false, 0},
		{"garbage", SilenceTrust{Unsigned: true}, func(s *StoredSilence) { s.Value = []byte("{") }, false, false, 0},
	} {
		stored := silenceIn(moment(10, 5, ""), asIs)
		c.change(&stored)
		if f := c.reader.Read(stored); f.Intact != c.intact || f.Trusted != c.trusted || f.Age != c.age {
			t.Errorf("%s: %+v", c.name, f)
		}
	}
}

// The sample is never rewritten: hosts of different versions share a cluster.
func TestSampleOfSilence(t *testing.T) {
	value, err := os.ReadFile("testdata/silence.json")
	if err != nil {
		t.Fatal(err)
	}
	trust := SilenceTrust{Keys: [][]byte{[]byte("a sample")}}
	f := trust.Read(StoredSilence{Key: "_elastic-etcd/silent/4ae1b10b90d18c45", Value: value, Lease: 7587869753301542918, Granted: 86400, Left: 86000})
	if !f.Trusted || f.Age != Duration(399*time.Second) {
		t.Errorf("read %+v", f)
	}
	if again := trust.Value(f.Silence); string(again)+"\n" != string(value) {
		t.Errorf("written as %s", again)
	}
}

func TestDownSinceRecordIsUsedOrDiscarded(t *testing.T) {
	health := func(change func(*Health)) func(*Cluster) { return func(c *Cluster) { change(&c.Members[2].Health) } }
	for _, c := range []struct {
		name    string
		record  func(*Silence)
		cluster func(*Cluster)
		want    string
	}{
		{"it fits", asIs[Silence], asIs[Cluster], "counts"},
		{"there is none", asIs[Silence], func(c *Cluster) { c.Silences = nil }, "write"},
		{"it is not trusted", asIs[Silence], func(c *Cluster) { c.Silences[0].Trusted = false }, "replace"},
		{"it is not intact", func(s *Silence) { s.Lease++ }, asIs[Cluster], "delete write"},
		{"another cluster", func(s *Silence) { s.Cluster++ }, asIs[Cluster], "delete write"},
		{"another leader", func(s *Silence) { s.Leader++ }, asIs[Cluster], "delete write"},
		{"another term", func(s *Silence) { s.Term++ }, asIs[Cluster], "delete write"},
		{"another process leads", func(s *Silence) { s.LeaderStarted++ }, asIs[Cluster], "delete write"},
		{"the member has acknowledged an entry", func(s *Silence) { s.Match-- }, asIs[Cluster], "delete write"},
		{"it was removed", asIs[Silence], func(c *Cluster) { c.Members = c.Members[:2] }, "delete"},
		{"it answers", asIs[Silence], health(func(h *Health) { h.Reached = "x" }), "delete"},
		{"it answers unclearly", asIs[Silence], health(func(h *Health) { h.Unclear = "tls" }), "delete"},
		{"it has the whole log of an idle cluster", asIs[Silence], health(func(h *Health) { h.Following = true }), "delete"},
		{"it gets a snapshot", asIs[Silence], health(func(h *Health) { h.Receiving = true }), "delete"},
		{"it never started", asIs[Silence], func(c *Cluster) { c.Members[2].ClientURLs = nil }, "delete"},
		{"it was let go", asIs[Silence], func(c *Cluster) {
			c.Intent = &Intent{Purpose: ToStop, PeerURLs: c.Members[2].PeerURLs, Left: Duration(time.Minute)}
		}, "delete"},
		{"its host joins again", asIs[Silence], func(c *Cluster) {
			c.Intent = &Intent{Purpose: ToJoin, PeerURLs: c.Members[2].PeerURLs, Left: Duration(time.Minute)}
		}, "counts"},
		{"it is a learner", asIs[Silence], func(c *Cluster) { c.Members[2].Learner = true }, "counts"},
		{"the leader does not tell", asIs[Silence], noProof, ""},
		{"no key can be written", asIs[Silence], func(c *Cluster) { c.Silences, c.NoIntent = nil, "no space" }, ""},
		{"etcd 2.3", asIs[Silence], func(c *Cluster) { c.Silences, c.API = nil, "v2" }, ""},
	} {
		now := moment(10, 5, "")
		id := now.Members[2].ID
		now.Silences = []FoundSilence{signer.Read(silenceIn(now, c.record))}
		c.cluster(&now)
		var got []string
		if _, counts := now.downRecordOf(id); counts {
			got = append(got, "counts")
		}
		u := ownData(now).SilenceUpkeep()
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

func TestLedgerReadsSilence(t *testing.T) {
	recorded := func(c Cluster) Cluster {
		c.Silences = []FoundSilence{signer.Read(silenceIn(c, asIs))}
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
	kept []SilenceUpkeep
}

func (w *keepingWorld) Observe(context.Context) (Observation, error) { return w.seen, nil }
func (*keepingWorld) Do(context.Context, Plan) error                 { return nil }
func (*keepingWorld) Decided(Decision)                               {}
func (*keepingWorld) Report(Plan)                                    {}
func (*keepingWorld) Wait(context.Context, time.Duration) bool       { return false }
func (w *keepingWorld) KeepSilences(_ context.Context, u SilenceUpkeep) {
	w.kept = append(w.kept, u)
}

func TestWhoWritesDownSinceRecords(t *testing.T) {
	p := Policy{DeadAfter: Duration(time.Minute)}
	w := &keepingWorld{seen: ownData(moment(10, 5, ""))}
	if plans, _ := RehearseEvict(t.Context(), p, w); plans[0].Step != StepWatch || len(w.kept) > 0 {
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
