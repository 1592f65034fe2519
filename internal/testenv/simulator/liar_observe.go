package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file builds the observation of a cluster that has a Liar. It collects the answers of all ports, and lets
// joiner.AcceptLists choose among their member lists. The facts other than the member list come from the servers that
// etcdapi would ask (internal/adapter/etcdapi/poll_findings.go).

// answer is the answer of one port to a host.
type answer struct {
	joiner.MemberList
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
	o := observer{c, h}.observation()
	s := c.collectAnswers(h)
	var accepted []joiner.AcceptedList
	accepted, o.Disputes = s.acceptLists()
	for _, b := range accepted {
		o.Clusters = append(o.Clusters, s.cluster(b))
	}
	o.Views, o.Failures, o.Recoveries = s.views(accepted), s.failures(accepted), s.recoveries()
	return o
}

func (c *Cluster) collectAnswers(h *Host) hostView {
	return hostView{c, h, slices.Concat(observer{c, h}.answers(), c.Liar.answers(c, h))}
}

func (hv hostView) acceptLists() ([]joiner.AcceptedList, []joiner.Dispute) {
	return joiner.AcceptLists(hv.memberLists(), hv.disk(hv.h).Members, hv.h.Discovery)
}

// answers returns the answers of the members on their client and peer ports.
func (o observer) answers() (list []answer) {
	said := o.cluster.list()
	list = make([]answer, 0, 2*len(o.cluster.Members))
	for i := range o.cluster.Members {
		m := &o.cluster.Members[i]
		if !o.host.reaches(m) {
			continue
		}
		a := answer{
			claimsQuorum:  o.answersWithQuorum(m),
			version:       o.cluster.Version.minor(),
			addsWhileDown: o.cluster.Version.addsWhileDown(),
			release:       o.cluster.Version.String(),

			URL:     m.ClientURLs[0],
			Cluster: o.cluster.ID,
			Member:  m.ID,
			Leader:  o.cluster.Leader,
			Term:    o.cluster.Term,
			Members: said,
			Named:   o.host.isConfigured(m.ClientURLs[0])}
		list = append(list, a)
		a.URL = m.PeerURLs[0]
		a.peer = true
		a.claimsQuorum = false
		list = append(list, a)
	}

	return list
}

// memberLists returns the member lists. A learner returns one only on its peer port.
func (hv hostView) memberLists() []joiner.MemberList {
	said := make([]joiner.MemberList, 0, len(hv.answers))
	for _, a := range hv.answers {
		learnerClientPort := !a.peer && !a.isFromLiar && hv.Member(a.Member).Learner
		switch {
		case a.deniesAccess || learnerClientPort:
			continue
		case a.peer:
			a.Peer = true
			a.Member = 0
			a.Leader = 0
			a.Term = 0
		}
		a.Alone = !a.claimsQuorum
		said = append(said, a.MemberList)
	}

	return said
}

// views returns the member lists that do not come from a witness of a trusted list.
func (hv hostView) views(accepted []joiner.AcceptedList) (list []joiner.View) {
	for _, a := range hv.answers {
		learner := hv.Member(a.Member) != nil && hv.Member(a.Member).Learner
		unneededLearner := learner && len(accepted) > 0
		redundant := a.peer || unneededLearner
		switch {
		case a.deniesAccess:
		case redundant && !a.isFromLiar:
		case slices.ContainsFunc(accepted, func(b joiner.AcceptedList) bool {
			return b.Cluster == a.Cluster && !a.peer && isWitness(b.Witnesses, a)
		}):
		default:
			list = append(list, joiner.View{
				From:      a.URL,
				ClusterID: a.Cluster,
				Named:     hv.isNamed(a.Cluster),
				Members:   hv.withHealth(a.Cluster, a.Members),
				Claims:    a.claimsQuorum,
			})
		}
	}

	return list
}

// failures returns the servers that deny access.
func (hv hostView) failures(accepted []joiner.AcceptedList) (list []joiner.Failure) {
	for _, a := range hv.answers {
		if !a.deniesAccess {
			continue
		}
		f := joiner.Failure{URL: a.URL, Error: "auth required", Denied: joiner.AuthRequired, Named: a.Named}
		for _, b := range accepted {
			if slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return isAt(m, a.URL) }) {
				f.Of = append(f.Of, b.Cluster)
			}
		}
		if slices.ContainsFunc(hv.disk(hv.h).Members, func(m joiner.Member) bool { return isAt(m, a.URL) }) {
			f.Of = append(f.Of, hv.h.Disk.ClusterID)
		}
		f.Named = f.Named || slices.ContainsFunc(f.Of, hv.isNamed)
		list = append(list, f)
	}

	return list
}

