package joiner

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Status summarizes the state of a cluster.
type Status struct {
	Cluster Cluster
	// Quorum reports whether a quorum supports the member list. Otherwise the list
	// comes from the single member at Cluster.From.
	Quorum bool
	// Slow reports that no quorum has answered in time, although enough voters for one accept connections. They may be
	// overloaded or frozen, but their hosts are not lost.
	Slow bool
	// Self is this host's member, or zero.
	Self ID
	// Identified reports whether the data or the peer URLs say which member belongs to
	// this host.
	Identified bool
	// Backed reports whether the member list is verified over TLS, or confirmed by members that are listed in this
	// host's data. It is also true if the data lists no members, as with etcd 2.3.
	Backed bool
	// Data is the relation of this host's data directory to the cluster.
	Data OwnData
	// Unread explains why the data directory was not read, or is "".
	Unread string
	// Original is the member whose data this host has a copy of. It is zero unless Data is OwnCopy.
	Original ID
	// Unmounted is the missing disk of this host's data, or nil.
	Unmounted *Unmounted
	// Voters counts the listed voters. Healthy counts the healthy ones, or without a
	// quorum those that answer.
	Voters, Healthy int
	// Tolerance is how many healthy voters can fail, in the worst case, while the others can still form a quorum
	// with each other. It is negative if there is no quorum.
	Tolerance int
	// CertificateEnds is when the peer certificate of this host expires. Zero means unknown.
	CertificateEnds time.Time
	// Newest is the highest log index that any member is known to have.
	Newest uint64
	// Auth is "" if it is unknown. Only a host that has the cluster's secret asks whether auth is enabled.
	Auth AuthState
	// StaleHosts is nil unless few entries of --hosts are members.
	StaleHosts *StaleHosts
	// Renumbered is nil unless new addresses of the hosts explain why there is no quorum.
	Renumbered *Renumbering
	// Token is nil unless a problem of this host's discovery token is known. StatusOf does not set it.
	Token *TokenProblem
	// FileSizes has the size in the settings of each member's host, as far as it is known.
	FileSizes map[ID]int
	// Restarts lists, for each member, why its etcd needs a restart. The list is empty if no restart is needed, and
	// nil if that is unknown. The texts come from other hosts.
	Restarts map[ID][]string
	// Divergence is zero unless a command has compared the members' keys. StatusOf does not set it.
	Divergence Divergence

	// namesake is the living member of another host, if this host's settings have its peer URLs.
	namesake ID
}

// AuthState says whether the clients of a cluster have to log in.
type AuthState string

// The states of auth.
const (
	AuthOn  AuthState = "on"
	AuthOff AuthState = "off"
	AuthDue AuthState = "due" // off, until promote or maintain runs on this host
)

// OwnData is the relation of a data directory to a cluster.
type OwnData string

// The relations.
const (
	OwnNone    OwnData = "none"    // no data
	OwnMember  OwnData = "member"  // the data of a member
	OwnRemoved OwnData = "removed" // the data of a removed member
	OwnUnknown OwnData = "unknown" // data of this cluster, but no quorum confirms the member
	OwnForeign OwnData = "foreign" // data of another cluster
	OwnDamaged OwnData = "damaged" // unreadable
	OwnUnread  OwnData = "unread"  // not read: this user lacks the permission, or the data directory is unknown

	OwnCopy      OwnData = "copy"      // a copy of the data of a member that runs on another host
	OwnUnmounted OwnData = "unmounted" // the disk of the data is not mounted
)

