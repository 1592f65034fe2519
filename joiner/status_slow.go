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
	running := count(voters, func(m Member) bool { return isSlow(m) || m.Health.Reached != "" })
	return running >= quorum(len(voters)) && slices.ContainsFunc(voters, isSlow)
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
	text := "the cluster has not answered in time, and may only be slow: etcd accepts connections at "
	return *wait(why.Reason, text+strings.Join(urls[:min(len(urls), maxShown)], ", "), slowHint)
}
