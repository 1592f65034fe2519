package etcdapi

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host whose data is of a listed member resumes. Beside a quorum that serves, that founds
// no second cluster, whatever a silent address would say. So the probe hardly waits for it.
// Without such a quorum it waits for the whole ProbeTimeout: the data may be old, and the
// cluster may live where the network is slow.

// resumePatience is how long the probe of a host that resumes waits for silent addresses.
const resumePatience = 200 * time.Millisecond

// resumes reports whether a believed quorum lists the member of this host's data at its
// peer URLs, and strangers alone cannot have forged that.
func (l *probe) resumes() bool {
	b := l.beliefs[l.where.Data]
	m, listed := memberOf(b.Members, l.where.Self)
	return l.where.Resumes && listed && identicalURLs(m.PeerURLs, l.api.own) && slices.ContainsFunc(b.witnesses, l.isNoStranger)
}

// isNoStranger reports whether an answer is verified. Without a CA, this host's data must
// have the address for the member.
func (l *probe) isNoStranger(ans answer) bool {
	if l.api.verified[clientPort] {
		return ans.port == clientPort && l.api.verifies(ans.endpoint)
	}
	m, known := memberOf(l.where.Known, ans.member)
	return known && m.ID != l.where.Self && l.leadsTo(ans.endpoint, m)
}

// waitedEnough reports whether a host that resumes has waited long enough for an endpoint. It
// keeps waiting for an up-to-date member that has not answered, because it needs its version.
func (l *probe) waitedEnough(c endpoint) bool {
	if !l.late || !l.resumes() {
		return false
	}
	e, _ := l.evidenceOn(l.where.Data)
	return !slices.ContainsFunc(l.beliefs[l.where.Data].Members, func(m joiner.Member) bool {
		return m.ID != l.where.Self && l.leadsTo(c, m) && (e.err != nil || e.following(m.ID)) && l.reached(l.where.Data, m) == nil
	})
}
