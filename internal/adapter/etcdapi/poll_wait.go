package etcdapi

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// waitRules decides for which pending answers a poll has to wait.
type waitRules struct {
	where                Where
	addrs                *addressRules
	cache                *cache
	targets              *targets
	findings             *findings
	resumeTimeoutExpired bool
}

func (w *waitRules) mustWaitFor(c endpoint) bool {
	switch {
	case w.isFormerHost(c):
		return false
	case w.where.SlowTimeout > 0:
		isSilent := w.cache.timeoutOf(c) != nil && !w.targets.resolved.hasConnected(c)
		return !isSilent && !w.hasGivenUpOn(c)
	case w.targets.thorough:
		return true
	}
	return !w.isRedundant(c) && !w.hasGivenUpOn(c) && !w.waitedEnough(c)
}

// isFormerHost reports whether an endpoint does not answer and is on the host of no member, while this host's
// cluster has a quorum. The address of a replaced host stays in the lists of the others, and would delay each of
// the many polls of a rolling operation.
//
// A poll does not end before the members have committed an entry, so a live server has had the time to accept the
// connection.
func (w *waitRules) isFormerHost(c endpoint) bool {
	own, hasQuorum := w.findings.acceptedLists[w.where.Data]
	isMember := w.where.Running || w.canResume()
	if !hasQuorum || !isMember {
		return false
	}

	isOnItsHost := func(m joiner.Member) bool { return c.sameHost(endpointsOf(m)) }
	if slices.ContainsFunc(slices.Concat(own.Members, w.where.Known), isOnItsHost) {
		return false
	}

	hasTimedOut := w.cache.timeoutOf(c) != nil && w.hasGivenUpOn(c)
	return hasTimedOut || (w.where.OnlyMembers && w.hasAllVoters(own) && !w.targets.resolved.hasConnected(c))
}

// hasAllVoters reports whether no single host could have forged a list (joiner.AcceptedList.Certain), and every voter in
// it has answered or refused the connection, except this host's if that is stopped. Otherwise an unknown address
// may be the only way to one of them.
func (w *waitRules) hasAllVoters(b acceptedList) bool {
	isMissing := func(m joiner.Member) bool {
		isStoppedHere := m.ID == w.where.Self && !w.where.Running
		return !m.Learner && !isStoppedHere && !w.findings.hasHeardFromHostOf(m)
	}
	return b.Certain() && !slices.ContainsFunc(b.Members, isMissing)
}

// hasGivenUpOn reports whether this poll need not wait for an endpoint, because an earlier poll has already
// waited for it. That applies to an endpoint that timed out, and to a slow endpoint that is known only from
// a discovery registration. The poll still waits if it has no accepted member list, or if a single host
// could have forged one.
func (w *waitRules) hasGivenUpOn(c endpoint) bool {
	for _, b := range w.findings.acceptedLists {
		if !b.Certain() {
			return false
		}
	}
	switch {
	case len(w.findings.acceptedLists) == 0:
		return false
	case w.cache.timeoutOf(c) != nil:
		return true
	}
	return w.cache.wasSlow(c) && w.isOnlyRegistered(c)
}

// isOnlyRegistered reports whether an endpoint is known only from a discovery registration: the operator did
// not give it, and neither an accepted member list nor this host's data contains it.
func (w *waitRules) isOnlyRegistered(c endpoint) bool {
	leads := func(m joiner.Member) bool { return w.targets.leadsTo(c, m) }
	for _, b := range w.findings.acceptedLists {
		if slices.ContainsFunc(b.Members, leads) {
			return false
		}
	}
	return !w.targets.isNamedOrGuessedFromNamed(c) && !slices.ContainsFunc(w.where.Known, leads)
}

// isRedundant reports whether an endpoint is just another address of a member that has already answered, in a
// cluster whose evidence is complete. Such an endpoint is still needed in two cases:
//
//   - The member is not caught up, so its peer port may belong to another member.
//   - The member has not confirmed the list, so it may still contradict it.
func (w *waitRules) isRedundant(c endpoint) bool {
	for id, b := range w.findings.acceptedLists {
		if !w.findings.clusterVersion(b).Known() {
			continue
		}
		for _, m := range b.Members {
			if w.targets.leadsTo(c, m) && w.findings.hasReturnedList(b, m, c) {
				e, _ := w.findings.evidenceOn(id)
				identified := e.caughtUp(m.ID) || w.findings.identifiesAs(id, m)
				if e.err == nil && identified {
					return true
				}
				return w.findings.quorumConfirmed(id, m)
			}
		}
	}

	return false
}

// A host resumes if its data belongs to a member that the cluster still lists. If a quorum is serving,
// starting that member again cannot create a second cluster, whatever the addresses that have not answered
// might say. So the poll waits for them only briefly. Without such a quorum it waits for the whole
// ProbeTimeout, because the data may be outdated, and the real cluster may be behind a slow network.

// resumeTimeout is how long the poll of a resuming host waits for addresses that do not answer.
const resumeTimeout = 200 * time.Millisecond

// canResume reports whether an accepted member list has this host's member at its current peer URLs, and at
// least one credible server confirms that list.
func (w *waitRules) canResume() bool {
	b := w.findings.acceptedLists[w.where.Data]
	m, listed := memberOf(b.Members, w.where.Self)
	return w.where.Resumes && listed && identicalURLs(m.PeerURLs, w.addrs.ownPeerURLs) && slices.ContainsFunc(b.witnesses, w.isCredible)
}

// isCredible reports whether an answer came over verified TLS. If this host has no CA, the answer must
// instead come from an address that the data directory lists for that member.
func (w *waitRules) isCredible(ans answer) bool {
	if w.addrs.hasCA[clientPort] {
		return ans.port == clientPort && w.addrs.verifies(ans.endpoint)
	}
	m, known := memberOf(w.where.Known, ans.member)
	return known && m.ID != w.where.Self && w.targets.leadsTo(ans.endpoint, m)
}

// waitedEnough reports whether a resuming host has waited long enough for an endpoint. It keeps waiting for
// a member that is caught up but has not answered yet, because the host needs to know that member's etcd
// version.
func (w *waitRules) waitedEnough(c endpoint) bool {
	if !w.resumeTimeoutExpired || !w.canResume() {
		return false
	}
	e, _ := w.findings.evidenceOn(w.where.Data)
	return !slices.ContainsFunc(w.findings.acceptedLists[w.where.Data].Members, func(m joiner.Member) bool {
		mayBeCaughtUp := e.err != nil || e.caughtUp(m.ID)
		return m.ID != w.where.Self && w.targets.leadsTo(c, m) && mayBeCaughtUp && w.findings.answerFrom(w.where.Data, m) == nil
	})
}