func isAt(m joiner.Member, url string) bool {
	return slices.Contains(m.ClientURLs, url) || slices.Contains(m.PeerURLs, url)
}

// isNamed reports whether an address that the operator has configured leads to this cluster.
func (hv hostView) isNamed(cluster joiner.ID) bool {
	return slices.ContainsFunc(hv.answers, func(a answer) bool { return a.Named && !a.deniesAccess && a.Cluster == cluster })
}

func (hv hostView) countNamedOf(cluster joiner.ID) (n int) {
	for _, u := range hv.h.Named {
		if slices.ContainsFunc(hv.answers, func(a answer) bool { return !a.deniesAccess && a.Cluster == cluster && a.URL == u }) {
			n++
		}
	}
	return n
}

// cluster returns a trusted member list, together with the cluster-wide facts from its reporters.
func (hv hostView) cluster(b joiner.AcceptedList) joiner.Cluster {
	reporters, leads := hv.reporters(b)
	c := joiner.Cluster{
		ID:        b.Cluster,
		Named:     hv.isNamed(b.Cluster),
		NamedAt:   hv.countNamedOf(b.Cluster),
		From:      reporters[0].URL,
		API:       hv.api(),
		Version:   hv.clusterVersion(b),
		Witnesses: b.Witnesses,
		Leader:    b.Leader,
		Term:      b.Term,
	}
	p := hv.progress(b, reporters, leads)
	c.ProgressUnknown = p.unknown
	hv.setKeys(&c, reporters)
	c.Members = hv.withHealth(b.Cluster, b.Members)
	for i := range c.Members {
		if p.unknown == "" {
			p.fillIn(&c.Members[i])
		}
	}

	if !slices.ContainsFunc(reporters, func(a answer) bool { return !a.isFromLiar || !hv.Liar.Alarm }) {
		c.Alarms = []string{"CORRUPT"}
	}

	return c
}

// reporters returns the answers from which to take the facts that one member reports for the whole cluster. That is the
// leader's answer or, if the leader does not answer, those of all witnesses. If several claim to be the leader, the liar
// answers first.
func (hv hostView) reporters(b joiner.AcceptedList) (reporters []answer, leads bool) {
	word := hv.witnesses(b)
	for _, a := range word {
		answersFirst := a.isFromLiar || reporters == nil
		if a.isFromLeader(b) && answersFirst {
			reporters = []answer{a}
		}
	}
	if reporters != nil {
		return reporters, true
	}
	return word, false
}

// isFromLeader reports whether an answer comes from the leader at its address.
func (a answer) isFromLeader(b joiner.AcceptedList) bool {
	return slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return m.ID == b.Leader && m.ID == a.Member && isAt(m, a.URL) })
}

// changeTargets returns the servers to which a change may be sent. The first one that receives it makes the change. It prefers the
// leader, then the other witnesses, and last the member to avoid.
func (hv hostView) changeTargets(b joiner.AcceptedList, avoid joiner.ID) []answer {
	reporters, leads := hv.reporters(b)
	if leads && b.Leader != avoid {
		return reporters
	}
	others := slices.DeleteFunc(hv.witnesses(b), func(a answer) bool { return a.Member == avoid })
	if len(others) > 0 {
		return others
	}
	return reporters
}

// witnesses returns the answers of the witnesses.
func (hv hostView) witnesses(b joiner.AcceptedList) (word []answer) {
	for _, a := range hv.answers {
		if !a.peer && a.claimsQuorum && a.Cluster == b.Cluster && isWitness(b.Witnesses, a) {
			word = append(word, a)
		}
	}
	slices.SortStableFunc(word, func(a, b answer) int { return cmp.Compare(a.URL, b.URL) })
	return word
}

func isWitness(word joiner.Witnesses, a answer) bool {
	return slices.ContainsFunc(word, func(w joiner.Witness) bool { return w.URL == a.URL && w.Member == a.Member })
}

// setKeys adds the membership lock, the join record, and whether the host is allowed to change them and the membership.
// All reporters must agree.
func (hv hostView) setKeys(c *joiner.Cluster, reporters []answer) {
	all := make([]keys, len(reporters))
	for i, a := range reporters {
		all[i] = keys{intent: hv.intent, joinRecord: hv.joinRecord, none: hv.NoLock}
		if a.isFromLiar {
			all[i] = hv.Liar.keys(hv.Cluster, hv.h)
		}
	}

	first := all[0]
	c.Lock = first.intent
	c.PendingJoin = first.joinRecord
	c.NoLock = first.none
	c.Denied = first.denied
	for _, k := range all[1:] {
		if k.intent != first.intent || k.joinRecord != first.joinRecord || k.none != first.none {
			c.Lock = &joiner.Lock{Unclear: "the members disagree"}
			c.PendingJoin = nil
			c.NoLock = ""
		}
		if k.denied == nil {
			c.Denied = nil
		}
	}
}

