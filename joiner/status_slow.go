package joiner

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Refused, silent and slow are three different answers. A busy cluster may accept writes although it misses the timeout
// of every probe, and a recovery would lose those writes.

func (f Failure) isSlow() bool { return f.Hangs || f.Unconfirmed }

// mayBeSlow returns Status.Slow for a cluster of which no quorum has answered. If its members are unknown, one slow
// server at a configured address is enough.
func (o Observation) mayBeSlow(members []Member) bool {
	slow := filter.Keep(o.Failures, Failure.isSlow)
	isUnformed := len(o.Views) > 0 && !o.seesStartedMember() // until it has formed, no client port answers
	switch {
	case len(o.Clusters) > 0 || isUnformed:
		return false
	case len(members) == 0:
		return slices.ContainsFunc(slow, func(f Failure) bool { return f.Named })
	}

	isSlow := func(m Member) bool {
		urls := slices.Concat(m.PeerURLs, m.ClientURLs)
		return slices.ContainsFunc(slow, func(f Failure) bool { return slices.Contains(urls, f.URL) || slices.Contains(urls, f.For) })
	}
	voters := filter.Drop(members, func(m Member) bool { return m.Learner })
	if o.runsSoleVoter(voters) {
		return true
	}
	running := count(voters, func(m Member) bool { return isSlow(m) || m.Health.Reached != "" })
	return running >= quorum(len(voters)) && slices.ContainsFunc(voters, isSlow)
}

// runsSoleVoter reports whether the only voter runs on this host, and nothing has turned this host's requests away.
// Such a member is a quorum by itself. So it is slow, no matter which error the requests have ended with: under load,
// they also fail while they connect, or when their connection is closed.
func (o Observation) runsSoleVoter(voters []Member) bool {
	if len(voters) != 1 || voters[0].ID != o.Disk.MemberID || !o.Disk.Running {
		return false
	}

	urls := slices.Concat(voters[0].PeerURLs, voters[0].ClientURLs)
	isRejected := func(f Failure) bool {
		r := f.Request
		return slices.Contains(urls, f.URL) && (f.Denied != "" || r.TLS || r.Refused || r.Unresolved)
	}
	showsLife := voters[0].Health.Reached != "" || slices.ContainsFunc(o.Failures, Failure.isSlow)
	return showsLife && !slices.ContainsFunc(o.Failures, isRejected)
}

// slowHint says what to do if Status.Slow is set.
var slowHint = advice.Of("try again, and check on the members' hosts whether etcd is overloaded, paused, " +
	"or cut off from its peers: `elastic-etcd doctor`")

// explainSlowness replaces the message that there is no quorum. The reason and the exit status stay.
func (o Observation) explainSlowness(why Plan) Plan {
	if why.Reason != ClusterNoQuorum && why.Reason != ClusterUnreachable {
		return why
	}

	urls := mapped(filter.Keep(o.Failures, Failure.isSlow), func(f Failure) string { return f.URL })
	const maxShown = 3
	text := "the cluster has not answered in time, and may only be slow"
	if len(urls) > 0 {
		text += ": etcd accepts connections at " + strings.Join(urls[:min(len(urls), maxShown)], ", ")
	}
	return *wait(why.Reason, text, slowHint)
}
