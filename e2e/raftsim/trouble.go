package raftsim

import (
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// trouble is what is wrong with a host, or how else it is configured, until an operator fixes it.
type trouble struct {
	name   string
	policy func(*joiner.Policy)
	sees   func(*joiner.Observation)
	fatal  bool // its etcd cannot start
}

var troubles = []trouble{
	{name: "strategy prepare", policy: func(p *joiner.Policy) { p.Strategy = joiner.Prepare }},
	{name: "strategy add", policy: func(p *joiner.Policy) { p.Strategy = joiner.Add }},
	{name: "strategy prune", policy: func(p *joiner.Policy) { p.Strategy = joiner.Prune }},
	{name: "always a learner", policy: func(p *joiner.Policy) { p.Learner = joiner.LearnerAlways }},
	{name: "never a learner", policy: func(p *joiner.Policy) { p.Learner = joiner.LearnerNever }},
	{name: "never promoted", policy: func(p *joiner.Policy) { p.Promotes = false }},
	{name: "keeps stale data", policy: func(p *joiner.Policy) { p.KeepStale = true }},
	{name: "a standby", policy: func(p *joiner.Policy) { p.Standby = true }},
	{name: "keeps snapshots", policy: func(p *joiner.Policy) { p.Snapshots = true }},
	{name: "a second peer URL", policy: alsoAt("http://10.0.0.", "http://10.0.1.")},
	{name: "a second peer URL with https", policy: alsoAt("http://", "https://")},
	{name: "a second peer URL at a loopback address", policy: alsoAt("http://10.", "http://127.")},

	{name: "its disk is full", fatal: true, sees: func(o *joiner.Observation) { o.Disk.Short = "the disk is full" }},
	{name: "its disk is read-only", fatal: true, sees: func(o *joiner.Observation) { o.Disk.ReadOnly = "data" }},
	{name: "its data is damaged, or its disk is not mounted", fatal: true, sees: func(o *joiner.Observation) {
		switch o.Disk.State {
		case joiner.DiskData:
			o.Disk.State, o.Disk.Detail = joiner.DiskDamaged, "a record is torn"
		case joiner.DiskFresh:
			o.Disk.Unmounted = &joiner.Unmounted{Dir: "data", Point: "/disk", File: "record"}
		}
	}},
	{name: "its etcd ends at once", fatal: true},
	{name: "data that its package made", fatal: true, sees: func(o *joiner.Observation) {
		if o.Disk.State == joiner.DiskFresh {
			o.Disk = joiner.Disk{State: joiner.DiskData, MemberID: 1, ClusterID: 1, Members: []joiner.Member{{ID: 1, PeerURLs: []string{"http://localhost:2380"}}}}
		}
	}},
	{name: "its data cannot be moved", sees: func(o *joiner.Observation) { o.Disk.NoArchive = "it is a mount point" }},
	{name: "no output", fatal: true, sees: func(o *joiner.Observation) { o.Preflight.Undeliverable = "the file is not writable" }},
	{name: "its name does not resolve", fatal: true, sees: func(o *joiner.Observation) {
		o.Preflight.Unresolved = []joiner.Fault{{What: "n", Wrong: "no such host"}}
	}},
	{name: "its certificate is wrong", fatal: true, sees: func(o *joiner.Observation) {
		o.Preflight.Certificate = []joiner.Fault{{What: "peer.crt", Wrong: "it is for another name"}}
	}},

	{name: "an etcd two minors newer", fatal: true, sees: func(o *joiner.Observation) { o.EtcdVersion.Minor += 2 }},
	{name: "an older etcd", fatal: true, sees: func(o *joiner.Observation) { o.EtcdVersion.Minor-- }},
	{name: "an older etcd, and a downgrade has begun", fatal: true, sees: func(o *joiner.Observation) {
		o.EtcdVersion.Minor--
		for i := range o.Clusters {
			o.Clusters[i].Downgrading = true
		}
	}},
	{name: "no etcd", fatal: true, sees: func(o *joiner.Observation) { o.EtcdVersion, o.EtcdMissing = joiner.Version{}, true }},
	{name: "the others have etcd 3.5.10", sees: func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) { m.AddsWhileDown, m.Details.Version = false, "3.5.10" })
	}},
	{name: "no version of the cluster", sees: func(o *joiner.Observation) { clusterVersion(o, joiner.Version{}) }},
	{name: "the others have etcd 3.3", sees: func(o *joiner.Observation) { clusterVersion(o, joiner.Version{Major: 3, Minor: 3}) }},
	{name: "all have etcd 3.3, and it wants to be a learner", fatal: true, policy: func(p *joiner.Policy) { p.Learner = joiner.LearnerAlways }, sees: allHave(3)},
	{name: "all have etcd 3.5, and it removes no member", policy: func(p *joiner.Policy) { p.Strategy = joiner.Add }, sees: allHave(5)},
	{name: "the others are listed at a loopback address", sees: listedAt("http://localhost:2380")},
	{name: "the others are listed at an address with a comma", sees: listedAt("http://a,b:2380")},
	{name: "the others hold different data", sees: func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) { m.Alarms = []string{"CORRUPT"} })
	}},

	{name: "another password", sees: denied(joiner.AuthFailed)},
	{name: "no password", sees: denied(joiner.AuthRequired)},
	otherCA,
	{name: "the discovery service rejects it", sees: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery.Error, o.Discovery.Refuses = "401 Unauthorized", true
		}
	}},
	{name: "another token", sees: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery = joiner.Discovery{Kind: o.Discovery.Kind, Token: token + "0", Missing: true}
		}
	}},
	{name: "another token, with a registration of no use", sees: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery = joiner.Discovery{Kind: o.Discovery.Kind, Token: token + "1", Size: 3, Entries: []joiner.Entry{{Key: "1", Value: "garbage"}}}
		}
	}},
	{name: "no source of members", policy: func(p *joiner.Policy) { p.Endpoints = false }, sees: func(o *joiner.Observation) {
		if o.Disk.State == joiner.DiskFresh { // else the data has the members
			*o = joiner.Observation{Disk: o.Disk, EtcdVersion: o.EtcdVersion, Elapsed: o.Elapsed}
		}
	}},
}

