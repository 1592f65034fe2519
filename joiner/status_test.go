package joiner

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestStatusOf(t *testing.T) {
	other := func(c *Cluster) { c.ID = 7 }
	given := host(1, func(p *Policy) { p.Announces = true })
	noDiscovery := func(o *Observation) { o.Discovery = Discovery{} }
	damaged := func(o *Observation) { o.Disk = Disk{State: DiskDamaged} }
	viewed := func(vs ...View) func(*Observation) { return func(o *Observation) { o.Views = vs } }
	for _, c := range []struct {
		name                       string
		p                          Policy
		o                          Observation
		voters, healthy, tolerance int
		self                       ID
		data                       OwnData
	}{
		{"three healthy", host(1), hasData(1, cluster("healthy healthy healthy")), 3, 3, 1, initialMemberID(1), OwnMember},
		{"one of three dead", host(1), hasData(1, cluster("healthy healthy dead")), 3, 2, 0, initialMemberID(1), OwnMember},
		{"one that hangs", host(1), hasData(1, cluster("healthy healthy silent")), 3, 2, 0, initialMemberID(1), OwnMember},
		{"one that the leader hears, and this host does not", host(1), hasData(1, cluster("healthy healthy unreached")), 3, 3, 1, initialMemberID(1), OwnMember},
		{"one that answers, and does not follow", host(1), hasData(1, cluster("healthy healthy stalled")), 3, 2, 0, initialMemberID(1), OwnMember},
		{"four healthy may lose as many as three", host(1), hasData(1, cluster("healthy healthy healthy healthy")), 4, 4, 1, initialMemberID(1), OwnMember},
		{"five healthy", host(1), hasData(1, cluster("healthy healthy healthy healthy healthy")), 5, 5, 2, initialMemberID(1), OwnMember},
		{"one alone", host(1), hasData(1, cluster("healthy")), 1, 1, 0, initialMemberID(1), OwnMember},
		{"an entry that never started counts as a voter", host(1), hasData(1, cluster("healthy healthy healthy added")), 4, 3, 0, initialMemberID(1), OwnMember},
		{"a learner does not count", host(4), learnerHere("healthy", cluster("healthy healthy healthy")), 3, 3, 1, initialMemberID(4), OwnMember},
		{"most are gone while it is looked at", host(1), hasData(1, cluster("healthy dead dead")), 3, 1, -1, initialMemberID(1), OwnMember},
		{"seen by a stranger", host(9), observed(cluster("healthy healthy healthy")), 3, 3, 1, 0, OwnNone},
		{"by given URLs", given, observed(cluster("healthy healthy healthy")), 3, 3, 1, initialMemberID(1), OwnNone},
		{"by URLs that are etcd's default", host(1), observed(cluster("healthy healthy healthy")), 3, 3, 1, 0, OwnNone},
		{"by a member that was removed", host(9), hasData(9, cluster("healthy healthy healthy")), 3, 3, 1, 0, OwnRemoved},
		{"with data of another cluster", given, with(hasData(1, cluster("healthy healthy healthy", other, named)), noDiscovery), 3, 3, 1, 0, OwnForeign},
		{"with data of one of two", host(1), hasData(1, cluster("healthy", other), cluster("healthy healthy healthy")), 3, 3, 1, initialMemberID(1), OwnMember},
		{"with damaged data", host(9), with(observed(cluster("healthy healthy healthy")), damaged), 3, 3, 1, 0, OwnDamaged},
		{"without the leader's word", host(9), observed(cluster("healthy healthy dead", noProof)), 3, 2, 0, 0, OwnNone},
	} {
		s, ok := StatusOf(c.p, c.o)
		if !ok || !s.Quorum || s.Voters != c.voters || s.Healthy != c.healthy || s.Tolerance != c.tolerance || s.Self != c.self || s.Data != c.data {
			t.Errorf("%s: got %v, quorum %v, %d voters, %d healthy, tolerance %d, self %s, data %s", c.name, ok, s.Quorum, s.Voters, s.Healthy, s.Tolerance, s.Self, s.Data)
		}
	}

	for _, c := range []struct {
		name               string
		o                  Observation
		ok                 bool
		healthy, tolerance int
		data               OwnData
	}{
		{"one answers", hasDataSeen(1, viewed(served(1, "healthy dead dead"))), true, 1, -1, OwnMember},
		{"all answer without a leader", hasDataSeen(1, viewed(served(1, "healthy healthy healthy"), served(2, "healthy healthy healthy"), served(3, "healthy healthy healthy"))), true, 3, -1, OwnMember},
		{"one of five answers", hasDataSeen(1, viewed(served(1, "healthy dead dead dead dead"))), true, 1, -2, OwnMember},
		{"a member that this one does not know", hasDataSeen(9, viewed(served(1, "healthy dead dead"))), true, 1, -1, OwnUnknown},
		{"to a stranger", with(observed(), viewed(served(1, "healthy dead dead"))), true, 1, -1, OwnNone},
		{"our data's, beside one with a quorum", with(hasData(1, cluster("healthy", other)), viewed(served(1, "healthy dead dead"))), true, 1, -1, OwnMember},
		{"no answer", hasData(1), false, 0, 0, ""},
		{"members of two clusters answer", with(with(observed(), noDiscovery), viewed(View{From: "x", ClusterID: 7}, served(1, "healthy"))), false, 0, 0, ""},
		{"two clusters", with(observed(cluster("healthy"), cluster("healthy", other)), noDiscovery), false, 0, 0, ""},
	} {
		s, ok := StatusOf(host(1), c.o)
		if ok != c.ok || s.Quorum || s.Healthy != c.healthy || s.Tolerance != c.tolerance || s.Data != c.data {
			t.Errorf("without a quorum, %s: got %v, quorum %v, %d healthy, tolerance %d, data %s", c.name, ok, s.Quorum, s.Healthy, s.Tolerance, s.Data)
		}
	}
}

