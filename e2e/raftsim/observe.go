package raftsim

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// answer is what a host hears from one address.
type answer struct {
	joiner.Testimony
	learner bool
	from    *server // nil for the liar
}

var (
	minor   = joiner.Version{Major: etcd.Release.Major, Minor: etcd.Release.Minor}
	release = etcd.Release.String()
)

// Observe implements joiner.World. It asks all servers that it knows at once, as etcdapi does,
// and waits a second at most.
func (h *host) Observe(context.Context) (joiner.Observation, error) {
	defer h.c.follow()
	h.began, h.news = h.c.now, h.c.news()
	h.discovery = h.discover().After(h.discovery)
	o := joiner.Observation{Disk: h.disk(), Discovery: h.discovery, Elapsed: joiner.Duration(h.c.now.Sub(h.started))}
	o.EtcdVersion, _ = h.c.etcdOf(h.policy.PeerURLs[0])
	o.Contacts, o.Named = len(h.c.servers), h.named()
	h.asked = h.known(o)
	all := h.ask(h.asked)
	h.answers = all
	newest := h.follow(all)
	h.pause(time.Duration(h.c.random.IntN(200)) * time.Millisecond) // keys and progress are read later
	h.looked = h.c.now
	all = append(all, h.lies(all, o)...)
	beliefs, disputes := joiner.Believe(testimonies(all), o.Disk.Members, o.Discovery)
	o.Disputes = disputes
	clear(h.reporters)
	for _, b := range beliefs {
		h.reporters[b.Cluster] = reporters(b, all)
		o.Clusters = append(o.Clusters, h.cluster(b, all, newest, h.began))
	}
	o.Views, o.Recoveries = h.views(all, beliefs), h.recoveries(all, o.Disk)
	if o.Disk.State == joiner.DiskFresh && o.Discovery.Kind != "" && len(beliefs) == 0 {
		o.Failures = h.unanswered()
	}
	if h.policy.Restore != nil {
		o.Sightings = h.survey(h.policy.FormerMembers(o.Disk))
	}
	if t := h.c.troubles[h.policy.PeerURLs[0]]; t.sees != nil {
		return changedBy(t.sees, o), nil
	}
	return o, nil
}

// unanswered returns the peer ports that hang or cannot be reached. Only a founder weighs them.
func (h *host) unanswered() (list []joiner.Failure) {
	for _, s := range h.asked {
		if reached := h.reaches(s); !reached || s.runs() && s.frozen {
			list = append(list, joiner.Failure{URL: s.url, Error: errTimeout.Error(), Hangs: reached, Unreached: !reached})
		}
	}
	return list
}

// changedBy returns a changed copy. Only that is allocated, and not each value that may be changed.
func changedBy[T any](change func(*T), v T) T {
	change(&v)
	return v
}

// ask asks servers, and returns the answers. One that ends or freezes before it has confirmed its
// list with a quorum has answered all the same.
func (h *host) ask(some []*server) (all []answer) {
	asked := make([]question, 0, len(some))
	for _, s := range some {
		if s.answers() && h.reaches(s) {
			asked = append(asked, question{s.read(), s.url, s.node})
		}
	}
	h.until(time.Second, func() bool { return answered(asked) == len(asked) })
	all = make([]answer, 0, len(asked))
	for _, q := range asked {
		s, status := q.of, q.node.BasicStatus()
		all = append(all, answer{from: s, learner: s.isLearner(), Testimony: joiner.Testimony{
			URL: addresses[numberOf(q.url)].client, Cluster: s.cluster, Member: joiner.ID(s.id), Leader: joiner.ID(status.Lead), Term: status.Term,
			Members: s.list(), Alone: !q.ended(), Verified: h.c.tls, Bars: s.disk.keys.bars(), Named: h.names(q.url), For: addresses[numberOf(q.url)].peers,
		}})
	}
	return all
}

// question is a read of the list of a server, which may move or end meanwhile.
type question struct {
	read
	url  string
	node *etcd.Node
}

func answered(asked []question) (n int) {
	for i := range asked {
		if asked[i].ended() {
			n++
		}
	}
	return n
}

