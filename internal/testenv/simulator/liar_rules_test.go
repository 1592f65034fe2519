package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// ruling has the decisions of a host with and without a liar.
type ruling struct {
	who   observerHost
	w     *world
	liar  *Liar
	o     joiner.Observation
	plan  joiner.Plan
	truth joiner.Plan
}

func samePlan(a, b joiner.Plan) bool { return a.Step == b.Step && a.Reason == b.Reason }

func (r ruling) host() *Host { return r.w.actors[0].Host }

// broken returns the rule that the plan breaks, or "".
func (r ruling) broken(n *counts) string {
	switch step := r.plan.Step; {
	case step == joiner.StepArchive && r.w.c.Member(r.o.Disk.MemberID) != nil:
		return "the data of a member is archived"
	case step == joiner.StepArchive:
		n.Archived++
	case r.truth.Step == joiner.StepArchive:
		n.Kept++
	case !r.restsOnMembers() && !r.lured():
		return "it rests on a list that is not the real one"
	case !r.restsOnMembers():
		n.Lured++
	case r.refusesData() && !r.mayStop():
		return "a host with data is refused for good"
	case r.refusesData():
		n.Stopped++
	}

	if r.membersAnswer() && !r.showsAlive() && !samePlan(r.plan, r.truth) && !r.mayDiffer() {
		return "it decides otherwise, and the members answer"
	}

	return ""
}

// lured reports whether only the liar answers a host that has no data or whose etcd is
// running.
func (r ruling) lured() bool {
	return !r.w.c.heard(r.host()) && (r.o.Disk.State != joiner.DiskData || r.o.Disk.Running)
}

// heard reports whether any voter answers a host.
func (c *Cluster) heard(h *Host) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return !m.Learner && h.reaches(&m) })
}

// restsOnMembers reports whether a membership change, or a join, is based on the list
// of the real members.
func (r ruling) restsOnMembers() bool {
	switch r.plan.Step {
	case joiner.StepRemove, joiner.StepAdd, joiner.StepPromote, joiner.StepUpdate, joiner.StepMoveLeader:
		i := slices.IndexFunc(r.o.Clusters, func(c joiner.Cluster) bool { return c.ID == r.plan.Cluster })
		return i >= 0 && r.w.c.same(r.o.Clusters[i])
	case joiner.StepEmit:
		list := r.plan.Config.InitialCluster
		return list == nil || r.w.c.equalsMemberList(list)
	}
	return true
}

// same reports whether a list equals the real one, ignoring names.
func (c *Cluster) same(accepted joiner.Cluster) bool {
	return c.ID == accepted.ID && slices.EqualFunc(c.list(), accepted.Members, func(a, b joiner.Member) bool {
		return a.ID == b.ID && a.Learner == b.Learner && a.Started() == b.Started() && sameURLs(a.PeerURLs, b.PeerURLs)
	})
}

// refusesData reports whether a host with data is refused permanently, only because of the liar.
func (r ruling) refusesData() bool {
	return r.o.Disk.State == joiner.DiskData && r.plan.Exit == joiner.ExitNeedsHuman && !samePlan(r.plan, r.truth)
}

// mayStop reports whether such a refusal is allowed. It is in these cases:
//
//   - The etcd of the host keeps running.
//   - The data was really removed, as the liar says.
//   - The liar answers at the address of a member in the data, so that member counts as alive.
//   - The liar answers there with an etcd version that this host's etcd would crash.
//   - The liar shows a recovery marker at an address that is not just a later registration in the token, and
//     no quorum lists the host.
func (r ruling) mayStop() bool {
	switch r.plan.Reason {
	case joiner.DataStale:
		return r.w.c.Member(r.o.Disk.MemberID) == nil
	case joiner.DataElsewhere:
		return r.showsAlive()
	case joiner.VersionSkew:
		return r.knowsLiar()
	case joiner.RecoveredWithoutUs:
		listed := observer{r.w.c, r.host()}.witnesses() != nil && r.w.c.Member(r.o.Disk.MemberID) != nil
		return !listed && (r.knowsLiar() || r.source(clientURL(URL(r.liar.Host)), r.liar.As) > 0)
	}
	return r.o.Disk.Running
}

// knowsLiar reports whether the data of the host has a member at the liar's address.
func (r ruling) knowsLiar() bool {
	return slices.ContainsFunc(r.o.Disk.Members, func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, URL(r.liar.Host)) })
}

// membersAnswer reports whether a quorum of the members answers, including the leader.
func (r ruling) membersAnswer() bool {
	return observer{r.w.c, r.host()}.witnesses() != nil && r.host().reaches(r.w.c.Member(r.w.c.Leader))
}

// showsAlive reports whether the liar can make a member appear alive. It can at the
// address of a listed member, or at one that the operator gave.
func (r ruling) showsAlive() bool {
	c := r.w.c
	return c.At([]string{URL(r.liar.Host)}) != nil || c.Member(r.liar.As) != nil && r.namesLiar()
}

func (r ruling) namesLiar() bool { return r.host().isConfigured(clientURL(URL(r.liar.Host))) }

// mayDiffer reports whether the plan changes nothing and has a valid reason. Either two
// clusters answer at addresses that the operator gave, or nothing shows that the
// members are real and the liar is not.
func (r ruling) mayDiffer() bool {
	ambiguous := r.liar.Foreign && r.namesLiar()
	leftBehind := r.plan.Reason == joiner.RecoveredWithoutUs && r.mayStop()
	return !r.plan.Step.Changes() && (ambiguous || leftBehind || !r.stronger())
}

// stronger reports whether the members have better evidence than the liar
// (docs/internals/strategies.md).
func (r ruling) stronger() bool {
	word := observer{r.w.c, r.host()}.witnesses()
	members, several := 0, len(word) > 1
	for _, w := range word {
		members = max(members, r.source(w.URL, w.Member))
	}

	its := r.source(clientURL(URL(r.liar.Host)), r.liar.As)
	switch {
	case several:
		return members >= its
	case members == 1: // the address of one initial member against another single address
		return false
	}

	return members > its
}

// source ranks the origin of an address: 3 for the data, 2 for the operator, 1 for the initial members, 0 for others.
func (r ruling) source(url string, id joiner.ID) int {
	isInitialMember := func(e joiner.Entry) bool {
		p, err := e.Peer()
		return err == nil && clientURL(p.URLs[0]) == url
	}

	switch h := r.host(); {
	case slices.ContainsFunc(r.o.Disk.Members, func(m joiner.Member) bool { return m.ID == id && slices.Contains(m.ClientURLs, url) }):
		return 3
	case h.isConfigured(url):
		return 2
	case slices.ContainsFunc(h.Discovery.Entries, isInitialMember):
		return 1
	}

	return 0
}