// progress is the replication progress that the leader reports, or why it is unknown.
type progress struct {
	unknown string
	fillIn  func(*joiner.Member)
}

// progress queries the leader of the trusted list. That leader must know all listed members.
func (hv hostView) progress(b joiner.AcceptedList, reporters []answer, leads bool) progress {
	leader := hv.Member(b.Leader)
	switch {
	case leads && reporters[0].isFromLiar:
		return hv.Liar.progress(hv, b)
	case leader == nil, hv.h.ProgressUnknown == "" && !hv.h.reaches(leader):
		return progress{unknown: "the leader does not answer"}
	case hv.h.ProgressUnknown != "":
		return progress{unknown: hv.h.ProgressUnknown}
	case leader.ID != hv.Leader || hv.Term != b.Term || slices.ContainsFunc(b.Members, func(m joiner.Member) bool { return hv.Member(m.ID) == nil }):
		return progress{unknown: "the leader reports other members"}
	}
	return progress{fillIn: func(m *joiner.Member) { observer{hv.Cluster, hv.h}.addProgress(&m.Health, hv.Member(m.ID)) }}
}

// clusterVersion returns the cluster version that the leader reports. If the leader does not answer, all reported versions must be
// equal.
func (hv hostView) clusterVersion(b joiner.AcceptedList) joiner.Version {
	var versions []joiner.Version
	for _, m := range b.Members {
		for _, a := range hv.answers {
			switch {
			case a.deniesAccess || !hv.isFrom(a, b.Cluster, m):
			case m.ID == b.Leader && isAt(m, a.URL):
				return a.version
			default:
				versions = append(versions, a.version)
			}
		}
	}

	if len(versions) == 0 || slices.ContainsFunc(versions, func(v joiner.Version) bool { return v != versions[0] }) {
		return joiner.Version{}
	}

	return versions[0]
}

// isFrom reports whether an answer counts as coming from the member.
func (hv hostView) isFrom(a answer, cluster joiner.ID, m joiner.Member) bool {
	switch {
	case a.Cluster != cluster:
		return false
	case a.peer:
		return slices.Contains(m.PeerURLs, a.URL)
	case a.Member != m.ID:
		return false
	}
	return a.Named || slices.Contains(m.ClientURLs, a.URL) || slices.ContainsFunc(m.PeerURLs, func(u string) bool { return clientURL(u) == a.URL })
}

// withHealth returns the members of a list, each with the health that this host observes.
func (hv hostView) withHealth(cluster joiner.ID, list []joiner.Member) []joiner.Member {
	list = slices.Clone(list)
	for i := range list {
		hv.setHealth(cluster, &list[i])
	}
	return list
}

func (hv hostView) setHealth(cluster joiner.ID, m *joiner.Member) {
	h := &m.Health
	for _, a := range hv.answers {
		switch {
		case a.deniesAccess && slices.Contains(m.ClientURLs, a.URL):
			h.Unclear = "auth required"
		case a.deniesAccess || !hv.isFrom(a, cluster, *m):
		default:
			if h.Reached == "" {
				h.Reached = a.URL
			}
			h.QuorumConfirmed = h.QuorumConfirmed || a.claimsQuorum || hv.confirmsQuorum(a, m)
			m.Version, m.AddsWhileDown, m.Details.Version = a.version, a.addsWhileDown, a.release
		}
	}

	if h.Reached == "" {
		hv.setUnreachable(m)
	} else {
		h.Unclear = ""
	}
}

// confirmsQuorum reports whether a peer port answers a linearizable read, which proves a quorum.
func (hv hostView) confirmsQuorum(a answer, m *joiner.Member) bool {
	if !a.peer || !m.Started() {
		return false
	}
	if a.isFromLiar {
		return true
	}
	real := hv.Member(m.ID)
	return real != nil && hv.servesLinearizableRead(real)
}

// setUnreachable sets the health of a member that does not answer.
func (hv hostView) setUnreachable(m *joiner.Member) {
	if m.Health.Unclear != "" {
		return
	}
	m.Health.Unreachable = joiner.Duration(hv.h.Watched)
	for i := range hv.Members {
		if real := &hv.Members[i]; sameURLs(real.PeerURLs, m.PeerURLs) {
			m.Health.Unreachable = observer{hv.Cluster, hv.h}.unreachableFor(real)
			m.Health.Refused = refuses(hv.h, real)
		}
	}
}
