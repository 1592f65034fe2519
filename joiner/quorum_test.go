package joiner

import (
	"slices"
	"testing"
)

// TestContradictoryFacts: contradictory facts never make a member dead, or a voter healthy.
func TestContradictoryFacts(t *testing.T) {
	unclear := member(3, "dead")
	unclear.Health.Unclear = "tls: bad certificate"
	c := cluster("healthy healthy")
	c.Members = append(c.Members, unclear)
	if v := verdictOn(host(4), c, unclear); v != undecided {
		t.Errorf("a member that answers with a TLS failure: verdict %d", v)
	}

	unpublished := member(3, "added")
	unpublished.Health = member(3, "healthy").Health
	c.Members[2] = unpublished
	if n := c.healthyCount(); n != 2 {
		t.Errorf("%d healthy voters, and one of them has never started", n)
	}
}

func TestVerdict(t *testing.T) {
	half := func(c *Cluster) {
		h := &c.Members[2].Health
		h.Unreachable, h.Stalled = host(1).DeadAfter/2, host(1).DeadAfter/4
	}

	for _, c := range []struct {
		name, states string
		change       []func(*Cluster)
		want         string
		part         Duration // the evidence must last at least --dead-after divided by this
	}{
		{"alive", "healthy healthy healthy", nil, "alive", 0},
		{"dead", "healthy healthy dead", nil, "dead", 1},
		{"a quarter of the window", "healthy healthy dead", []func(*Cluster){half}, "unknown", 4},
		{"without the leader's word", "healthy healthy dead", []func(*Cluster){noProof}, "unknown", 0},
	} {
		s, _ := StatusOf(host(1), hasData(1, cluster(c.states, c.change...)))
		verdict, evidence := s.Verdict(host(1), s.Cluster.Members[2])
		if verdict != c.want || c.part == 0 && evidence != 0 || c.part > 0 && evidence < host(1).DeadAfter/c.part {
			t.Errorf("%s: %s after %s", c.name, verdict, evidence)
		}
	}
}

func TestQuorumOf(t *testing.T) {
	members := []Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5, Learner: true}}
	for name, c := range map[string]struct {
		members []Member
		counted []ID
		want    bool
	}{
		"two of three":                 {members[:3], []ID{1, 3}, true},
		"two of four":                  {members[:4], []ID{1, 2}, false},
		"three of four":                {members, []ID{1, 2, 3}, true},
		"a learner does not count":     {members, []ID{1, 2, 5}, false},
		"nor does it raise the quorum": {members[3:], []ID{4}, true},
		"no members":                   {nil, nil, false},
	} {
		if got := QuorumOf(c.members, func(m Member) bool { return slices.Contains(c.counted, m.ID) }); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// TestToleranceWithPartitions: the tolerance holds whichever voters fail.
func TestToleranceWithPartitions(t *testing.T) {
	const three, five = "n1=healthy n2=healthy n3=healthy", "n1=healthy n2=healthy n3=healthy n4=healthy n5=healthy"
	for name, c := range map[string]struct {
		members, disconnected string
		want                  int
	}{
		"one of three is closed":                      {three, "n1=n3 n2=n3", 1},
		"two of three are closed":                     {three, "n1=(n2, n3)", 0},
		"an observer reaches only one":                {"n1=healthy n2=unreached n3=unreached", "n1=none", 1},
		"an observer misses a closed and an open one": {"n1=healthy n2=unreached n3=unreached", "n1=n2", 1},
		"two of five are closed":                      {five, "n1=(n4, n5) n2=(n4, n5) n3=(n4, n5)", 2},
		"three of five are closed":                    {five, "n1=(n3, n4, n5) n2=(n3, n4, n5)", 1},
		"four of five are closed":                     {five, "n1=(n2, n3, n4, n5)", 0},
		"two of five are partitioned":                 {five, "n1=none n2=n3 n3=n2", 2},
		"one of five reaches only the leader":         {five, "n1=none n2=(n3, n4, n5) n3=n2 n4=n2 n5=n2", 1},
	} {
		s, _ := StatusOf(readScene(t, "cluster "+c.members+"\ndisconnected "+c.disconnected))
		if s.Tolerance != c.want {
			t.Errorf("%s: %d may fail, want %d", name, s.Tolerance, c.want)
		}
	}
}

// etcd 3.7 skips the entry in which an initial member with 3.5 has published its client URLs.
func TestVoterWithoutClientURLsMayHaveRun(t *testing.T) {
	newer := member(1, "healthy")
	newer.Version = Version{3, 7}
	newer.Details.Version = "3.7.5"
	older := member(3, "dead")
	older.ClientURLs = nil
	c := Cluster{Version: Version{3, 5}, Members: []Member{newer, member(2, "healthy"), older}}
	p := host(1, func(p *Policy) { p.Snapshots = true })

	if c.isAbandoned(p, older) {
		t.Error("it counts as abandoned without a down-since record")
	}
	if (inCluster{p: p, c: c}).snapshotFirst(older) == nil {
		t.Error("it is removed without a snapshot")
	}
}
