package raftsim

import (
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// trouble is a problem or an unusual setting of a host, which lasts until an operator fixes it.
type trouble struct {
	name        string
	policy      func(*joiner.Policy)      // changes the settings of the host; may be nil
	observation func(*joiner.Observation) // changes what the host observes; may be nil
	fatal       bool                      // its etcd cannot start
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
	{name: "a second peer URL", policy: withSecondPeerURL("http://10.0.0.", "http://10.0.1.")},
	{name: "a second peer URL with https", policy: withSecondPeerURL("http://", "https://")},
	{name: "a second peer URL at a loopback address", policy: withSecondPeerURL("http://10.", "http://127.")},

	{name: "its disk is full", fatal: true, observation: func(o *joiner.Observation) { o.Disk.Short = "the disk is full" }},
	{name: "its disk is read-only", fatal: true, observation: func(o *joiner.Observation) { o.Disk.ReadOnly = "data" }},
	{name: "its data is damaged, or its disk is not mounted", fatal: true, observation: func(o *joiner.Observation) {
		switch o.Disk.State {
		case joiner.DiskData:
			o.Disk.State = joiner.DiskDamaged
			o.Disk.Detail = "a record is torn"
		case joiner.DiskFresh:
			o.Disk.Unmounted = &joiner.Unmounted{Dir: "data", Point: "/disk", File: "record"}
		}
	}},
	{name: "its etcd exits immediately", fatal: true},
	{name: "data that its etcd package created", fatal: true, observation: func(o *joiner.Observation) {
		if o.Disk.State == joiner.DiskFresh {
			o.Disk = joiner.Disk{State: joiner.DiskData, MemberID: 1, ClusterID: 1, Members: []joiner.Member{{ID: 1, PeerURLs: []string{"http://localhost:2380"}}}}
		}
	}},
	{name: "its data cannot be moved", observation: func(o *joiner.Observation) { o.Disk.NoArchive = "it is a mount point" }},
	{name: "no output", fatal: true, observation: func(o *joiner.Observation) { o.Preflight.Undeliverable = "the file is not writable" }},
	{name: "its name does not resolve", fatal: true, observation: func(o *joiner.Observation) {
		o.Preflight.Unresolved = []joiner.Fault{{What: "n", Wrong: "no such host"}}
	}},
	{name: "its certificate is wrong", fatal: true, observation: func(o *joiner.Observation) {
		o.Preflight.Certificate = []joiner.Fault{{What: "peer.crt", Wrong: "it is for another name"}}
	}},

	{name: "an etcd that is two minor versions newer", fatal: true, observation: func(o *joiner.Observation) { o.EtcdVersion.Minor += 2 }},
	{name: "an older etcd", fatal: true, observation: func(o *joiner.Observation) { o.EtcdVersion.Minor-- }},
	{name: "an older etcd, and a downgrade has begun", fatal: true, observation: func(o *joiner.Observation) {
		o.EtcdVersion.Minor--
		for i := range o.Clusters {
			o.Clusters[i].Downgrading = true
		}
	}},
	{name: "no etcd", fatal: true, observation: func(o *joiner.Observation) { o.EtcdVersion, o.EtcdMissing = joiner.Version{}, true }},
	{name: "the others have etcd 3.5.10", observation: func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) { m.AddsWhileDown, m.Details.Version = false, "3.5.10" })
	}},
	{name: "no version of the cluster", observation: func(o *joiner.Observation) { setClusterVersion(o, joiner.Version{}) }},
	{name: "the others have etcd 3.3", observation: func(o *joiner.Observation) { setClusterVersion(o, joiner.Version{Major: 3, Minor: 3}) }},
	{name: "all have etcd 3.3, and it wants to be a learner", fatal: true, policy: func(p *joiner.Policy) { p.Learner = joiner.LearnerAlways }, observation: allRunMinor(3)},
	{name: "all have etcd 3.5, and it removes no member", policy: func(p *joiner.Policy) { p.Strategy = joiner.Add }, observation: allRunMinor(5)},
	{name: "the others are listed at a loopback address", observation: listedAt("http://localhost:2380")},
	{name: "the others are listed at an address with a comma", observation: listedAt("http://a,b:2380")},
	{name: "the others hold different data", observation: func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) { m.Alarms = []string{"CORRUPT"} })
	}},

	{name: "another password", observation: denied(joiner.AuthFailed)},
	{name: "no password", observation: denied(joiner.AuthRequired)},
	otherCA,
	{name: "the discovery service rejects it", observation: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery.Error = "401 Unauthorized"
			o.Discovery.Refuses = true
		}
	}},
	{name: "another token", observation: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery = joiner.Discovery{Kind: o.Discovery.Kind, Token: token + "0", Missing: true}
		}
	}},
	{name: "another token, with an invalid registration", observation: func(o *joiner.Observation) {
		if o.Discovery.Kind != "" {
			o.Discovery = joiner.Discovery{Kind: o.Discovery.Kind, Token: token + "1", Size: 3, Entries: []joiner.Entry{{Key: "1", Value: "garbage"}}}
		}
	}},
	{name: "no discovery source", policy: func(p *joiner.Policy) { p.Endpoints = false }, observation: func(o *joiner.Observation) {
		if o.Disk.State == joiner.DiskFresh { // otherwise the host finds the members in its data
			*o = joiner.Observation{Disk: o.Disk, EtcdVersion: o.EtcdVersion, Elapsed: o.Elapsed}
		}
	}},
}