// StatusOf returns the status of this host's cluster: the cluster of its data, or else
// of its sources. ok is false if none is found.
func StatusOf(p Policy, o Observation) (s Status, ok bool) {
	if s.Cluster, s.Quorum, ok = o.clusterToShow(p); !ok {
		s = Status{CertificateEnds: o.Preflight.CertificateEnds, Unmounted: o.Disk.Unmounted, Renumbered: o.renumbering(p, Cluster{})}
		s.Slow = s.Renumbered == nil && o.mayBeSlow(o.Disk.Members)
		return s, false
	}

	c := s.Cluster
	s.Data = o.Disk.dataRelationTo(p, c, s.Quorum)
	s.Unread = o.Disk.Unread
	s.Unmounted = o.Disk.Unmounted
	if s.Data == OwnCopy {
		s.Original = o.Disk.MemberID
	}

	s.Self = o.selfIn(p, c, s.Data)
	s.Identified = o.Disk.isMemberIdentified(p, s.Self)
	if m, found := o.livingNamesake(p, c); found {
		s.namesake = m.ID
		s.Identified = o.Disk.runsNoEtcd(p) // otherwise an etcd may run here on another directory
	}

	s.CertificateEnds = o.Preflight.CertificateEnds
	s.Backed = len(o.Disk.Members) == 0 || o.Disk.Trusts(c)
	s.Voters, s.Newest = c.voterCount(), c.newestIndex()
	s.Healthy = count(c.Members, func(m Member) bool { return !m.Learner && s.IsHealthy(m) })
	if !s.Quorum {
		s.Tolerance = min(s.Healthy-quorum(s.Voters), -1)
		s.Renumbered = o.renumbering(p, c)
		s.Slow = s.Renumbered == nil && o.mayBeSlow(c.Members)
		return s, true
	}

	s.Tolerance = c.network().tolerance()
	if s.Data != OwnForeign {
		s.StaleHosts = o.staleHosts(p, c)
	}

	return s, true
}

// isMemberIdentified reports whether the data or the peer URLs say which member belongs to this host. The peer URLs are
// not enough if an etcd may be running on data that is damaged or could not be read, because its member may have other
// URLs.
func (d Disk) isMemberIdentified(p Policy, self ID) bool {
	mayHideMember := d.Unread != "" && self == 0
	mayRunUnlisted := d.Running || mayHideMember
	byPeerURLs := p.Announces && !mayRunUnlisted
	return d.State == DiskData || byPeerURLs
}

// clusterToShow returns the cluster that a status shows, and whether it has a quorum. It prefers the cluster of this
// host's data, if that cluster has ever formed.
func (o Observation) clusterToShow(p Policy) (c Cluster, proven, ok bool) {
	if o.Disk.State == DiskData {
		if c, ok = o.cluster(o.Disk.ClusterID); ok {
			return c, true, true
		}
		if c, ok = o.clusterFormedInstead(); ok {
			return c, true, true
		}
		if c, ok = o.clusterWithoutQuorum(o.Disk.ClusterID); ok {
			return c, false, true
		}
	}

	if own, several := o.clusterToJoin(); own != nil {
		return *own, true, !several
	}

	if c, ok = o.clusterAtOwnURLs(p); ok {
		return c, true, true
	}

	c, ok = o.clusterWithoutQuorum(o.clusterOfViews())
	return c, false, ok
}

// clusterAtOwnURLs returns the cluster that has a member at this host's peer URLs. It identifies the cluster if this
// user is not permitted to read the data directory, because the sources may name only hosts that were replaced.
func (o Observation) clusterAtOwnURLs(p Policy) (Cluster, bool) {
	if o.Disk.Unread == "" || !p.Announces {
		return Cluster{}, false
	}
	return find(o.Clusters, func(c Cluster) bool { return c.lists(p.PeerURLs) })
}

// clusterOfViews returns the ID of the cluster that answers at the most trustworthy addresses (see source), or zero if
// equally trustworthy addresses show different clusters.
func (o Observation) clusterOfViews() ID {
	var id ID
	best := fromStrangers
	for _, v := range o.Views {
		switch of := o.sourceOfView(v); {
		case id == 0 || of > best:
			id = v.ClusterID
			best = of
		case of == best && v.ClusterID != id:
			return 0
		}
	}
	return id
}

func (o Observation) sourceOfView(v View) source {
	switch {
	case slices.ContainsFunc(o.Disk.Members, func(m Member) bool { return o.Disk.listsAt(m.ID, v.From) }):
		return fromData
	case v.Named:
		return fromAdmin
	case o.Discovery.isInitialMember(Witness{URL: v.From}):
		return fromInitialMembers
	}
	return fromStrangers
}