// hasDataSeen returns a host with data whose cluster has no quorum.
func hasDataSeen(n int, change func(*Observation)) Observation { return with(hasData(n), change) }

func TestStatusLag(t *testing.T) {
	s, _ := StatusOf(host(1), hasData(1, cluster("healthy healthy dead", func(c *Cluster) { c.Members[2].Health.Match = 60 })))
	for i, want := range []uint64{0, 0, 40} {
		if got, known := s.Lag(s.Cluster.Members[i]); got != want || !known {
			t.Errorf("member %d is %d behind (known: %v), want %d", i+1, got, known, want)
		}
	}
	s, _ = StatusOf(host(1), hasData(1, cluster("healthy healthy dead", noProof)))
	if _, known := s.Lag(s.Cluster.Members[2]); known {
		t.Error("a lag is known without the leader's progress")
	}
}

func TestStatusClear(t *testing.T) {
	started := func(c *Cluster) { c.Members[2].Health.Stalled = 0 }
	for _, c := range []struct {
		name string
		o    Observation
		want bool
	}{
		{"all follow", hasData(1, cluster("healthy healthy healthy")), true},
		{"one stands still", hasData(1, cluster("healthy healthy dead")), true},
		{"one does not follow, seen once", hasData(1, cluster("healthy healthy dead", started)), false},
		{"one never started", hasData(1, cluster("healthy healthy healthy unstarted")), true},
		{"the leader's word is not to be had", hasData(1, cluster("healthy healthy dead", started, noProof)), true},
		{"no quorum", with(hasData(1), func(o *Observation) { o.Views = []View{served(1, "healthy healthy healthy")} }), false},
	} {
		if s, _ := StatusOf(host(1), c.o); s.Clear() != c.want {
			t.Errorf("%s: got %v", c.name, s.Clear())
		}
	}
}

func TestStatusAlarms(t *testing.T) {
	s, _ := StatusOf(host(1), hasData(1, cluster("healthy healthy healthy", func(c *Cluster) {
		c.Members[0].Alarms, c.Members[2].Alarms = []string{"NOSPACE"}, []string{"NOSPACE", "CORRUPT"}
	})))
	if got := s.Alarms(); !slices.Equal(got, []string{"CORRUPT", "NOSPACE"}) {
		t.Errorf("got %v", got)
	}
}