// followTime is how long the logs of healthy members may take to follow (etcdapi).
const followTime = 700 * time.Millisecond

// follow does what each observation does on a real cluster: it lists the alarms, which adds an
// entry to the log, and waits until the members that answer have it. So the logs of the living
// grow, and that of a dead member stands still. It returns the entry that a healthy member has, or
// zero if the alarms cannot be listed. All this is left out while every member answers, when nothing
// depends on it.
func (h *host) follow(all []answer) (newest uint64) {
	i := slices.IndexFunc(all, func(a answer) bool { return a.Leader == a.Member && a.from.leads() })
	if i < 0 {
		return 0
	}
	leader := all[i].from
	if len(h.c.broken) == 0 && allAnswer(all[i].Members, all) {
		return leader.node.BasicStatus().Commit
	}
	if leader.node.Propose(number(h.c.propose(func(*server) error { return nil }))) != nil {
		return 0
	}
	leader.work()
	last, err := leader.disk.LastIndex()
	must(err)
	has := func(a answer) bool { return !a.from.answers() || a.from.disk.applied >= last }
	h.until(followTime, func() bool { return !slices.ContainsFunc(all, func(a answer) bool { return !has(a) }) })
	if leader.answers() && leader.node.BasicStatus().Commit >= last {
		return last
	}
	return 0
}

func allAnswer(members []joiner.Member, all []answer) bool {
	for i := range members {
		if answerOf(&members[i], all) == nil {
			return false
		}
	}
	return true
}

// reporters returns the answers of the witnesses of a list, that of the leader first.
func reporters(b joiner.Belief, all []answer) []*answer {
	word := make([]*answer, 0, len(b.Word))
	for i := range all {
		if a := &all[i]; !a.Peer && slices.ContainsFunc(b.Word, func(w joiner.Witness) bool { return w.Member == a.Member && w.URL == a.URL }) {
			word = append(word, a)
		}
	}
	slices.SortStableFunc(word, func(x, y *answer) int { return compare(x.Member != b.Leader, y.Member != b.Leader) })
	return word
}

