package etcdapi

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host resumes if its data belongs to a member that the cluster still lists. If a quorum is serving,
// starting that member again cannot create a second cluster, whatever the addresses that have not answered
// might say. So the Look waits for them only briefly. Without such a quorum it waits for the whole
// ProbeTimeout, because the data may be outdated, and the real cluster may be behind a slow network.

// resumeTimeout is how long the Look of a resuming host waits for addresses that do not answer.
const resumeTimeout = 200 * time.Millisecond

// canResume reports whether an accepted member list has this host's member at its current peer URLs, and at
// least one credible server confirms that list.
func (l *lookState) canResume() bool {
	b := l.acceptedLists[l.where.Data]
	m, listed := memberOf(b.Members, l.where.Self)
	return l.where.Resumes && listed && identicalURLs(m.PeerURLs, l.api.ownPeerURLs) && slices.ContainsFunc(b.witnesses, l.isCredible)
}

// isCredible reports whether an answer came over verified TLS. If this host has no CA, the answer must
// instead come from an address that the data directory lists for that member.
func (l *lookState) isCredible(ans answer) bool {
	if l.api.hasCA[clientPort] {
		return ans.port == clientPort && l.api.verifies(ans.endpoint)
	}
	m, known := memberOf(l.where.Known, ans.member)
	return known && m.ID != l.where.Self && l.leadsTo(ans.endpoint, m)
}

// waitedEnough reports whether a resuming host has waited long enough for an endpoint. It keeps waiting for
// a member that is caught up but has not answered yet, because the host needs to know that member's etcd
// version.
func (l *lookState) waitedEnough(c endpoint) bool {
	if !l.resumeTimeoutExpired || !l.canResume() {
		return false
	}
	e, _ := l.evidenceOn(l.where.Data)
	return !slices.ContainsFunc(l.acceptedLists[l.where.Data].Members, func(m joiner.Member) bool {
		mayBeCaughtUp := e.err != nil || e.caughtUp(m.ID)
		return m.ID != l.where.Self && l.leadsTo(c, m) && mayBeCaughtUp && l.answerFrom(l.where.Data, m) == nil
	})
}