// clusterWithoutQuorum returns a cluster without a quorum, as described by the view from the most trustworthy address.
func (o Observation) clusterWithoutQuorum(id ID) (c Cluster, ok bool) {
	views := filter.Keep(o.Views, func(v View) bool { return v.ClusterID == id })
	if len(views) == 0 {
		return Cluster{}, false
	}
	v := slices.MaxFunc(views, func(a, b View) int { return cmp.Compare(o.sourceOfView(a), o.sourceOfView(b)) })
	return Cluster{ID: id, From: v.From, ProgressUnknown: "the cluster has no quorum", Members: v.Members}, true
}

func (d Disk) dataRelationTo(p Policy, c Cluster, proven bool) OwnData {
	_, listed := c.member(d.MemberID)
	_, isCopy := d.originalMember(p, c)
	switch {
	case d.Unmounted != nil:
		return OwnUnmounted
	case isCopy:
		return OwnCopy
	case d.Unread != "":
		return OwnUnread
	case d.State == DiskDamaged:
		return OwnDamaged
	case d.State != DiskData:
		return OwnNone
	case d.ClusterID != c.ID:
		return OwnForeign
	case listed:
		return OwnMember
	case !proven:
		return OwnUnknown
	}

	return OwnRemoved
}

// selfIn returns this host's member, identified by its data or by configured peer URLs.
// The default peer URL does not identify it, as many members have it.
func (o Observation) selfIn(p Policy, c Cluster, data OwnData) ID {
	d := o.Disk
	if data == OwnMember {
		return d.MemberID
	}
	if _, isOfOtherHost := o.livingNamesake(p, c); isOfOtherHost {
		return 0
	}

	for _, m := range c.Members {
		if d.State != DiskData && p.Announces && sameURLs(m.PeerURLs, p.PeerURLs) {
			return m.ID
		}
	}
	return 0
}

// Lag returns how many log entries a member is behind. It is known only from the
// leader.
func (s Status) Lag(m Member) (entries uint64, known bool) {
	switch {
	case s.Cluster.ProgressUnknown != "":
		return 0, false
	case m.Health.Following:
		return 0, true
	}
	return s.Newest - m.Health.Match, true
}

// Own returns this host's member, or the zero value.
func (s Status) Own() Member {
	own, _ := s.Cluster.member(s.Self)
	return own
}

// IsHealthy reports whether a member is healthy, that is, takes part in the cluster. Without a quorum, it reports
// whether the member answers.
func (s Status) IsHealthy(m Member) bool {
	if !s.Quorum {
		return m.Started() && m.Health.Reached != ""
	}
	return s.Cluster.isHealthy(m)
}

