package etcdapi

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// isDone reports whether the pending answers can no longer affect the result.
func (l *lookState) isDone() bool {
	for id := range l.acceptedLists {
		if _, known := l.evidenceOn(id); !known {
			return false
		}
	}
	for c := range l.pending {
		if l.api.thorough || l.mustWaitFor(c) {
			return false
		}
	}
	return true
}

// mustWaitFor reports whether a Look that is not thorough still needs the answer of an endpoint.
func (l *lookState) mustWaitFor(c endpoint) bool {
	return !l.isRedundant(c) && !l.hasGivenUpOn(c) && !l.waitedEnough(c)
}

// hasGivenUpOn reports whether this Look need not wait for an endpoint, because an earlier Look has already
// waited for it. That applies to an endpoint that timed out, and to a slow endpoint that is known only from
// a discovery registration. The Look still waits if it has no accepted member list, or if a single host
// could have forged one.
func (l *lookState) hasGivenUpOn(c endpoint) bool {
	for _, b := range l.acceptedLists {
		if !b.Certain() {
			return false
		}
	}
	switch {
	case len(l.acceptedLists) == 0:
		return false
	case l.api.timeoutOf(c) != nil:
		return true
	}
	return l.api.wasSlow(c) && l.isOnlyRegistered(c)
}

// isOnlyRegistered reports whether an endpoint is known only from a discovery registration: the operator did
// not give it, and neither an accepted member list nor this host's data contains it.
func (l *lookState) isOnlyRegistered(c endpoint) bool {
	leads := func(m joiner.Member) bool { return l.leadsTo(c, m) }
	for _, b := range l.acceptedLists {
		if slices.ContainsFunc(b.Members, leads) {
			return false
		}
	}
	return !l.isNamedOrGuessedFromNamed(c) && !slices.ContainsFunc(l.where.Known, leads)
}

// isRedundant reports whether an endpoint is just another address of a member that has already answered, in a
// cluster whose evidence is complete. Such an endpoint is still needed in two cases:
//
//   - The member is not caught up, so its peer port may belong to another member.
//   - The member has not confirmed the list, so it may still contradict it.
func (l *lookState) isRedundant(c endpoint) bool {
	for id, b := range l.acceptedLists {
		if !l.clusterVersion(b).Known() {
			continue
		}
		for _, m := range b.Members {
			if l.leadsTo(c, m) && l.hasReturnedList(b, m, c) {
				e, _ := l.evidenceOn(id)
				identified := e.caughtUp(m.ID) || l.identifiesAs(id, m)
				if e.err == nil && identified {
					return true
				}
				return l.quorumConfirmed(id, m)
			}
		}
	}
	return false
}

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
