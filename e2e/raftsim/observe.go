package raftsim

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// answer is the response that a host gets from one address.
type answer struct {
	joiner.MemberList
	learner bool
	from    *server // nil for the liar
}

var (
	minor   = joiner.Version{Major: etcd.Release.Major, Minor: etcd.Release.Minor}
	release = etcd.Release.String()
)

// Observe implements joiner.World. Like etcdapi, it asks all servers that the host knows in parallel, and waits at
// most a second for their answers.
func (h *host) Observe(context.Context) (joiner.Observation, error) {
	defer h.c.syncTime()
	h.observeStart, h.lastWakeState = h.c.now, h.c.wakeState()
	h.discovery = h.discover().After(h.discovery)
	o := joiner.Observation{Disk: h.disk(), Discovery: h.discovery, Elapsed: joiner.Duration(h.c.now.Sub(h.started))}
	o.EtcdVersion, _ = h.c.installedEtcd(h.policy.PeerURLs[0])
	o.Contacts, o.Named = len(h.c.servers), h.countConfigured()
	if h.hasList {
		h.addList(&o)
	}

	// A real host asks for the proofs while it probes the servers, so either may be the older news.
	asksProofsFirst := !h.hasList || !h.c.sometimes()
	if asksProofsFirst {
		h.addProofs(&o)
	}
	h.asked = h.knownServers(o)
	all := h.ask(h.asked)
	h.answers = all
	if !asksProofsFirst {
		h.addProofs(&o)
	}
	newest := h.forceEntry(all)
	h.pause(time.Duration(h.c.random.IntN(200)) * time.Millisecond) // keys and progress are read later
	h.observeEnd = h.c.now
	all = append(all, h.liarAnswers(all, o)...)
	accepted, disputes := joiner.AcceptLists(memberLists(all), o.Disk.Members, o.Discovery)
	o.Disputes = disputes
	clear(h.witnesses)
	for _, b := range accepted {
		h.witnesses[b.Cluster] = witnessAnswers(b, all)
		o.Clusters = append(o.Clusters, h.observedCluster(b, all, newest, h.observeStart))
	}

	o.Views, o.Recoveries = h.views(all, accepted), h.recoveries(all, o.Disk)
	if o.Disk.State == joiner.DiskFresh && o.Discovery.Kind != "" && len(accepted) == 0 {
		o.Failures = h.unanswered()
	}

	if h.hasList {
		o = h.withPast(o)
	}

	if h.c.comparesData {
		h.addComparisons(&o)
	}

	if h.policy.Restore != nil {
		o.Sightings = h.survey(h.policy.FormerMembers(o.Disk))
	}

	if t := h.c.troubles[h.policy.PeerURLs[0]]; t.observation != nil {
		return modifiedCopy(t.observation, o), nil
	}

	return o, nil
}

// unanswered returns the peer ports that hang or cannot be reached. Only a host that may bootstrap takes them into
// account.
func (h *host) unanswered() (list []joiner.Failure) {
	for _, s := range h.asked {
		reached := h.reaches(s)
		hangs := s.isRunning() && s.frozen
		if !reached || hangs {
			list = append(list, joiner.Failure{URL: s.url, Error: errTimeout.Error(), Hangs: reached, Unreached: !reached})
		}
	}
	return list
}

// modifiedCopy returns a copy of v to which change has been applied. Taking the address here and not in the caller
// means that the value is allocated on the heap only when it is really changed.
func modifiedCopy[T any](change func(*T), v T) T {
	change(&v)
	return v
}

