package joiner

import (
	"strings"
	"time"
)

// The world of the cases: hosts n1, n2, ... at 10.0.0.1, 10.0.0.2, ...; this
// host is n4 unless a case says otherwise; a token of size 3.
const (
	token  = "http://disco/0123456789abcdef0123456789abcdef"
	window = Duration(time.Minute)
)

func hostURL(n int) string { return "http://10.0.0." + string(rune('0'+n)) + ":2380" }

func hostName(n int) string { return "n" + string(rune('0'+n)) }

func host(n int, change ...func(*Policy)) Policy {
	p := Policy{Name: hostName(n), PeerURLs: []string{hostURL(n)}, DataDir: "data", Unit: "etcd.service",
		Strategy: Replace, Size: SizeOfDiscovery, DeadAfter: window}
	for _, f := range change {
		f(&p)
	}
	return p
}

func strategy(s Strategy) func(*Policy) { return func(p *Policy) { p.Strategy = s } }
func size(n int) func(*Policy)          { return func(p *Policy) { p.Size = n } }

// founder returns the registration of host n in the discovery token.
func founder(n int) Entry { return Registration(hostName(n), []string{hostURL(n)}, token) }

func initialMemberID(n int) ID { return InitialMemberID([]string{hostURL(n)}, token) }

func disco(entries ...Entry) Discovery {
	return Discovery{Kind: "v2", Token: token, Size: 3, Entries: entries}
}

var clusterID = InitialClusterID([]ID{initialMemberID(1), initialMemberID(2), initialMemberID(3)})

// member is host n as a member of the cluster, in one of these states.
func member(n int, state string) Member {
	m := Member{ID: initialMemberID(n), Name: hostName(n), PeerURLs: []string{hostURL(n)},
		ClientURLs: []string{strings.Replace(hostURL(n), "2380", "2379", 1)}, Version: Version{3, 6}}
	switch state {
	case "healthy":
		m.Health = Health{Reached: hostURL(n), QuorumConfirmed: true, Match: 100, Following: true}
	case "unreached": // unreachable only from this host
		m.Health = Health{Match: 100, Following: true, Unreachable: window}
	case "stalled": // it answers, but its log does not advance
		m.Health = Health{Reached: hostURL(n), Match: 50, Stalled: window}
	case "behind": // its log advances
		m.Health = Health{Reached: hostURL(n), Match: 50}
	case "silent": // unreachable, but not yet for long enough to be dead
		m.Health = Health{Match: 50, Unreachable: window - 1, Stalled: window - 1}
	case "cutoff": // unreachable only from this host: in the leader's view, its log advances
		m.Health = Health{Match: 50, Unreachable: window, Stalled: window - 1}
	case "dead":
		m.Health = Health{Match: 50, Unreachable: window, Stalled: window}
	case "unclear":
		m.Health = Health{Unclear: "tls: bad certificate", Match: 50, Stalled: window}
	case "displaced":
		m.Health = Health{Unclear: "tls: unknown authority", Stranger: "it has a certificate from another CA", Match: 50, Unreachable: window, Stalled: window}
	case "added": // by its URLs, never started
		m.Name, m.ClientURLs = "", nil
		m.Health = Health{Unreachable: window - 1, Stalled: window - 1}
	case "abandoned":
		m.Name, m.ClientURLs = "", nil
		m.Health = Health{Unreachable: window, Stalled: window}
	case "unstarted": // an initial member that never ran
		m.ClientURLs = nil
		m.Health = Health{}
	default:
		panic("unknown state " + state)
	}

	return m
}

// members reads "healthy healthy dead" as hosts 1, 2 and 3 in these states.
func members(states string) []Member {
	var ms []Member
	for i, s := range strings.Fields(states) {
		ms = append(ms, member(i+1, s))
	}
	return ms
}

func cluster(states string, change ...func(*Cluster)) Cluster {
	c := Cluster{ID: clusterID, From: "http://10.0.0.1:2379", API: "v3", Version: Version{3, 6}, Term: 2, Members: members(states)}
	for _, f := range change {
		f(&c)
	}
	if c.Leader == 0 {
		c.Leader = follower(c.Members)
	}
	c.Witnesses = witnessesAmong(c.Members)
	return c
}

// follower is the first member that is caught up. By default, it is the leader.
func follower(list []Member) ID {
	for _, m := range list {
		if m.Health.Following {
			return m.ID
		}
	}
	return 0
}

// knownMembers returns hosts 1 to n as a data directory lists them.
func knownMembers(n int) []Member {
	list := make([]Member, n)
	for i := range list {
		list[i] = member(i+1, "healthy")
		list[i].Version, list[i].Health = Version{}, Health{}
	}
	return list
}

