package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// MayBeMember reports whether this host has, or may have, the data of a member that its cluster still lists.
func MayBeMember(p Policy, o Observation) bool {
	d := o.Disk
	if d.State == DiskFresh {
		return d.Unmounted != nil || d.Moved != nil || d.Unread != ""
	}

	s, _ := StatusOf(p, o)
	return !d.Removed && s.Data != OwnRemoved && s.Data != OwnCopy
}

// RefusedFreshStart returns the plan that keeps the operator from letting this host's etcd bootstrap with its own
// settings. o must have the Sightings at the addresses of all former members.
//
// The other hosts may have started afresh already, and the new cluster then has the same ID as the former one. But only
// the new one lists this host as an initial member that has never run.
func RefusedFreshStart(p Policy, o Observation) (Plan, bool) {
	if o.Disk.State != DiskFresh {
		return *refuse(DataStale, fmt.Sprintf("a fresh start needs an empty data directory, but %q has data", p.DataDir),
			advice.Of("move the data away: %s", p.moveAway("old"))), true
	}

	awaitsThisHost := func(s Sighting) bool {
		isAwaited := func(m Member) bool { return m.Name != "" && !m.Started() && sameURLs(m.PeerURLs, p.PeerURLs) }
		return slices.ContainsFunc(s.Members, isAwaited) && o.wouldBootstrap(s.Members)
	}
	mayBeFormer := func(s Sighting) bool {
		// Until the new cluster has a quorum, its members answer only at their peer ports.
		isNewMember := func(other Sighting) bool { return awaitsThisHost(other) && hostOf(other.URL) == hostOf(s.URL) }
		isExplained := len(s.Members) == 0 && slices.ContainsFunc(o.Sightings, isNewMember)
		isUnrelated := p.isUnrelated(s.Cluster) || overlap(p.Unrelated, []string{s.URL})
		return !s.Unreached && !awaitsThisHost(s) && !isExplained && !isUnrelated
	}

	s, found := find(o.Sightings, mayBeFormer)
	if !found {
		return Plan{}, false
	}

	return *refuse(InitialMemberLostDisk, fmt.Sprintf("a former member may still run at %s, so a fresh start could give two clusters", s.URL),
		advice.Of("to join that cluster, start etcd%s", p.systemctlHint("start"))), true
}

// wouldBootstrap reports whether etcd's own settings give a cluster of these members, or do not list any. With another
// list, this host would bootstrap a cluster beside the one that awaits it.
func (o Observation) wouldBootstrap(members []Member) bool {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return len(o.OwnInitialPeers) == 0 || sameURLs(urls, o.OwnInitialPeers)
}