// ask asks the servers for their member lists. If a server exits or freezes before a quorum has confirmed its list,
// the unconfirmed list is still returned as its answer.
func (h *host) ask(some []*server) (all []answer) {
	asked := make([]question, 0, len(some))
	for _, s := range some {
		if s.isAnswering() && h.reaches(s) {
			asked = append(asked, question{s.startRead(), s.url, s.node})
		}
	}

	h.waitUntil(time.Second, func() bool { return countAnswered(asked) == len(asked) })
	all = make([]answer, 0, len(asked))
	for _, q := range asked {
		s, status := q.server, q.node.BasicStatus()
		all = append(all, answer{
			from:     s,
			learner:  s.isLearner(),
			URL:      addresses[hostNumber(q.url)].client,
			Cluster:  s.cluster,
			Member:   joiner.ID(s.id),
			Leader:   joiner.ID(status.Lead),
			Term:     status.Term,
			Members:  s.memberList(),
			Alone:    !q.poll(),
			Verified: h.c.tls,
			Bars:     s.disk.keys.excludedMembers(),
			Named:    h.isConfigured(q.url),
			For:      addresses[hostNumber(q.url)].peers,
		})
	}

	return all
}

// question is a pending request for the member list of a server. It keeps the server's URL and raft node, because the
// server may move or exit before it answers.
type question struct {
	linearizableRead
	url  string
	node *etcd.Node
}

func countAnswered(asked []question) (n int) {
	for i := range asked {
		if asked[i].poll() {
			n++
		}
	}
	return n
}

// catchUpTimeout is how long a healthy member may take to receive a new entry, as in etcdapi.
const catchUpTimeout = 700 * time.Millisecond

