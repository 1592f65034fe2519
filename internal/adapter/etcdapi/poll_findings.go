package etcdapi

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// findings has the answers of one poll, and what follows from them. Package joiner decides which member lists are
// accepted (joiner.AcceptLists).
type findings struct {
	where   Where
	targets *targets

	answers       []answer
	lateAnswers   []answer // late answers since the last poll; they only prove that a member is alive
	unconfirmed   []answer // answers of guessed endpoints that no other answer confirms yet
	acceptedLists map[joiner.ID]acceptedList
	disputes      []joiner.Dispute
	evidence      map[string]evidence // by AcceptedList.Key
}

// acceptedList is an accepted member list, with the answers that support it.
type acceptedList struct {
	joiner.AcceptedList
	witnesses     []answer  // the answers that support the list
	leaderAnswers []answer  // the leader's answers from its own hosts; empty if it does not answer there
	observedAt    time.Time // the timestamp of the evidence, by the wall clock
}

// reporters returns the answers to use for facts that one member reports about the whole cluster. Normally
// it returns only the leader's answer. If the leader has not answered, it returns all witnesses, and the
// caller must check that they agree.
func (l acceptedList) reporters() []answer {
	if len(l.leaderAnswers) > 0 {
		return l.leaderAnswers[:1]
	}
	return l.witnesses
}

// memberLists returns all member lists that were received, whether or not a quorum confirmed them.
func (f *findings) memberLists() []joiner.MemberList {
	var lists []joiner.MemberList
	for _, ans := range f.answers {
		if len(ans.list) > 0 {
			w := f.targets.witness(ans)
			lists = append(lists, joiner.MemberList{
				URL:      w.URL,
				Member:   w.Member,
				Verified: w.Verified,
				Named:    w.Named,
				For:      w.For,
				IP:       w.IP,
				Cluster:  ans.cluster,
				Leader:   ans.leader,
				Term:     ans.term,
				Members:  ans.list,
				Bars:     ans.leftBehindMembers(),
				Alone:    !ans.quorumConfirmed,
				Peer:     ans.port == peerPort,
			})
		}
	}

	return lists
}

func (f *findings) withAnswers(b joiner.AcceptedList) acceptedList {
	found := acceptedList{AcceptedList: b}
	leader, _ := memberOf(b.Members, b.Leader)
	for _, ans := range f.answers {
		isWitness := slices.ContainsFunc(b.Witnesses, func(w joiner.Witness) bool { return w.URL == ans.url })
		if !ans.quorumConfirmed || ans.cluster != b.Cluster || !isWitness {
			continue
		}
		found.witnesses = append(found.witnesses, ans)
		if ans.member == b.Leader && f.targets.isAt(ans.endpoint, leader) {
			found.leaderAnswers = append(found.leaderAnswers, ans)
		}
	}

	return found
}

func (f *findings) supportsAcceptedList(ans answer) bool {
	return slices.ContainsFunc(f.acceptedLists[ans.cluster].witnesses, func(w answer) bool { return w.endpoint == ans.endpoint })
}

// hasReturnedList reports whether the member itself has returned the accepted list, from the same host as endpoint
// c. The addresses in the lists are compared too, because a forged list may have the real members with
// other client URLs.
func (f *findings) hasReturnedList(b acceptedList, m joiner.Member, c endpoint) bool {
	sameState := func(x, y joiner.Member) bool { return x.Learner == y.Learner && x.Started() == y.Started() }
	return slices.ContainsFunc(f.answers, func(ans answer) bool {
		sameList := sameMembers(ans.list, b.Members) && slices.EqualFunc(ans.list, b.Members, sameState)
		return sameList && ans.endpoint.sameHost([]endpoint{c}) && f.targets.isFrom(ans, b.Cluster, m)
	})
}

// evidenceOn returns the evidence on a cluster, if it is complete.
func (f *findings) evidenceOn(cluster joiner.ID) (evidence, bool) {
	b, accepted := f.acceptedLists[cluster]
	e, known := f.evidence[b.Key()]
	return e, accepted && known
}