func TestUnapplied(t *testing.T) {
	for _, c := range []struct {
		d     Details
		want  uint64
		known bool
	}{
		{Details{}, 0, false},
		{Details{Committed: 7}, 0, false},
		{Details{Committed: 7, Applied: 5}, 2, true},
		{Details{Committed: 7, Applied: 7}, 0, true},
		{Details{Committed: 7, Applied: 8}, 0, true}, // etcd made progress between the two reads
	} {
		if got, known := c.d.Unapplied(); got != c.want || known != c.known {
			t.Errorf("%+v: got %d, %v", c.d, got, known)
		}
	}
}

func TestWhyNot(t *testing.T) {
	for _, c := range []struct {
		name   string
		o      Observation
		reason Reason
		exit   int
	}{
		{"nothing is configured", Observation{}, NotConfigured, ExitNotConfigured},
		{"discovery down", Observation{Discovery: Discovery{Kind: "v2", Error: "refused"}}, DiscoveryDown, ExitNotNow},
		{"no answer", Observation{Discovery: disco(founder(1))}, ClusterUnreachable, ExitNotNow},
		{"no quorum", Observation{Discovery: disco(founder(1)), Views: []View{served(1, "healthy healthy healthy")}}, ClusterNoQuorum, ExitNotNow},
	} {
		if plan := WhyNot(host(1), c.o); plan.Reason != c.reason || plan.Exit != c.exit {
			t.Errorf("%s: got %s %d", c.name, plan.Reason, plan.Exit)
		}
	}
}