// forceEntry does what each observation of a real cluster does: it lists the alarms, which appends an entry to the
// log, and waits until the members that answer have applied it. The logs of live members therefore grow, while the
// log of a dead member does not. It returns the index that a healthy member has reached, or zero if the alarms cannot
// be listed. If every member answers and no link is broken, nothing depends on the new entry, so it is skipped.
func (h *host) forceEntry(all []answer) (newest uint64) {
	i := slices.IndexFunc(all, func(a answer) bool { return a.Leader == a.Member && a.from.isLeader() })
	if i < 0 {
		return 0
	}

	leader := all[i].from
	if len(h.c.brokenLinks) == 0 && allAnswer(all[i].Members, all) {
		return leader.node.BasicStatus().Commit
	}

	if leader.node.Propose(encodeNumber(h.c.newProposal(func(*server) error { return nil }))) != nil {
		return 0
	}

	leader.work()
	last, err := leader.disk.LastIndex()
	must(err)
	isDone := func(a answer) bool { return !a.from.isAnswering() || a.from.disk.applied >= last }
	h.waitUntil(catchUpTimeout, func() bool { return !slices.ContainsFunc(all, func(a answer) bool { return !isDone(a) }) })
	if leader.isAnswering() && leader.node.BasicStatus().Commit >= last {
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

// witnessAnswers returns the answers of the witnesses of an accepted member list, with the leader's answer first.
func witnessAnswers(b joiner.AcceptedList, all []answer) []*answer {
	witnesses := make([]*answer, 0, len(b.Witnesses))
	for i := range all {
		if a := &all[i]; !a.Peer && slices.ContainsFunc(b.Witnesses, func(w joiner.Witness) bool { return w.Member == a.Member && w.URL == a.URL }) {
			witnesses = append(witnesses, a)
		}
	}
	slices.SortStableFunc(witnesses, func(x, y *answer) int { return falseFirst(x.Member != b.Leader, y.Member != b.Leader) })
	return witnesses
}

// knownServers returns the servers whose addresses the host knows. It starts from the configured addresses, which are
// those of all servers or of the original hosts, or from the registrations of the token. Then it adds the members
// that its own data and these servers list.
func (h *host) knownServers(o joiner.Observation) []*server {
	if h.c.registry == nil && h.c.configuredHostCount() == 0 {
		return h.c.servers
	}

	var hosts [len(addresses)]bool
	hosts[hostNumber(h.policy.PeerURLs[0])] = true
	for i := range h.c.configuredHostCount() {
		hosts[i+1] = true
	}

	for _, e := range slices.Concat(o.Discovery.Entries, o.Discovery.Unconfirmed) {
		_, url, _ := strings.Cut(e.Value, "=")
		url, _, _ = strings.Cut(url, ",")
		// A placeholder is not the address of a host. Neither is a member that maintain has taken from a false list.
		if strings.HasPrefix(url, "http://10.0.0.") && hostNumber(url) < len(hosts) {
			hosts[hostNumber(url)] = true
		}
	}

	unknown := func(s *server) bool { return !hosts[hostNumber(s.url)] }
	if !slices.ContainsFunc(h.c.servers, unknown) {
		return h.c.servers
	}

	add := func(list []joiner.Member) {
		for i := range list {
			hosts[hostNumber(list[i].PeerURLs[0])] = true
			for _, u := range list[i].ClientURLs {
				hosts[hostNumber(u)] = true
			}
		}
	}

	if len(o.Discovery.Entries) == 0 || o.Disk.State == joiner.DiskData {
		add(o.Disk.Members)
	}

	for range 2 {
		for _, s := range h.c.servers {
			if hosts[hostNumber(s.url)] && s.isAnswering() && h.reaches(s) {
				add(s.memberList())
			}
		}
	}

	return filter.Drop(h.c.servers, unknown)
}

// countConfigured returns the number of addresses that the administrator has configured.
func (h *host) countConfigured() int {
	if n := h.c.configuredHostCount(); n > 0 || h.c.registry != nil {
		return n
	}
	return len(h.c.servers)
}

// isConfigured reports whether the administrator has configured the address of the host with this peer URL.
func (h *host) isConfigured(url string) bool {
	if h.c.registry != nil {
		return false
	}
	n := h.c.configuredHostCount()
	return n == 0 || hostNumber(url) <= n
}

// configuredHostCount returns n if the hosts are configured with the addresses of hosts 1 to n, and otherwise 0.
func (c *Cluster) configuredHostCount() int {
	if c.list != nil {
		return c.list.size
	}
	return c.staleHostCount
}

// memberLists returns the member lists in the answers. It omits those of learners, because a real learner does not
// answer that request.
func memberLists(all []answer) []joiner.MemberList {
	list := make([]joiner.MemberList, 0, len(all))
	for i := range all {
		if !all[i].learner {
			list = append(list, all[i].MemberList)
		}
	}
	return list
}

func (s *server) isLearner() bool { self := s.self(); return self != nil && self.Learner }

// self returns the server's own entry in its member list, or nil.
func (s *server) self() *joiner.Member { return s.listedMember(s.id) }

func (s *server) listedMember(id uint64) *joiner.Member {
	return memberIn(s.memberList(), joiner.ID(id))
}

func memberIn(list []joiner.Member, id joiner.ID) *joiner.Member {
	for i := range list {
		if list[i].ID == id {
			return &list[i]
		}
	}
	return nil
}

// views returns the member lists of the answers that support no accepted list.
func (h *host) views(all []answer, accepted []joiner.AcceptedList) (list []joiner.View) {
	var lastList, withHealth []joiner.Member // most servers share one list
	for i := range all {
		a := &all[i]
		isIgnoredLearner := len(accepted) > 0 && a.learner
		isEmpty := h.hasList && len(a.Members) == 0 // from an etcd whose WAL is empty
		if a.isWitness(accepted) || isIgnoredLearner || isEmpty {
			continue
		}
		if len(lastList) == 0 || len(lastList) != len(a.Members) || &lastList[0] != &a.Members[0] {
			lastList, withHealth = a.Members, h.withHealth(a.Members, all)
		}
		v := joiner.View{From: a.URL, ClusterID: a.Cluster, Named: a.Named, Members: withHealth}
		v.Claims, v.Verified = !a.Alone, a.Verified
		if h.hasList && a.from != nil && a.Alone && !listsStartedMember(v) { // only its peer port answers
			v.From, v.Verified = a.from.url, false
		}
		list = append(list, v)
	}

	return list
}

// isWitness reports whether the answer comes from a witness of an accepted member list.
func (a *answer) isWitness(accepted []joiner.AcceptedList) bool {
	return slices.ContainsFunc(accepted, func(b joiner.AcceptedList) bool {
		return slices.ContainsFunc(b.Witnesses, func(w joiner.Witness) bool { return w.URL == a.URL })
	})
}

// withHealth returns a copy of the members, each with the health that its own answer shows.
func (h *host) withHealth(members []joiner.Member, all []answer) []joiner.Member {
	members = slices.Clone(members)
	for i := range members {
		h.addHealth(&members[i], all)
	}
	return members
}

// observedCluster builds the observation of a cluster from an accepted member list. It adds the keys, and the health
// and progress of each member.
func (h *host) observedCluster(b joiner.AcceptedList, all []answer, newest uint64, asked time.Time) joiner.Cluster {
	named := 0
	for _, w := range b.Witnesses {
		if w.Named {
			named++
		}
	}

	c := joiner.Cluster{
		ID:        b.Cluster,
		Witnesses: b.Witnesses,
		From:      b.Witnesses[0].URL,
		Named:     named > 0,
		NamedAt:   named,
		API:       "v3",
		Version:   h.c.version(),
		Leader:    b.Leader,
		Term:      b.Term,
		Members:   slices.Clone(b.Members),
	}
	h.addKeys(&c)
	h.addDownSince(&c)
	times := joiner.Times{Now: h.c.now, Asked: map[joiner.ID]time.Time{}}
	for i := range c.Members {
		times.Asked[c.Members[i].ID] = asked
		h.addHealth(&c.Members[i], all)
	}

	h.addConnections(&c, all)
	c.ProgressUnknown = h.addProgress(&c, newest)
	h.ledger.Note(times, &c)
	if h.distort != nil {
		return modifiedCopy(h.distort, c)
	}

	return c
}

// addConnections adds the connections that each member reports, and which peer ports this host cannot connect to
// (etcdapi, addConnections). If the network has no fault, nothing depends on this, so it is skipped.
func (h *host) addConnections(c *joiner.Cluster, all []answer) {
	if !h.c.hasNetworkFault() {
		return
	}

	own := h.c.serverAt(h.policy.PeerURLs[0])
	runsHere := own != nil && own.isRunning() && memberIn(c.Members, joiner.ID(own.id)) != nil
	for i := range c.Members {
		m := &c.Members[i]
		if a := answerOf(m, all); a != nil && a.from != nil {
			m.Connections = a.from.connections()
		}
		s := h.c.byID(uint64(m.ID))
		cannotConnect := s == nil || !s.isRunning() || !h.reaches(s)
		m.Health.PeerPortClosed = runsHere && s != own && cannotConnect
	}
}

// addKeys adds the locks, the pending join, the stored size and the alarm. They are read from the leader if it is a
// witness, and otherwise from all witnesses.
func (h *host) addKeys(c *joiner.Cluster) {
	witnesses := h.witnesses[c.ID]
	if witnesses[0].Member == c.Leader {
		witnesses = witnesses[:1]
	}

	disagrees := func(s *server) bool {
		return !isSameLock(c.Lock, s.disk.keys.membershipLock) || c.Resized != s.storedSize()
	}

	for i, a := range witnesses {
		switch {
		case a.from == nil:
			h.c.liar.addKeys(c, h)
		case i > 0 && disagrees(a.from):
			c.Lock = &joiner.Lock{Unclear: "the members disagree"}
		default:
			c.Lock, c.PendingJoin, c.RestartLock = a.from.membershipLock(), a.from.disk.keys.pendingJoin, h.checkRestartLock(a.from.disk.keys.restartLock)
			c.Resized = a.from.storedSize()
		}
		if a.from != nil && a.from.disk.keys.alarm {
			c.Alarms = []string{joiner.AlarmRecovery}
		}
	}
}

// checkRestartLock returns a copy of a restart lock, with Restarted set if the etcd of its member has started again
// (etcdapi, checkRestartLock).
func (h *host) checkRestartLock(hold *joiner.Lock) *joiner.Lock {
	if hold == nil {
		return nil
	}
	now, s := *hold, h.c.byID(uint64(hold.Member))
	now.Restarted = s != nil && s.isAnswering() && h.reaches(s) && s.startedAt.UnixMilli() != hold.Process
	return &now
}

// survey returns what this host finds at the peer URLs of the members (etcdapi, Survey).
func (h *host) survey(members []joiner.Member) (seen []joiner.Sighting) {
	for _, m := range members {
		for _, url := range m.PeerURLs {
			h.c.proofPortAt(url).askForClaim()
			sighting := joiner.Sighting{URL: url, For: m.PeerURLs}
			switch s := h.c.serverAt(url); {
			case s == nil || !s.isRunning() || url == h.policy.PeerURLs[0]:
				continue
			case !h.reaches(s):
				sighting.Unreached = true
			case s.frozen:
				sighting.Error = errTimeout.Error()
			default:
				sighting.Cluster, sighting.Members = s.cluster, s.memberList()
			}
			seen = append(seen, sighting)
		}
	}

	return seen
}

func isSameLock(a, b *joiner.Lock) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Revision == b.Revision
}

// membershipLock returns a copy of the membership lock with its remaining time, or nil.
func (s *server) membershipLock() *joiner.Lock {
	if s.disk.keys.membershipLock == nil {
		return nil
	}
	i := *s.disk.keys.membershipLock
	i.Left = joiner.Duration(max(s.disk.keys.lockExpires.Sub(s.c.now), 1))
	return &i
}

// addHealth fills in the health and the version of a member from the answer at its address, which may come from the
// liar.
func (h *host) addHealth(m *joiner.Member, all []answer) {
	a := answerOf(m, all)
	if url := m.PeerURLs[0]; a == nil && h.c.tls && h.c.liesAt(url) {
		m.Health.Unclear = "x509: certificate signed by unknown authority"
		m.Health.Stranger = url + " has a certificate from another CA"
		return
	}

	if a == nil {
		s := h.c.serverAt(m.PeerURLs[0])
		isStoppedOnReachableHost := s != nil && !s.isRunning() && h.reaches(s)
		m.Health.Refused = s == nil || isStoppedOnReachableHost
		return
	}

	m.Health.Reached = a.URL
	m.Health.QuorumConfirmed = !a.Alone
	m.AddsWhileDown = true
	if h.policy.Group { // the simulated logs contain no requests of the v2 API
		m.Readiness = joiner.Ready
	}

	if a.from == nil {
		m.Version, m.Details.Version = h.c.installedEtcd(m.PeerURLs[0])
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

// details returns what the server reports on its client port. That port opens only after the server has had a quorum.
func (s *server) details() joiner.Details {
	d := joiner.Details{Version: s.release}
	if s.isRunning() && s.disk.applied > s.replayed {
		d.Committed = s.node.BasicStatus().Commit
		d.Applied = s.disk.applied
	}
	return d
}

func isAt(m *joiner.Member, url string) bool {
	return slices.Contains(m.ClientURLs, url) || slices.ContainsFunc(m.PeerURLs, func(u string) bool { return clientURL(u) == url })
}

// addProgress adds what the leader knows about the log of each member. If that is not available, the result says why.
func (h *host) addProgress(c *joiner.Cluster, newest uint64) string {
	leader := h.witnesses[c.ID][0]
	switch {
	case leader.Member != c.Leader:
		return "the leader does not answer"
	case leader.from == nil:
		return h.c.liar.addProgress(c, newest, h.c.now)
	case !leader.from.isLeader():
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
		m.Health.Match = p.match
		m.Health.Following = p.match >= newest
		m.Health.Receiving = p.receiving
	}

	return ""
}

// recoveries returns the recovery markers of the servers that have answered and do not list the member in this host's
// data.
func (h *host) recoveries(all []answer, d joiner.Disk) (list []joiner.Recovery) {
	if d.State != joiner.DiskData {
		return nil
	}

	for i := range all {
		a := &all[i]
		if memberIn(a.Members, d.MemberID) != nil {
			continue
		}
		mark := h.markerOf(a)
		r := joiner.Recovery{Claims: !a.Alone, From: joiner.Witness{URL: a.URL, Member: a.Member, Verified: a.Verified, Named: a.Named, For: a.For}}
		switch same := a.Cluster == d.ClusterID; {
		case same && mark != nil:
			r.RecoveryMarker = *mark
		case !same && a.from != nil && a.from.hasExcluded(d.MemberID, d.ClusterID):
			r.Restored = a.Cluster
			r.Barred = []joiner.ID{d.MemberID}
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

func (h *host) markerOf(a *answer) *joiner.RecoveryMarker {
	switch {
	case a.from != nil:
		return a.from.disk.keys.marker
	case h.c.liar.Marked && !a.Peer:
		return &joiner.RecoveryMarker{Plan: "forged", Member: a.Member}
	}
	return nil
}

// disk returns what elastic-etcd would read from the data directory of this host.
func (h *host) disk() joiner.Disk {
	record := h.c.records[h.policy.PeerURLs[0]]
	s := h.c.serverAt(h.policy.PeerURLs[0])
	if s == nil {
		return joiner.Disk{State: joiner.DiskFresh, Record: cmp.Or(record, h.c.filesAt(h.policy.PeerURLs[0]).fallback)}
	}

	d := joiner.Disk{State: joiner.DiskData, MemberID: joiner.ID(s.id), ClusterID: s.cluster, Members: s.memberList(), Running: s.isRunning(), Record: record}
	last, err := s.disk.LastIndex()
	must(err)
	state, _, err := s.disk.InitialState()
	must(err)
	d.Last, d.Unused = last, last == 0 && etcd.IsEmptyHardState(state)
	d.Unformed = s.isUnformed()
	_, removed := s.disk.members.Members()
	for id := range removed {
		d.Gone = append(d.Gone, joiner.ID(id))
	}

	slices.Sort(d.Gone)
	d.Removed = slices.Contains(d.Gone, d.MemberID)
	d.Departure = s.disk.departure
	if last > s.disk.applied || s.disk.recovery != nil {
		s.addUnapplied(&d)
	}

	if s.disk.restore != nil {
		d.Restored, d.Restore = true, *s.disk.restore
	}

	if h.c.comparesData {
		s.addDataFaults(&d)
	}

	return d
}

// addUnapplied adds the effect of the log entries that have not been applied, and the record of a recovery.
func (s *server) addUnapplied(d *joiner.Disk) {
	now, next := s.disk.memberLists()
	d.Members = filter.Keep(d.Members, func(m joiner.Member) bool { return hasMember(now, uint64(m.ID)) })
	d.RemovalLogged = !d.Removed && hasMember(now, s.id) && !hasMember(next, s.id)
	d.Recovery = s.recoveryRecord(now, next)
}

// recoveryRecord returns the record of a recovery that has begun on this server, or nil. It adds the other members in
// the lists, unless etcd is running, because elastic-etcd cannot read them from the data then.
func (s *server) recoveryRecord(lists ...[]recovery.Member) *joiner.RecoveryRecord {
	if s.disk.recovery == nil {
		return nil
	}

	r := *s.disk.recovery
	if s.isRunning() {
		return &r
	}

	for _, m := range slices.Concat(lists...) {
		if m.ID != joiner.ID(s.id) && !slices.Contains(r.Listed, m.ID) {
			r.Listed = append(r.Listed, m.ID)
		}
	}

	return &r
}