// known returns the servers that the host knows. The administrator names all of them, or those
// that there were at first. A token leads to those that registered. They lead to the members that
// they list.
func (h *host) known(o joiner.Observation) []*server {
	if h.c.registry == nil && h.c.first == 0 {
		return h.c.servers
	}
	var hosts [len(addresses)]bool
	hosts[numberOf(h.policy.PeerURLs[0])] = true
	for i := range h.c.first {
		hosts[i+1] = true
	}
	for _, e := range o.Discovery.Entries {
		_, url, _ := strings.Cut(e.Value, "=")
		url, _, _ = strings.Cut(url, ",")
		hosts[numberOf(url)] = true
	}
	unknown := func(s *server) bool { return !hosts[numberOf(s.url)] }
	if !slices.ContainsFunc(h.c.servers, unknown) {
		return h.c.servers
	}
	add := func(list []joiner.Member) {
		for i := range list {
			hosts[numberOf(list[i].PeerURLs[0])] = true
			for _, u := range list[i].ClientURLs {
				hosts[numberOf(u)] = true
			}
		}
	}
	if len(o.Discovery.Entries) == 0 || o.Disk.State == joiner.DiskData {
		add(o.Disk.Members)
	}
	for range 2 {
		for _, s := range h.c.servers {
			if hosts[numberOf(s.url)] && s.answers() && h.reaches(s) {
				add(s.list())
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(h.c.servers), unknown)
}

// named returns how many addresses the administrator names.
func (h *host) named() int {
	if h.c.first > 0 || h.c.registry != nil {
		return h.c.first
	}
	return len(h.c.servers)
}

// names reports whether the administrator names the host with this peer URL.
func (h *host) names(url string) bool {
	return h.c.registry == nil && (h.c.first == 0 || numberOf(url) <= h.c.first)
}

// testimonies leaves out the learners, which do not answer such questions.
func testimonies(all []answer) []joiner.Testimony {
	said := make([]joiner.Testimony, 0, len(all))
	for i := range all {
		if !all[i].learner {
			said = append(said, all[i].Testimony)
		}
	}
	return said
}

func (s *server) isLearner() bool { self := s.self(); return self != nil && self.Learner }

// self returns the member of the server as it lists it, or nil.
func (s *server) self() *joiner.Member { return s.listedAs(s.id) }

func (s *server) listedAs(id uint64) *joiner.Member { return memberIn(s.list(), joiner.ID(id)) }

func memberIn(list []joiner.Member, id joiner.ID) *joiner.Member {
	for i := range list {
		if list[i].ID == id {
			return &list[i]
		}
	}
	return nil
}

// views returns the lists that support no believed one.
func (h *host) views(all []answer, beliefs []joiner.Belief) (list []joiner.View) {
	var said, met []joiner.Member // most servers share one list
	for i := range all {
		a := &all[i]
		if a.supports(beliefs) || len(beliefs) > 0 && a.learner {
			continue
		}
		if len(said) == 0 || len(said) != len(a.Members) || &said[0] != &a.Members[0] {
			said, met = a.Members, h.met(a.Members, all)
		}
		list = append(list, joiner.View{From: a.URL, ClusterID: a.Cluster, Named: a.Named, Members: met, Claims: !a.Alone, Verified: a.Verified})
	}
	return list
}

// supports reports whether an answer is that of a witness.
func (a *answer) supports(beliefs []joiner.Belief) bool {
	return slices.ContainsFunc(beliefs, func(b joiner.Belief) bool {
		return slices.ContainsFunc(b.Word, func(w joiner.Witness) bool { return w.URL == a.URL })
	})
}

// met returns members with what each of them has answered.
func (h *host) met(members []joiner.Member, all []answer) []joiner.Member {
	members = slices.Clone(members)
	for i := range members {
		h.meet(&members[i], all)
	}
	return members
}

// cluster adds the evidence to a believed list.
func (h *host) cluster(b joiner.Belief, all []answer, newest uint64, asked time.Time) joiner.Cluster {
	named := 0
	for _, w := range b.Word {
		if w.Named {
			named++
		}
	}
	c := joiner.Cluster{
		ID: b.Cluster, Word: b.Word, From: b.Word[0].URL, Named: named > 0, NamedAt: named, API: "v3", Version: h.c.version(),
		Leader: b.Leader, Term: b.Term, Members: slices.Clone(b.Members),
	}
	h.addKeys(&c)
	h.addSilences(&c)
	times := joiner.Times{Now: h.c.now, Asked: map[joiner.ID]time.Time{}}
	for i := range c.Members {
		times.Asked[c.Members[i].ID] = asked
		h.meet(&c.Members[i], all)
	}
	h.addConnections(&c, all)
	c.ProgressUnknown = h.addProgress(&c, newest)
	h.ledger.Note(times, &c)
	if h.distort != nil {
		return changedBy(h.distort, c)
	}
	return c
}

// addConnections adds what the members report of their peers, and which peer ports are closed to this
// host (etcdapi, addConnections). That is left out while the network is whole, when nothing depends on it.
func (h *host) addConnections(c *joiner.Cluster, all []answer) {
	if !h.c.parted() {
		return
	}
	own := h.c.at(h.policy.PeerURLs[0])
	runsHere := own != nil && own.runs() && memberIn(c.Members, joiner.ID(own.id)) != nil
	for i := range c.Members {
		m := &c.Members[i]
		if a := answerOf(m, all); a != nil && a.from != nil {
			m.Connections = a.from.connections()
		}
		s := h.c.byID(uint64(m.ID))
		m.Health.PeerPortClosed = runsHere && s != own && (s == nil || !s.runs() || !h.reaches(s))
	}
}

// addKeys adds the intent and the alarm, as the leader tells them, or else all witnesses.
func (h *host) addKeys(c *joiner.Cluster) {
	word := h.reporters[c.ID]
	if word[0].Member == c.Leader {
		word = word[:1]
	}
	for i, a := range word {
		switch {
		case a.from == nil:
			h.c.liar.addKeys(c, h)
		case i > 0 && (!sameIntent(c.Intent, a.from.disk.keys.intent) || c.Resized != a.from.resized()):
			c.Intent = &joiner.Intent{Unclear: "the members disagree"}
		default:
			c.Intent, c.PendingJoin, c.Hold = a.from.intent(), a.from.disk.keys.begun, h.checked(a.from.disk.keys.hold)
			c.Resized = a.from.resized()
		}
		if a.from != nil && a.from.disk.keys.alarm {
			c.Alarms = []string{joiner.AlarmRecovery}
		}
	}
}

// checked returns the record of a hold, with whether its etcd has started again (etcdapi, checkRestartLock).
func (h *host) checked(hold *joiner.Intent) *joiner.Intent {
	if hold == nil {
		return nil
	}
	now, s := *hold, h.c.byID(uint64(hold.Member))
	now.Restarted = s != nil && s.answers() && h.reaches(s) && s.since.UnixMilli() != hold.Process
	return &now
}

// survey returns what is at the peer URLs of members (etcdapi, Survey).
func (h *host) survey(members []joiner.Member) (seen []joiner.Sighting) {
	for _, m := range members {
		for _, url := range m.PeerURLs {
			sighting := joiner.Sighting{URL: url, For: m.PeerURLs}
			switch s := h.c.at(url); {
			case s == nil || !s.runs() || url == h.policy.PeerURLs[0]:
				continue
			case !h.reaches(s):
				sighting.Unreached = true
			case s.frozen:
				sighting.Error = errTimeout.Error()
			default:
				sighting.Cluster, sighting.Members = s.cluster, s.list()
			}
			seen = append(seen, sighting)
		}
	}
	return seen
}

func sameIntent(a, b *joiner.Intent) bool {
	return a == nil && b == nil || a != nil && b != nil && a.Revision == b.Revision
}

// intent returns the intent with the time that it has left.
func (s *server) intent() *joiner.Intent {
	if s.disk.keys.intent == nil {
		return nil
	}
	i := *s.disk.keys.intent
	i.Left = joiner.Duration(max(s.disk.keys.expires.Sub(s.c.now), 1))
	return &i
}

// meet adds what the member itself answered, or another host at its address.
func (h *host) meet(m *joiner.Member, all []answer) {
	a := answerOf(m, all)
	if url := m.PeerURLs[0]; a == nil && h.c.tls && h.c.liesAt(url) {
		m.Health.Unclear = "x509: certificate signed by unknown authority"
		return
	}
	if a == nil {
		s := h.c.at(m.PeerURLs[0])
		m.Health.Refused = s == nil || !s.runs() && h.reaches(s)
		return
	}
	m.Health.Reached, m.Health.QuorumConfirmed, m.AddsWhileDown = a.URL, !a.Alone, true
	if h.policy.Group { // the simulated logs have nothing of the API v2
		m.Readiness = joiner.Ready
	}
	if a.from == nil {
		m.Version, m.Details.Version = h.c.etcdOf(m.PeerURLs[0])
	} else {
		m.Version, m.Details = a.from.version, a.from.details()
	}
}

// answerOf returns the answer at a client URL of a member, or nil.
func answerOf(m *joiner.Member, all []answer) *answer {
	for i := range all {
		if a := &all[i]; a.Member == m.ID && !a.Peer && isAt(m, a.URL) {
			return a
		}
	}
	return nil
}

// details returns what the client port tells. That opens once the server has had a quorum.
func (s *server) details() joiner.Details {
	d := joiner.Details{Version: s.release}
	if s.runs() && s.disk.applied > s.replayed {
		d.Committed, d.Applied = s.node.BasicStatus().Commit, s.disk.applied
	}
	return d
}

func isAt(m *joiner.Member, url string) bool {
	return slices.Contains(m.ClientURLs, url) || slices.ContainsFunc(m.PeerURLs, func(u string) bool { return clientURL(u) == url })
}

// addProgress adds what the leader knows of the logs, or returns why that is not known.
func (h *host) addProgress(c *joiner.Cluster, newest uint64) string {
	leader := h.reporters[c.ID][0]
	switch {
	case leader.Member != c.Leader:
		return "the leader does not answer"
	case leader.from == nil:
		return h.c.liar.addProgress(c, newest, h.c.now)
	case !leader.from.leads():
		return "the leader does not answer"
	case newest == 0:
		return "the alarms cannot be listed"
	}
	progress := leader.from.progress()
	for i := range c.Members {
		m := &c.Members[i]
		p, known := progress[uint64(m.ID)]
		if !known {
			return "the leader reports other members"
		}
		m.Health.Match, m.Health.Following, m.Health.Receiving = p.match, p.match >= newest, p.receiving
	}
	return ""
}

// recoveries returns the marks of those that do not list the member of this host's data.
func (h *host) recoveries(all []answer, d joiner.Disk) (list []joiner.Recovery) {
	if d.State != joiner.DiskData {
		return nil
	}
	for i := range all {
		a := &all[i]
		if memberIn(a.Members, d.MemberID) != nil {
			continue
		}
		mark := h.markOf(a)
		r := joiner.Recovery{Claims: !a.Alone, From: joiner.Witness{URL: a.URL, Member: a.Member, Verified: a.Verified, Named: a.Named, For: a.For}}
		switch same := a.Cluster == d.ClusterID; {
		case same && mark != nil:
			r.Recovered = *mark
		case !same && a.from != nil && a.from.leavesBehind(d.MemberID, d.ClusterID):
			r.Restored, r.Barred = a.Cluster, []joiner.ID{d.MemberID}
		default:
			continue
		}
		for _, m := range a.Members {
			r.Lists = append(r.Lists, m.ID)
		}
		list = append(list, r)
	}
	return list
}

func (h *host) markOf(a *answer) *joiner.Recovered {
	switch {
	case a.from != nil:
		return a.from.disk.keys.mark
	case h.c.liar.Marked && !a.Peer:
		return &joiner.Recovered{Plan: "forged", Member: a.Member}
	}
	return nil
}

// disk returns what the data dir of the host has.
func (h *host) disk() joiner.Disk {
	record := h.c.records[h.policy.PeerURLs[0]]
	s := h.c.at(h.policy.PeerURLs[0])
	if s == nil {
		return joiner.Disk{State: joiner.DiskFresh, Record: record}
	}
	d := joiner.Disk{State: joiner.DiskData, MemberID: joiner.ID(s.id), ClusterID: s.cluster, Members: s.list(), Running: s.runs(), Record: record}
	last, err := s.disk.LastIndex()
	must(err)
	state, _, err := s.disk.InitialState()
	must(err)
	d.Last, d.Unused = last, last == 0 && etcd.IsEmptyHardState(state)
	_, removed := s.disk.members.Members()
	for id := range removed {
		d.Gone = append(d.Gone, joiner.ID(id))
	}
	slices.Sort(d.Gone)
	d.Removed, d.Departure = slices.Contains(d.Gone, d.MemberID), s.disk.departure
	if last > s.disk.applied || s.disk.recovery != nil {
		s.addUnapplied(&d)
	}
	if s.disk.restore != nil {
		d.Restored, d.Restore = true, *s.disk.restore
	}
	return d
}

// addUnapplied adds what the end of the log says.
func (s *server) addUnapplied(d *joiner.Disk) {
	now, next := s.disk.lists()
	d.Members = slices.DeleteFunc(slices.Clone(d.Members), func(m joiner.Member) bool { return !has(now, uint64(m.ID)) })
	d.RemovalLogged = !d.Removed && has(now, s.id) && !has(next, s.id)
	d.Recovery = s.recoveryRecord(now, next)
}

// recoveryRecord returns the record of a recovery with the other members that the data lists, which
// are not known while etcd runs.
func (s *server) recoveryRecord(lists ...[]recovery.Member) *joiner.RecoveryRecord {
	if s.disk.recovery == nil {
		return nil
	}
	r := *s.disk.recovery
	if s.runs() {
		return &r
	}
	for _, m := range slices.Concat(lists...) {
		if m.ID != joiner.ID(s.id) && !slices.Contains(r.Listed, m.ID) {
			r.Listed = append(r.Listed, m.ID)
		}
	}
	return &r
}