// mayUse reports whether an answer may be used. The answer of a guessed client port is used only if it
// lists a member at the peer port from which it was guessed, or if its cluster is known from this host's
// data or from another answer. For a guessed peer port, see isSameEtcd.
func (f *findings) mayUse(ans answer) bool {
	if client, guessed := f.targets.peerGuessOrigin(ans.endpoint); guessed && ans.isComplete() && !ans.isSameEtcd(client) {
		return false
	}
	listsOrigin := slices.ContainsFunc(f.targets.guesses[ans.endpoint], ans.lists)
	isKnownCluster := ans.cluster == f.where.Data || slices.ContainsFunc(f.answers, func(o answer) bool { return o.cluster == ans.cluster })
	return !ans.isComplete() || !f.targets.isOnlyGuessed(ans.endpoint) || listsOrigin || isKnownCluster
}

// quorumConfirmed reports whether the member has given an answer that a quorum confirmed.
func (f *findings) quorumConfirmed(cluster joiner.ID, m joiner.Member) bool {
	e, _ := f.evidenceOn(cluster)
	return e.quorumConfirmed[m.ID] ||
		slices.ContainsFunc(f.answers, func(ans answer) bool { return ans.quorumConfirmed && f.targets.isFrom(ans, cluster, m) })
}

// answerFrom returns an answer of the member, or nil. That may be a late answer to an earlier poll. If this
// host's member also answers on another host, the answer from the other host takes precedence, because the
// etcd on this host may be running on a copy of its data, with the same member ID.
func (f *findings) answerFrom(cluster joiner.ID, m joiner.Member) (first *answer) {
	for _, ans := range slices.Concat(f.answers, f.lateAnswers) {
		switch {
		case !f.targets.isFrom(ans, cluster, m):
		case m.ID == f.where.Self && f.targets.isElsewhere(ans.endpoint, m):
			return &ans
		case first == nil:
			first = &ans
		}
	}
	return first
}

// hasHeardFromHostOf reports whether a client port of a member has answered, or is reachable but closed.
func (f *findings) hasHeardFromHostOf(m joiner.Member) bool {
	return slices.ContainsFunc(f.answers, func(ans answer) bool {
		// After a restart of the server, gRPC repeats the last refusal until its backoff ends, and only as text.
		hasDisconnected := status.Code(ans.err) == codes.Unavailable && f.targets.resolved.hasConnected(ans.endpoint)
		hasResponded := ans.member == m.ID || errors.Is(ans.err, syscall.ECONNREFUSED) || hasDisconnected
		return ans.port == clientPort && hasResponded && f.targets.leadsTo(ans.endpoint, m)
	})
}

// clusterVersion returns the cluster version that the leader reports. A client port that speaks only gRPC
// does not report it. In that case it returns the version that the other members report, if they all agree.
func (f *findings) clusterVersion(b acceptedList) joiner.Version {
	var versions []joiner.Version
	for _, m := range b.Members {
		for _, ans := range f.answers {
			switch {
			case !ans.clusterVersion.Known() || !f.targets.isFrom(ans, b.Cluster, m):
			case m.ID == b.Leader && f.targets.isAt(ans.endpoint, m):
				return ans.clusterVersion
			default:
				versions = append(versions, ans.clusterVersion)
			}
		}
	}

	if len(versions) == 0 || slices.ContainsFunc(versions, func(v joiner.Version) bool { return v != versions[0] }) {
		return joiner.Version{}
	}

	return versions[0]
}

// sourcesOutdated reports whether the discovery sources lead to no cluster, although this host's cluster answers at
// an address that is known only from the data directory. The parameter byData has the answers from such addresses.
// The hosts in the sources have then been replaced, so Look polls again with the addresses in the data directory.
//
// If the cluster no longer lists this host's member, the result is true only with Where.RecordsMembers. Without
// that, the host would archive its data, lose those addresses with it, and then find no cluster.
func (f *findings) sourcesOutdated(byData []answer) bool {
	w := f.where
	leadsBack := func(ans answer) bool {
		isOwnCluster := ans.isComplete() && ans.cluster == w.Data
		return w.listsOwnMember(ans) || (isOwnCluster && w.RecordsMembers)
	}
	hasNoCluster := len(f.acceptedLists) == 0 && !w.outdated
	return hasNoCluster && !w.Restores && slices.ContainsFunc(byData, leadsBack)
}

// endpointsOf returns the addresses of the listed members, and those where they answered.
func (f *findings) endpointsOf(b acceptedList) []endpoint {
	var list []endpoint
	for _, m := range b.Members {
		list = append(list, endpointsOf(m)...)
		for _, ans := range f.answers {
			if f.targets.isFrom(ans, b.Cluster, m) {
				list = append(list, ans.endpoint)
			}
		}
	}
	return sortedFirstN(list, maxRemembered)
}