// TestSnapshotSources: this host's member comes first, then the followers, then the leader.
// Members that are not healthy send nothing.
func TestSnapshotSources(t *testing.T) {
	corrupt := func(c *Cluster) { c.Members[4].Alarms = []string{"CORRUPT"} }
	c := cluster("healthy healthy healthy dead healthy stalled", corrupt)
	c.Leader = initialMemberID(1)
	s, _ := StatusOf(host(3), hasData(3, c))
	want := []ID{initialMemberID(3), initialMemberID(2), initialMemberID(1), initialMemberID(5)}
	if got := s.SnapshotSources(); !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMayStop(t *testing.T) {
	for _, c := range []struct {
		name string
		p    Policy
		o    Observation
		may  bool
		says string
	}{
		{"one of three", host(1), hasData(1, cluster("healthy healthy healthy")), true, "2 of 3 voters"},
		{"one of three, another is dead", host(1), hasData(1, cluster("healthy healthy dead")), false, "the quorum is 2: start the other members first"},
		{"one of three, another answers and does not follow", host(1), hasData(1, cluster("healthy healthy stalled")), false, "1 of 3 voters"},
		{"the dead one of three", host(3), hasData(3, cluster("healthy healthy dead")), true, "2 of 3 voters"},
		{"one of four", host(1), hasData(1, cluster("healthy healthy healthy healthy")), true, "3 of 4 voters"},
		{"one of four, another never started", host(1), hasData(1, cluster("healthy healthy healthy added")), false, "2 of 4 voters"},
		{"one of two", host(1), hasData(1, cluster("healthy healthy")), false, "the quorum is 2: add a member first"},
		{"one alone", host(1), hasData(1, cluster("healthy")), false, "0 of 1 voters"},
		{"a learner", host(4), knowing(1, learnerHere("healthy", cluster("healthy"))), true, "learner"},
		{"nothing says which host it is", host(9), observed(cluster("healthy healthy healthy")), false, "not known which member"},
		{"a member by its peer URLs", host(3, announces), observed(cluster("healthy healthy healthy dead")), false, "2 of 4"},
		{"a stranger", host(9, announces), observed(cluster("healthy healthy dead")), true, "not a member"},
		{"one that was removed", host(9), hasData(9, cluster("healthy healthy dead")), true, "not a member"},
		{"data of another cluster", host(1, func(p *Policy) { p.Announces = true }), with(hasData(1, cluster("healthy healthy healthy", func(c *Cluster) { c.ID = 7 }, named)), func(o *Observation) { o.Discovery = Discovery{} }), false, "another cluster"},
		{"no quorum", host(1), with(hasData(1), func(o *Observation) { o.Views = []View{served(1, "healthy healthy healthy")} }), false, "no quorum"},
		{"only a stranger says that it is a member no more", host(1), hasData(1, cluster("", alsoMember(member(9, "healthy")))), false, "not a member of cluster " + clusterID.String() + ", but the members listed in this host's data"},
		{"only a stranger says that all are healthy", host(1), hasData(1, cluster("healthy dead dead", alsoMember(member(8, "healthy"), member(9, "healthy"), member(7, "healthy")))), false, ""},
		{"the leader cannot be asked, and one may be forged", host(1), hasData(1, cluster("healthy healthy healthy", noProof)), false, "1 of 3 voters"},
	} {
		s, _ := StatusOf(c.p, c.o)
		if may, why := s.MayStop(); may != c.may || !strings.Contains(why, c.says) {
			t.Errorf("%s: %v, %s; want %v, %s", c.name, may, why, c.may, c.says)
		}
	}
}

// TestCanStop: a host must not stop while another host holds the lock, unless its member does not vote.
func TestCanStop(t *testing.T) {
	const healthy = "healthy healthy healthy"
	for name, c := range map[string]struct {
		o   Observation
		may bool
	}{
		"no host stops":            {hasData(1, cluster(healthy)), true},
		"another host stops":       {hasData(1, cluster(healthy, intent(2, toStop))), false},
		"this host stops":          {hasData(1, cluster(healthy, intent(1, toStop))), true},
		"another host joins":       {hasData(1, cluster(healthy, intent(4))), true},
		"the word of another ends": {hasData(1, cluster(healthy, intent(2, toStop, func(i *Lock) { i.Left = 0 }))), true},
		"this host is a learner":   {knowing(1, learnerHere("healthy", cluster(healthy, intent(2, toStop)))), true},
	} {
		s, _ := StatusOf(host(1), c.o)
		if may, why := s.CanStop(); may != c.may || !may && !strings.Contains(why, `"n2" stops its etcd first`) {
			t.Errorf("%s: %v, %s", name, may, why)
		}
	}

	s, _ := StatusOf(host(1), hasData(1, cluster(healthy, intent(2, func(i *Lock) { i.Purpose = ToCompare }))))
	if may, why := s.CanStop(); may || !strings.Contains(why, `"n2" is comparing the hashes`) {
		t.Errorf("during a comparison: %v, %s", may, why)
	}
}

func released(c *Cluster) {
	for i := range c.Members {
		c.Members[i].Details.Version = c.Version.String() + ".16"
	}
}

// TestMayStopEverywhere compares the answer with independent arithmetic, for every cluster of up to five voters and
// each of its members. hold takes the lock only if there are at least three voters and all are healthy. An upgrade
// needs all other members.
func TestMayStopEverywhere(t *testing.T) {
	kinds, most := []string{"healthy", "stalled", "dead", "added"}, 5
	if testing.Short() {
		most = 4
	}

	var all func(states []string)
	all = func(states []string) {
		for n := range states {
			healthy := 0
			for i, state := range states {
				if state == "healthy" && i != n {
					healthy++
				}
			}
			c := cluster(strings.Join(states, " "), released)
			s, ok := StatusOf(host(n+1), with(hasData(n+1, c), func(o *Observation) { o.Disk.Members = c.Members }))
			if may, why := s.MayStop(); ok && may != (healthy*2 > len(states)) {
				t.Fatalf("member %d of %s: %v, %s", n+1, states, may, why)
			}
			upgrade := DecideUpgrade(host(n+1), with(hasData(n+1, c), func(o *Observation) { o.EtcdVersion = c.Version.Next() }))
			if ready := healthy == len(states)-1 && (len(states) > 2 || states[n] == "healthy"); (upgrade.Reason == UpgradeReady) != ready {
				t.Fatalf("member %d of %s: the upgrade has the reason %s", n+1, states, upgrade.Reason)
			}
			if held := DecideHold(host(n+1), with(hasData(n+1, c), func(o *Observation) { o.Disk.Members = c.Members })).Step; states[n] == "healthy" && (held == StepClaim) != (healthy == len(states)-1 && len(states) > 2) {
				t.Fatalf("member %d of %s: hold takes step %s", n+1, states, held)
			}
		}

		if len(states) == most {
			return
		}

		for _, k := range kinds {
			all(append(states[:len(states):len(states)], k))
		}
	}

	all([]string{"healthy"})
}

func TestStatusOfStaleHosts(t *testing.T) {
	const (
		member = "host n1 size=3\ndata of=n1\nno-token\n"
		hosts  = "hint source=--hosts peer-urls=(http://10.0.0.1:2380, http://10.0.0.2:2380, http://10.0.0.3:2380)\n"
		twoNew = "cluster n1=healthy n4=healthy n5=healthy"
	)
	for name, c := range map[string]struct {
		scene string
		want  *StaleHosts
	}{
		"two are down":      {member + hosts + "cluster n1=healthy n2=dead n3=dead n4=healthy n5=healthy", nil},
		"one was replaced":  {member + hosts + "cluster n1=healthy n2=healthy n4=healthy", nil},
		"two were replaced": {member + hosts + twoNew, &StaleHosts{Listed: 3, Members: 1, Size: 3}},
		"only the first":    {member + "list n1 size=1 source=--hosts\n" + twoNew, &StaleHosts{Listed: 1, Members: 1, Size: 3}},
		"with a hook":       {"host n1 size=3 has-hook bootstrap-when-empty\ndata of=n1\nno-token\n" + hosts + twoNew, &StaleHosts{Listed: 3, Members: 1, Size: 3, HasHook: true}},
		"outgrown size":     {"host n1 size=1\ndata of=n1\nno-token\n" + hosts + twoNew, &StaleHosts{Listed: 3, Members: 1, Size: 3}},
		"by other names":    {member + "hint source=--hosts peer-urls=(http://a:2380, http://b:2380, http://c:2380)\n" + twoNew + " named-at=2", nil},
		"and an endpoint":   {"host n1 size=3 endpoints\ndata of=n1\nno-token\n" + hosts + twoNew + " named-at=2", &StaleHosts{Listed: 3, Members: 1, Size: 3}},
		"beside a token":    {member + hosts + "token n1 n2 n3\n" + twoNew, nil},
		"beside a command":  {member + hosts + "hint source=-discovery-command\n" + twoNew, nil},
		"without a quorum":  {member + hosts + "answer n1 n1=healthy n4=dead n5=dead", nil},
	} {
		if s, found := StatusOf(readScene(t, c.scene)); !found || !reflect.DeepEqual(s.StaleHosts, c.want) {
			t.Errorf("%s: got %+v (found: %t), want %+v", name, s.StaleHosts, found, c.want)
		}
	}
}

func TestEstimateLogins(t *testing.T) {
	const day, year, large = 24 * time.Hour, 365 * 24 * time.Hour, 1 << 30
	twoDays := LoginCount{Served: 172800, Uptime: 2 * day, Heap: large} // one a second
	for _, c := range []struct {
		name   string
		counts []LoginCount
		ttl    time.Duration
		want   KeptLogins
	}{
		{"no metrics", nil, year, KeptLogins{}},
		{"still few", []LoginCount{twoDays}, year, KeptLogins{}},
		{"each member keeps those of all", []LoginCount{twoDays, twoDays, {Uptime: day}}, year, KeptLogins{year, 127_872_000, 23_336_640_000}},
		{"they expire soon", []LoginCount{twoDays, twoDays}, time.Hour, KeptLogins{}},
		{"as many expire as come", []LoginCount{{Served: 864000, Uptime: 10 * day, Heap: large}}, 5 * day, KeptLogins{5 * day, 159_840_000, 159_840_000}},
		{"the heap shows that they are gone", []LoginCount{{Served: 864000, Uptime: 10 * day, Heap: 20 << 20}}, year, KeptLogins{}},
	} {
		if got := EstimateLogins(c.counts, c.ttl); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestWouldLeaveWorkingCluster(t *testing.T) {
	const (
		member = "host n1\ndata of=n1\nno-token\nafter 1s named=3\n"
		own    = "cluster n1=healthy n2=healthy n3=healthy"
		other  = "cluster n4=healthy n5=healthy n6=healthy id=c0ffee named named-at=3\n"
	)
	for scene, want := range map[string]bool{
		member + own:                         false,
		member + other + own + " named-at=0": true,
		member + other:                       false, // a host that a restore has left behind
	} {
		if p, o := readScene(t, scene); o.WouldLeaveWorkingCluster(p) != want {
			t.Errorf("want %t for:\n%s", want, scene)
		}
	}
}