// witnessesAmong returns the members that answer with a quorum, as witnesses.
func witnessesAmong(list []Member) Witnesses {
	var word Witnesses
	for _, m := range list {
		if m.Health.QuorumConfirmed && m.Started() {
			word = append(word, Witness{URL: m.ClientURLs[0], Member: m.ID})
		}
	}
	return word
}

func noProof(c *Cluster) { c.ProgressUnknown = "GET http://10.0.0.1:2379/debug/vars: connection reset" }

func alsoMember(ms ...Member) func(*Cluster) {
	return func(c *Cluster) { c.Members = append(c.Members, ms...) }
}

// observed is a fresh host's observation of a cluster with the initial members'
// token.
func observed(cs ...Cluster) Observation {
	return Observation{Disk: Disk{State: DiskFresh}, Discovery: disco(founder(1), founder(2), founder(3)), Clusters: cs, EtcdVersion: Version{3, 6}}
}

// beforeBootstrap is the observation of a host before any cluster answers.
func beforeBootstrap(n int, record string, entries ...Entry) Observation {
	o := Observation{Disk: Disk{State: DiskFresh}, Discovery: disco(entries...), EtcdVersion: Version{3, 6}}
	if record != "none" {
		o.Disk.Record = &BootstrapRecord{Token: token, MemberID: initialMemberID(n), Spent: record == "spent"}
	}
	return o
}

func hasData(n int, cs ...Cluster) Observation {
	o := observed(cs...)
	o.Disk = Disk{State: DiskData, MemberID: initialMemberID(n), ClusterID: clusterID, Members: knownMembers(3)}
	return o
}

// serving is hasData with an etcd that runs.
func serving(n int, cs ...Cluster) Observation {
	o := hasData(n, cs...)
	o.Disk.Running = true
	return o
}

// knowing is a host whose data lists the first n hosts as members.
func knowing(n int, o Observation) Observation {
	o.Disk.Members = knownMembers(n)
	return o
}

func with(o Observation, change func(*Observation)) Observation {
	change(&o)
	return o
}

func served(n int, states string) View {
	return View{From: hostURL(n), ClusterID: clusterID, Members: members(states)}
}

// version makes it a cluster of an older etcd.
func version(major, minor int64) func(*Cluster) {
	return func(c *Cluster) {
		c.Version = Version{major, minor}
		for i := range c.Members {
			c.Members[i].Version = c.Version
		}
	}
}

// promotes makes it a host on which promote runs after the start of etcd.
func promotes(p *Policy) { p.Promotes = true }

// intent gives host n the membership lock for a join.
func intent(n int, change ...func(*Lock)) func(*Cluster) {
	return func(c *Cluster) {
		c.Lock = &Lock{Name: hostName(n), PeerURLs: []string{hostURL(n)}, Purpose: ToJoin, Lease: 7, Revision: 9, Left: Duration(100 * time.Second)}
		for _, f := range change {
			f(c.Lock)
		}
	}
}

func asLearner(m Member) Member {
	m.Learner = true
	return m
}

func addsWhileDown(c *Cluster) {
	for i := range c.Members {
		c.Members[i].AddsWhileDown = true
	}
}

// begun adds the join record of host n, whose join found these members and is to restore their number.
func begun(n int, of ...int) func(*Cluster) {
	return func(c *Cluster) {
		c.PendingJoin = &Lock{Name: hostName(n), PeerURLs: []string{hostURL(n)}, Purpose: ToJoin, Size: len(of), Revision: 7}
		for _, m := range of {
			c.PendingJoin.Of = append(c.PendingJoin.Of, initialMemberID(m))
		}
	}
}

// decideClaimed decides as a host does once it holds the membership lock. It also returns if a rule keeps taking
// the lock forever.
func decideClaimed(p Policy, o Observation) Plan {
	plan := Decide(p, o)
	for n := 0; n < 4 && (plan.Step == StepClaim || plan.Step == StepForget); n++ {
		o = o.predictAfter(p, plan)
		plan = Decide(p, o)
	}
	return plan
}

// running makes the members that answer report a release.
func running(release string) func(*Cluster) {
	r, err := ParseRelease(release)
	if err != nil {
		panic(err)
	}

	return func(c *Cluster) {
		c.Version = r.Version
		for i, m := range c.Members {
			if m.Version = (Version{}); m.Health.Reached != "" {
				m.Version, m.Details.Version, m.AddsWhileDown = r.Version, release, r.AddsWhileDown()
			}
			c.Members[i] = m
		}
	}
}