// unread is the trouble of a host that may not read the mark of a recovery.
var unread = trouble{name: "no right to read keys", sees: func(o *joiner.Observation) {
	for i, r := range o.Recoveries {
		if r.Restored == 0 {
			o.Recoveries[i].Recovered, o.Recoveries[i].Unread = joiner.Recovered{}, "permission denied"
		}
	}
}}

// otherCA is the trouble of a host that can verify no member.
var otherCA = trouble{name: "another CA", sees: denied(joiner.TLSFailed)}

// unnamed is the trouble of a new host that waits for its name.
var unnamed = trouble{name: "no name yet", fatal: true, policy: func(p *joiner.Policy) { p.Name = "localhost" }}

// unpromoted is the trouble of a new host that stays a learner, unless another host promotes it.
var unpromoted = trouble{name: "a learner that is never promoted", policy: func(p *joiner.Policy) { p.Learner, p.Promotes = joiner.LearnerAlways, false }}

// called returns the trouble of a new host that has the name of a member, dead or alive.
func called(name string) trouble {
	return trouble{name: "it is called " + name, policy: func(p *joiner.Policy) { p.Name = name }}
}

// forgotten is the trouble of a founder whose registration the discovery service has lost.
var forgotten = trouble{name: "its registration is lost", sees: func(o *joiner.Observation) {
	if r := o.Disk.Record; r != nil && r.Registered {
		gone := func(e joiner.Entry) bool { return e.Key == r.MemberID.String() }
		o.Discovery.Entries, o.Forgotten = slices.DeleteFunc(slices.Clone(o.Discovery.Entries), gone), o.Elapsed
	}
}}

// alsoAt gives a host one more peer URL, which it makes of the first one.
func alsoAt(part, as string) func(*joiner.Policy) {
	return func(p *joiner.Policy) { p.PeerURLs = append(p.PeerURLs, strings.Replace(p.PeerURLs[0], part, as, 1)) }
}

// listedAt gives the other members another peer URL.
func listedAt(url string) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) {
			if m.ID != o.Disk.MemberID {
				m.PeerURLs = []string{url}
			}
		})
	}
}

// allHave gives all hosts a minor release of etcd 3.
func allHave(minor int64) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		o.EtcdVersion = joiner.Version{Major: 3, Minor: minor}
		clusterVersion(o, o.EtcdVersion)
		eachMember(o, func(m *joiner.Member) { m.AddsWhileDown, m.Details.Version = false, o.EtcdVersion.String()+".10" })
	}
}

func eachMember(o *joiner.Observation, do func(*joiner.Member)) {
	for _, c := range o.Clusters {
		for i := range c.Members {
			do(&c.Members[i])
		}
	}
}

func clusterVersion(o *joiner.Observation, v joiner.Version) {
	for i := range o.Clusters {
		o.Clusters[i].Version = v
	}
	eachMember(o, func(m *joiner.Member) { m.Version = v })
}

// troubleOf returns the trouble with a number, or two at once.
func troubleOf(n int) trouble {
	one, more := troubles[n%len(troubles)], n/len(troubles)%(2*len(troubles))
	if more >= len(troubles) {
		return one
	}
	two := troubles[more]
	return trouble{one.name + ", " + two.name, both(one.policy, two.policy), both(one.sees, two.sees), one.fatal || two.fatal}
}

func both[T any](one, two func(*T)) func(*T) {
	return func(v *T) {
		for _, do := range []func(*T){one, two} {
			if do != nil {
				do(v)
			}
		}
	}
}

// denied returns what a host sees whom the members do not let in.
func denied(why joiner.Reason) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		for _, c := range o.Clusters {
			for _, w := range c.Word {
				o.Failures = append(o.Failures, joiner.Failure{URL: w.URL, Error: string(why), Denied: why, Named: w.Named, Of: []joiner.ID{c.ID}})
			}
		}
		o.Clusters, o.Views = nil, nil
		o.Recoveries = slices.DeleteFunc(o.Recoveries, func(r joiner.Recovery) bool { return why == joiner.TLSFailed || r.Restored != 0 })
		unread.sees(o) // the peer ports list the members
	}
}

// troubled returns the hosts with one.
func (c *Cluster) troubled() []string { return slices.Sorted(maps.Keys(c.troubles)) }