// Alarms returns the kinds of all raised alarms.
func (s Status) Alarms() []string {
	kinds := slices.Clone(s.Cluster.Alarms)
	for _, m := range s.Cluster.Members {
		kinds = append(kinds, m.Alarms...)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// Clear reports whether another observation would add no information. For a member that is not caught up, one more
// observation shows whether its log is advancing.
func (s Status) Clear() bool {
	unclear := func(m Member) bool {
		return m.Started() && !m.Health.Following && !m.Health.Receiving && m.Health.Stalled == 0
	}
	isSettled := s.Cluster.ProgressUnknown != "" || !slices.ContainsFunc(s.Cluster.Members, unclear)
	return s.Quorum && isSettled
}

// Verdict returns the verdict on a member for display: alive, starting, dead or unknown. The second result is how long
// the member has been unreachable and without progress so far. When that reaches --dead-after, the member is dead.
func (s Status) Verdict(p Policy, m Member) (verdict string, evidence Duration) {
	switch verdictOn(p, s.Cluster, m) {
	case alive:
		return "alive", 0
	case starting:
		return "starting", 0
	case dead:
		return "dead", m.Health.downFor(p)
	}
	if s.Cluster.ProgressUnknown != "" {
		return "unknown", 0 // without the leader's progress there is no evidence
	}
	return "unknown", m.Health.downFor(p)
}

// MayStop reports whether a quorum of healthy voters remains if this host's etcd stops now, and explains the
// answer. It takes no lock, so another host may get the same answer at the same time.
func (s Status) MayStop() (may bool, why string) {
	may, a := s.mayStopIfConfirmed()
	return may, a.String()
}

func (s Status) mayStopIfConfirmed() (may bool, why advice.Advice) {
	switch {
	case !s.Quorum:
		return false, advice.Of("the cluster has no quorum")
	case s.Data == OwnForeign:
		return false, advice.Of("the data directory belongs to another cluster")
	}
	if may, why = s.mayStop(); may && !s.Backed {
		return false, advice.Of("%s, but the members listed in this host's data do not confirm this "+
			"(without TLS, other hosts could answer for them: pass the CA of the cluster, %s, or check the status on their hosts)", why, flagCACert)
	}
	return may, why
}

// CanStop is like MayStop, but for a host that does not take the restart lock. It also considers another host that
// has taken a lock: that host may stop first, and counts as healthy until it does.
func (s Status) CanStop() (may bool, why string) {
	may, a := s.canStop()
	return may, a.String()
}

// CanStopFlags returns the flags that the explanation of CanStop names, as Plan.HintFlags does.
func (s Status) CanStopFlags() []string {
	_, why := s.canStop()
	return why.Flags()
}

func (s Status) canStop() (may bool, why advice.Advice) {
	s.Self = cmp.Or(s.Self, s.namesake) // a question does no harm, so any machine may ask it for a member
	c := s.Cluster
	m, listed := c.member(s.Self)
	may, why = s.mayStopIfConfirmed()
	switch inFlight, held := c.isLockedByOther(Policy{}.withIdentityOf(m)), c.awaitRestartLock(m); {
	case !may || !listed || m.Learner:
	case inFlight && c.Lock.Unclear != "":
		return false, advice.Of("it is not known whether another host is about to stop its etcd: %s", c.Lock.Unclear)
	case inFlight && c.Lock.Purpose == ToStop:
		return false, advice.Of("host %q stops its etcd first: run `elastic-etcd hold`, "+
			"which waits until that etcd is back", c.Lock.Name)
	case inFlight && c.Lock.Purpose == ToDefragment:
		return false, advice.Of("host %q is defragmenting its member: run `elastic-etcd hold`, "+
			"which waits until it has finished", c.Lock.Name)
	case inFlight && c.Lock.Purpose == ToCompare:
		return false, advice.Of("host %q is comparing the hashes of the members: run `elastic-etcd hold`, "+
			"which waits until it has finished", c.Lock.Name)
	case held != nil:
		return false, advice.Of("host %q stops its etcd first: %s", c.RestartLock.Name, held.Advice())
	}

	return may, why
}

// mayStop assumes that the list of members is correct.
func (s Status) mayStop() (may bool, why advice.Advice) {
	c := s.Cluster
	m, listed := c.member(s.Self)
	left := c.healthyCountWithout(m)
	needed := quorum(s.Voters)
	switch {
	case !listed && !s.Identified && s.namesake != 0:
		return false, advice.Of("this host's settings name member %s, which runs on another machine "+
			"(if an etcd runs here, pass its %s, or --unit)", s.namesake, flagDataDir)
	case !listed && !s.Identified:
		return false, advice.Of("it is not known which member belongs to this host (pass %s or %s, or --unit)", flagDataDir, flagPeerURLs)
	case !listed:
		return true, advice.Of("this host is not a member of cluster %s", c.ID)
	case m.Learner:
		return true, advice.Of("this host's member %s is a learner and does not vote", describe(m))
	case c.network().needsForQuorum(m, s.Voters):
		return false, advice.Of("%s", c.network().whyNeededForQuorum(m))
	}

	text := advice.Of("%d of %d voters would remain healthy, and the quorum is %d", max(left, 0), s.Voters, needed)
	switch {
	case left >= needed:
		return true, advice.Of("%s%s", text, c.network().warningWithout(m))
	case c.network().hasClosedLeader():
		return false, advice.Of("%s: only the leader knows who else is healthy, and new connections to it fail", text)
	case s.Healthy < s.Voters:
		return false, advice.Of("%s: start the other members first (elastic-etcd status shows which)", text)
	}

	return false, advice.Of("%s: add a member first, or accept that the cluster has no quorum until this host is back", text)
}

// Hosts get new addresses as they are replaced, while --hosts stays as it was. The members do not need the list,
// because their data contains the addresses of the others. So nothing fails until a new host finds none of the
// listed hosts.

// hostsHint returns the addresses from --hosts, unless that flag is missing or is used to bootstrap.
func (o Observation) hostsHint() (Hint, bool) {
	return find(o.Hints, func(h Hint) bool { return h.Source == SourceHosts })
}

// withStaleHostsHint extends the hint of a host without data that finds no member.
func (o Observation) withStaleHostsHint(hint string) advice.Advice {
	_, isHint := o.hostsHint()
	hasHosts := isHint || o.Discovery.Source == SourceHosts
	if !hasHosts || o.Disk.State == DiskData {
		return advice.Text(hint)
	}
	return advice.Of("%s; if the hosts in --hosts have been replaced, that list is out of date: "+
		"`elastic-etcd status` on a member shows the current hosts", hint).On(advice.AnyMember)
}

// StaleHosts describes an outdated --hosts: fewer than a quorum of the members are in the list. The cluster may outlive
// all of those members, and a new host would then not find it.
type StaleHosts struct {
	// Listed counts the entries of --hosts, and Members how many of them are members.
	Listed, Members int
	// Size is the size that is stored in the cluster or, if there is none, Policy.Size, but at least the number of
	// voters. The other fields are copied from the Policy. A new host needs the same settings.
	Size      int
	HasSecret bool
	HasHook   bool
}

// staleHosts returns nil if --hosts is up to date, or if another source may lead a new host to the cluster.
func (o Observation) staleHosts(p Policy, c Cluster) *StaleHosts {
	hint, isHint := o.hostsHint()
	var listed []string
	switch {
	case o.Discovery.Source == SourceHosts && len(o.Hints) == 0:
		listed = o.Discovery.peerURLs()
	case isHint && len(o.Hints) == 1 && o.Discovery.Kind == "":
		listed = hint.PeerURLs
	default:
		return nil
	}

	members := count(listed, func(url string) bool {
		return slices.ContainsFunc(c.Members, func(m Member) bool { return onHosts(url, m.PeerURLs) })
	})

	answering := c.NamedAt // the list may have a name where the member has an address
	if p.Endpoints {
		answering -= members // these may have answered twice
	}

	members = max(members, answering)
	if members >= quorum(c.voterCount()) {
		return nil
	}

	size := p.Size
	if size > 0 { // the cluster may have outgrown it
		size = max(size, c.voterCount())
	}

	return &StaleHosts{
		Listed:    len(listed),
		Members:   min(members, len(listed)),
		Size:      cmp.Or(c.Size, size),
		HasSecret: p.HasSecret,
		HasHook:   p.HasHook,
	}
}

// LoginCount holds what the metrics of one member report about logins.
type LoginCount struct {
	Served float64 // logins since its start
	Uptime time.Duration
	Heap   int64 // in bytes
}

// KeptLogins estimates the memory that simple auth tokens take on each member. The zero value means
// that it is harmless or unknown.
type KeptLogins struct {
	TTL        time.Duration
	Bytes      int64
	BytesAtTTL int64 // if the logins continue at their current rate
}

const (
	// loginBytes is about the memory that etcd needs for one token. One login a second then takes 12 GB in a year.
	loginBytes = 370
	// manyLoginBytes is reached after three days of one login a second.
	manyLoginBytes = 100 << 20
)

// EstimateLogins estimates the memory of the logins that have not expired. etcd has no metric for its tokens, but
// every login goes through the raft log, so each member keeps the tokens that any member has issued. A restart
// resets the counter of a member, which makes the estimate too low.
func EstimateLogins(counts []LoginCount, ttl time.Duration) KeptLogins {
	var kept, atTTL, heap float64
	for _, c := range counts {
		perTTL := c.Served * ttl.Seconds() / max(c.Uptime, time.Second).Seconds()
		kept += min(c.Served, perTTL) * loginBytes
		atTTL += perTTL * loginBytes
		heap = max(heap, float64(c.Heap))
	}

	// The members may be configured with a shorter TTL than this host assumes. Their heap is then smaller than the
	// estimate.
	if kept < manyLoginBytes || heap < kept/2 {
		return KeptLogins{}
	}

	const most = 1 << 60
	return KeptLogins{TTL: ttl, Bytes: int64(min(kept, most)), BytesAtTTL: int64(min(atTTL, most))}
}
