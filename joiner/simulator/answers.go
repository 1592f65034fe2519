package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file builds the observation of a cluster that has a Liar. It collects the answers of all ports, and lets
// joiner.Believe choose among their member lists. The facts other than the member list come from the servers that
// etcdapi would ask (etcdapi/poll_findings.go).

// answer is the answer of one port to a host.
type answer struct {
	joiner.Testimony
	peer          bool           // of a peer port, which does not identify its member
	claimsQuorum  bool           // claims to have a quorum
	version       joiner.Version // of the server and the cluster
	addsWhileDown bool           // see joiner.Member.AddsWhileDown
	release       string         // the server version as text
	deniesAccess  bool           // access denied
	isFromLiar    bool           // the answer of the liar
}

// hostView is everything that a host observes.
type hostView struct {
	*Cluster
	h       *Host
	answers []answer
}

// observeAll is like Observe, but also handles a liar. Without a liar, both return the same.
func (c *Cluster) observeAll(h *Host) joiner.Observation {
	o, s := c.observation(h), c.collectAnswers(h)
	var beliefs []joiner.Belief
	beliefs, o.Disputes = s.believe()
	for _, b := range beliefs {
		o.Clusters = append(o.Clusters, s.cluster(b))
	}
	o.Views, o.Failures, o.Recoveries = s.views(beliefs), s.failures(beliefs), s.recoveries()
	return o
}

func (c *Cluster) collectAnswers(h *Host) hostView {
	return hostView{c, h, slices.Concat(c.answers(h), c.Liar.answers(c, h))}
}

func (s hostView) believe() ([]joiner.Belief, []joiner.Dispute) {
	return joiner.Believe(s.testimonies(), s.disk(s.h).Members, s.h.Discovery)
}

// answers returns the answers of the members on their client and peer ports.
func (c *Cluster) answers(h *Host) (list []answer) {
	said := c.list()
	list = make([]answer, 0, 2*len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		if !h.reaches(m) {
			continue
		}
		a := answer{claimsQuorum: c.answersWithQuorum(h, m), version: c.Version.minor(), addsWhileDown: c.Version.addsWhileDown(), release: c.Version.String()}
		a.Testimony = joiner.Testimony{
			URL: m.ClientURLs[0], Cluster: c.ID, Member: m.ID, Leader: c.Leader, Term: c.Term,
			Members: said, Named: h.isConfigured(m.ClientURLs[0]),
		}
		list = append(list, a)
		a.URL, a.peer, a.claimsQuorum = m.PeerURLs[0], true, false
		list = append(list, a)
	}
	return list
}

// testimonies returns the member lists. A learner returns one only on its peer port.
func (s hostView) testimonies() []joiner.Testimony {
	said := make([]joiner.Testimony, 0, len(s.answers))
	for _, a := range s.answers {
		learnerClientPort := !a.peer && !a.isFromLiar && s.Member(a.Member).Learner
		switch {
		case a.deniesAccess || learnerClientPort:
			continue
		case a.peer:
			a.Peer, a.Member, a.Leader, a.Term = true, 0, 0, 0
		}
		a.Alone = !a.claimsQuorum
		said = append(said, a.Testimony)
	}
	return said
}

// views returns the member lists that do not come from a witness of a trusted list.
func (s hostView) views(beliefs []joiner.Belief) (list []joiner.View) {
	for _, a := range s.answers {
		learner := s.Member(a.Member) != nil && s.Member(a.Member).Learner
		unneededLearner := learner && len(beliefs) > 0
		redundant := a.peer || unneededLearner
		switch {
		case a.deniesAccess:
		case redundant && !a.isFromLiar:
		case slices.ContainsFunc(beliefs, func(b joiner.Belief) bool { return b.Cluster == a.Cluster && !a.peer && isWitness(b.Word, a) }):
		default:
			list = append(list, joiner.View{From: a.URL, ClusterID: a.Cluster, Named: s.isNamed(a.Cluster), Members: s.withHealth(a.Cluster, a.Members), Claims: a.claimsQuorum})
		}
	}
	return list
}

// failures returns the servers that deny access.
func (s hostView) failures(beliefs []joiner.Belief) (list []joiner.Failure) {
	for _, a := range s.answers {
		if !a.deniesAccess {
			continue
		}
		f := joiner.Failure{URL: a.URL, Error: "auth required", Denied: joiner.AuthRequired, Named: a.Named}
		for _, b := range beliefs {
			if slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return isAt(m, a.URL) }) {
				f.Of = append(f.Of, b.Cluster)
			}
		}
		if slices.ContainsFunc(s.disk(s.h).Members, func(m joiner.Member) bool { return isAt(m, a.URL) }) {
			f.Of = append(f.Of, s.h.Disk.ClusterID)
		}
		f.Named = f.Named || slices.ContainsFunc(f.Of, s.isNamed)
		list = append(list, f)
	}
	return list
}

func isAt(m joiner.Member, url string) bool {
	return slices.Contains(m.ClientURLs, url) || slices.Contains(m.PeerURLs, url)
}

// isNamed reports whether an address that the operator has configured leads to this cluster.
func (s hostView) isNamed(cluster joiner.ID) bool {
	return slices.ContainsFunc(s.answers, func(a answer) bool { return a.Named && !a.deniesAccess && a.Cluster == cluster })
}

func (s hostView) countNamedOf(cluster joiner.ID) (n int) {
	for _, u := range s.h.Named {
		if slices.ContainsFunc(s.answers, func(a answer) bool { return !a.deniesAccess && a.Cluster == cluster && a.URL == u }) {
			n++
		}
	}
	return n
}
