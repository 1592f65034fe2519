package joiner

import (
	"testing"
	"time"
)

// watchOver feeds one observation a second to a ledger and returns the resulting health
// of the last member.
func watchOver(l *Ledger, moments []Cluster) Health {
	at := time.Unix(0, 0)
	var h Health
	for _, c := range moments {
		l.Note(Times{Now: at}, &c)
		at = at.Add(time.Second)
		h = c.Members[len(c.Members)-1].Health
	}
	return h
}

// moment returns a cluster of three at log index n, with the third member at m.
func moment(n, m uint64, reached string) Cluster {
	c := cluster("healthy healthy dead")
	for i := range c.Members {
		c.Members[i].Health = Health{Match: n, Following: true, Reached: "x"}
	}
	c.Members[2].Health = Health{Match: m, Following: m == n, Reached: reached}
	return c
}

func TestLedger(t *testing.T) {
	change := func(c Cluster, f func(*Cluster)) Cluster { f(&c); return c }
	for _, c := range []struct {
		name            string
		moments         []Cluster
		silent, stalled time.Duration
	}{
		{"silent and stalled all along", []Cluster{moment(10, 5, ""), moment(11, 5, ""), moment(12, 5, "")}, 2 * time.Second, 2 * time.Second},
		{"it moved once", []Cluster{moment(10, 5, ""), moment(11, 6, ""), moment(12, 6, "")}, 2 * time.Second, time.Second},
		{"it answered once", []Cluster{moment(10, 5, ""), moment(11, 5, "x"), moment(12, 5, "")}, 0, 2 * time.Second},
		{"it answered unclearly once", []Cluster{moment(10, 5, ""), change(moment(11, 5, ""), func(c *Cluster) { c.Members[2].Health.Unclear = "tls" }), moment(12, 5, "")}, 0, 2 * time.Second},
		{"no log moved", []Cluster{moment(10, 5, ""), moment(10, 5, ""), moment(10, 5, "")}, 2 * time.Second, 0},
		{"the quorum's log stood still once", []Cluster{moment(10, 5, ""), moment(10, 5, ""), moment(11, 5, "")}, 2 * time.Second, time.Second},
		{"another leader", []Cluster{moment(10, 5, ""), moment(11, 5, ""), change(moment(12, 5, ""), func(c *Cluster) { c.Leader = initialMemberID(2) })}, 2 * time.Second, 0},
		{"another term", []Cluster{moment(10, 5, ""), moment(11, 5, ""), change(moment(12, 5, ""), func(c *Cluster) { c.Term++ })}, 2 * time.Second, 0},
		{"no evidence for a moment", []Cluster{moment(10, 5, ""), change(moment(11, 5, ""), noProof), moment(12, 5, "")}, 2 * time.Second, time.Second},
		{"another cluster", []Cluster{change(moment(10, 5, ""), func(c *Cluster) { c.ID = 7 }), moment(11, 5, ""), moment(12, 5, "")}, time.Second, time.Second},
		{"it gets a snapshot", []Cluster{moment(10, 0, ""), change(moment(11, 0, ""), func(c *Cluster) { c.Members[2].Health.Receiving = true }), moment(12, 0, ""), moment(13, 0, "")}, 3 * time.Second, time.Second},
		{"it gets a snapshot at last", []Cluster{moment(10, 0, ""), moment(11, 0, ""), change(moment(12, 0, ""), func(c *Cluster) { c.Members[2].Health.Receiving = true })}, 2 * time.Second, 0},
		{"it may have followed until the second look", []Cluster{moment(10, 10, ""), moment(11, 10, ""), moment(12, 10, "")}, 2 * time.Second, time.Second},
		{"it follows", []Cluster{moment(10, 10, ""), moment(10, 10, ""), moment(10, 10, "")}, 2 * time.Second, 0},
	} {
		h := watchOver(&Ledger{}, c.moments)
		if h.Unreachable != Duration(c.silent) || h.Stalled != Duration(c.stalled) {
			t.Errorf("%s: unreachable %s, stalled %s; want %s, %s", c.name, h.Unreachable, h.Stalled, c.silent, c.stalled)
		}
	}
}

// A gap between observations may hide an answer, so no window spans it.
func TestLedgerStartsAnewAfterAGap(t *testing.T) {
	var l Ledger
	watchOver(&l, []Cluster{moment(10, 5, ""), moment(11, 5, "")})
	late := moment(12, 5, "")
	l.Note(Times{Now: time.Unix(2, 0).Add(maxObservationGap)}, &late)
	if h := late.Members[2].Health; h.Unreachable != 0 || h.Stalled != 0 {
		t.Errorf("after a gap: unreachable %s, stalled %s; want 0, 0", h.Unreachable, h.Stalled)
	}
}

// The timer of an unstarted entry keeps running while a host tries to start it.
func TestLedgerUnstarted(t *testing.T) {
	entry := func(change ...func(*Member)) Cluster {
		c := cluster("healthy healthy", intent(3), alsoMember(member(3, "added")))
		for _, f := range change {
			f(&c.Members[2])
		}
		return c
	}

	for name, c := range map[string]struct {
		between Cluster
		want    time.Duration
	}{
		"nothing is seen of it": {entry(), 2 * time.Second},
		"it answered once":      {entry(func(m *Member) { m.Health.Reached = "x" }), time.Second},
		"it gets a snapshot":    {entry(func(m *Member) { m.Health.Receiving = true }), time.Second},
		"it got an entry":       {entry(func(m *Member) { m.Health.Match = 1 }), 0},
		"it started":            {entry(func(m *Member) { m.ClientURLs = []string{"x"} }), time.Second},
	} {
		h := watchOver(&Ledger{}, []Cluster{entry(), c.between, entry()})
		if h.Unstarted != Duration(c.want) || h.Unreachable != 0 {
			t.Errorf("%s: not started for %s, unreachable for %s; want %s", name, h.Unstarted, h.Unreachable, c.want)
		}
	}
}

// A member counts as unreachable from the moment it was probed, and as stalled from the first report of its Match.
// A single observation cannot show a stalled log.
func TestLedgerCountsFromTheProbe(t *testing.T) {
	var l Ledger
	start, third := time.Unix(0, 0), moment(10, 5, "").Members[2].ID
	at := func(s int) time.Time { return start.Add(time.Duration(s) * time.Second) }
	first, second := moment(10, 5, ""), moment(11, 5, "")
	l.Note(Times{Now: at(4), Asked: map[ID]time.Time{third: at(1)}, Matched: map[ID]time.Time{third: at(2)}, Read: at(3)}, &first)
	if h := first.Members[2].Health; h.Unreachable != Duration(3*time.Second) || h.Stalled != 0 {
		t.Errorf("at first: unreachable %s, stalled %s; want 3s, 0s", h.Unreachable, h.Stalled)
	}
	l.Note(Times{Now: at(9), Asked: map[ID]time.Time{third: at(6)}, Matched: map[ID]time.Time{third: at(7)}, Read: at(8)}, &second)
	if h := second.Members[2].Health; h.Unreachable != Duration(8*time.Second) || h.Stalled != Duration(6*time.Second) {
		t.Errorf("then: unreachable %s, stalled %s; want 8s, 6s", h.Unreachable, h.Stalled)
	}
}