// noReadPermission is the trouble of a host that has no permission to read the recovery marker.
var noReadPermission = trouble{
	name: "no permission to read keys",
	observation: func(o *joiner.Observation) {
		for i, r := range o.Recoveries {
			if r.Restored == 0 {
				o.Recoveries[i].RecoveryMarker = joiner.RecoveryMarker{}
				o.Recoveries[i].Unread = "permission denied"
			}
		}
	},
}

// otherCA is the trouble of a host that cannot verify the certificate of any member.
var otherCA = trouble{name: "another CA", observation: denied(joiner.TLSFailed)}

// unnamed is the trouble of a new host that has not been given its host name yet.
var unnamed = trouble{name: "no name yet", fatal: true, policy: func(p *joiner.Policy) { p.Name = "localhost" }}

// unpromoted is the trouble of a new host that stays a learner, unless another host promotes it.
var unpromoted = trouble{name: "a learner that is never promoted", policy: func(p *joiner.Policy) { p.Learner, p.Promotes = joiner.LearnerAlways, false }}

// otherKeys is the trouble of a new host that finds the keys of all members different.
var otherKeys = trouble{name: "the others have different keys", observation: func(o *joiner.Observation) {
	eachMember(o, func(m *joiner.Member) { o.Divergence.Differing = append(o.Divergence.Differing, m.ID) })
}}

// withName returns the trouble of a new host that has the name of an existing member, dead or alive.
func withName(name string) trouble {
	return trouble{name: "it is called " + name, policy: func(p *joiner.Policy) { p.Name = name }}
}

// registrationLost is the trouble of an initial member whose registration the discovery service has lost.
var registrationLost = trouble{
	name: "its registration is lost",
	observation: func(o *joiner.Observation) {
		if r := o.Disk.Record; r != nil && r.Registered {
			gone := func(e joiner.Entry) bool { return e.Key == r.MemberID.String() }
			o.Discovery.Entries = filter.Drop(o.Discovery.Entries, gone)
			o.Forgotten = o.Elapsed
		}
	},
}

// withSecondPeerURL gives a host a second peer URL, which is the first one with part replaced by as.
func withSecondPeerURL(part, as string) func(*joiner.Policy) {
	return func(p *joiner.Policy) { p.PeerURLs = append(p.PeerURLs, strings.Replace(p.PeerURLs[0], part, as, 1)) }
}

// listedAt makes a host see all other members at the given peer URL.
func listedAt(url string) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		eachMember(o, func(m *joiner.Member) {
			if m.ID != o.Disk.MemberID {
				m.PeerURLs = []string{url}
			}
		})
	}
}

// allRunMinor makes a host see etcd 3.minor on all hosts, including itself.
func allRunMinor(minor int64) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		o.EtcdVersion = joiner.Version{Major: 3, Minor: minor}
		setClusterVersion(o, o.EtcdVersion)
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

func setClusterVersion(o *joiner.Observation, v joiner.Version) {
	for i := range o.Clusters {
		o.Clusters[i].Version = v
	}
	eachMember(o, func(m *joiner.Member) { m.Version = v })
}

// troubleOf maps a number to one of the troubles, or to a combination of two.
func troubleOf(n int) trouble {
	one := troubles[n%len(troubles)]
	more := n / len(troubles) % (2 * len(troubles))
	if more >= len(troubles) {
		return one
	}
	two := troubles[more]
	return trouble{one.name + ", " + two.name, both(one.policy, two.policy), both(one.observation, two.observation), one.fatal || two.fatal}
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

// denied changes an observation to that of a host which the members reject for the given reason.
func denied(why joiner.Reason) func(*joiner.Observation) {
	return func(o *joiner.Observation) {
		for _, c := range o.Clusters {
			for _, w := range c.Witnesses {
				o.Failures = append(o.Failures, joiner.Failure{URL: w.URL, Error: string(why), Denied: why, Named: w.Named, Of: []joiner.ID{c.ID}})
			}
		}
		o.Clusters, o.Views = nil, nil
		o.Recoveries = slices.DeleteFunc(o.Recoveries, func(r joiner.Recovery) bool { return why == joiner.TLSFailed || r.Restored != 0 })
		noReadPermission.observation(o) // the peer ports still list the members, but the marker cannot be read
	}
}

// troubledHosts returns the sorted peer URLs of the hosts that have a trouble.
func (c *Cluster) troubledHosts() []string { return slices.Sorted(maps.Keys(c.troubles)) }
