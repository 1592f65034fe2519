package joiner

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// decideWithoutQuorum decides for a host without data when no quorum answers. This is the only path that bootstraps a
// cluster. That other hosts are unreachable is never, by itself, a reason to bootstrap.
func (s searching) decideWithoutQuorum() *Plan {
	if s.o.Discovery.Kind == "" {
		return s.decideWithoutDiscovery()
	}
	return first(s.checkDiscovery, s.awaitUserOfToken, s.decideAsInitialMember)
}

// decideAsInitialMember validates the registrations, and decides by whether the list of initial members is complete.
func (s searching) decideAsInitialMember() *Plan {
	list, err := initialMembersOf(s.o.Discovery)
	switch {
	case err != nil && s.o.Discovery.Listed() && s.o.seesStartedMember(): // once a quorum answers, the list is not needed
		return waitForQuorum(s.o)
	case err != nil:
		_, registered := s.o.Discovery.entry(Registration(s.p.Name, s.p.PeerURLs, s.o.Discovery.Token).Key)
		return refuse(DiscoveryInvalid, err.Error(), s.o.Discovery.invalidHint(registered))
	}

	f := bootstrapping{s.p, s.o, list, Registration(s.p.Name, s.p.PeerURLs, s.o.Discovery.Token)}
	switch {
	case list.isStatic:
		return f.decideFromList()
	case list.isComplete():
		return f.decideWithFullList()
	}

	return f.decideWithFreeSlots()
}

func (s searching) decideWithoutDiscovery() *Plan {
	if !s.p.Endpoints && len(s.o.Hints) == 0 {
		data := "this host has no data"
		bySetup := advice.Of("run elastic-etcd setup --secret-file with the cluster's secret, and with its hosts " +
			"(the initial members of a new cluster add --new)")
		var form *advice.Form
		if s.p.DataDir == "" { // status and evict need none
			form = notSetUpForm
			data = "no data directory is given"
			bySetup = advice.Of("run this as root on a host that was configured with elastic-etcd setup, " +
				"or pass the same --hosts=LIST as there")
		}
		plan := Plan{
			Step:   StepRefuse,
			Reason: NotConfigured,
			Exit:   ExitNotConfigured,
			Text:   "no source of members is configured, and " + data,
		}
		return plan.WithHint(advice.Of("%s; or pass %s=URL, another source of members (elastic-etcd help options lists them), "+
			"or %s=URL[,URL]", bySetup, flagDiscovery, flagEndpoints)).withForm(form)
	}

	return waitForQuorum(s.o)
}

// checkDiscovery handles a discovery service that fails or does not know the token.
func (s searching) checkDiscovery() *Plan {
	hasOtherSources := s.p.Endpoints || len(s.o.Hints) > 0
	switch d := s.o.Discovery; {
	case d.Error != "" && s.o.seesStartedMember():
		// The discovery service fails, but a cluster exists, and this host can join it without the service.
		return waitForQuorum(s.o)
	case d.Refuses && !hasOtherSources:
		return refuse(DiscoveryRefused, "the discovery service rejects this host: "+d.Error,
			"check the user, password, CA, certificate and key for discovery, and the name in the certificate of the service")
	case d.Error != "":
		return s.o.Discovery.waitForDiscovery()
	case d.Missing && hasOtherSources: // they may lead to the cluster later
		return wait(DiscoveryMissing, fmt.Sprintf("the discovery service does not know %s, "+
			"and no quorum answers at the other configured addresses%s", strings.TrimPrefix(d.Name(), "discovery "), s.o.failureRemark()),
			advice.Of("start the members at the configured addresses (%s, or another source of members); a new token would create a second cluster", flagEndpoints))
	case d.Missing:
		return refuse(DiscoveryMissing, fmt.Sprintf("the discovery service does not know %s", strings.TrimPrefix(d.Name(), "discovery ")),
			advice.Of("check the token for a typing mistake; if the service has lost it and the cluster exists, "+
				"name its members (%s) and their number (%s): a new token would bootstrap a second cluster; "+
				"otherwise %s", flagEndpoints, flagClusterSize, createTokenHint))
	}

	return nil
}

var createTokenHint = advice.Of("create a token and pass the same one to all hosts: `elastic-etcd discovery new`")

func (d Discovery) invalidHint(registered bool) advice.Advice {
	switch {
	case d.Kind == KindSRV:
		return advice.Of("correct the records in DNS")
	case d.Listed():
		return advice.Of("correct the list, on all hosts")
	case d.Invalid != "":
		return createTokenHint
	}
	if !registered {
		return advice.Of("an invalid registration permanently occupies a slot of the token, "+
			"and this host has not registered yet: %s", createTokenHint)
	}
	return advice.Of("an invalid registration permanently occupies a slot of the token: %s", createTokenHint)
}

// bootstrapping holds the input of a host whose discovery source has valid registrations.
type bootstrapping struct {
	p        Policy
	o        Observation
	list     initialMembers
	ownEntry Entry
}

// decideWithFreeSlots handles a token with free slots. A bootstrap requires all slots to be filled, so no cluster exists
// yet, unless the discovery service has lost registrations.
func (b bootstrapping) decideWithFreeSlots() *Plan {
	return first(
		b.awaitStartedCluster,
		b.checkNotRenamed,
		b.checkMayRegister,
		b.checkRegistrationKept,
		b.takeSlot,
	)
}

// awaitStartedCluster waits for a quorum if a member has run, because a cluster exists in that case.
func (b bootstrapping) awaitStartedCluster() *Plan {
	if !b.o.seesStartedMember() {
		return nil
	}
	return waitForQuorum(b.o)
}

// checkMayRegister refuses a name or peer URL that is taken, and checks a host that has not registered yet.
func (b bootstrapping) checkMayRegister() *Plan {
	// In a bucket, the registration waits instead, until the other host has proved to be gone.
	if err := b.list.checkConflict(b.ownEntry); err != nil && b.o.Discovery.Kind != KindBucket {
		return b.refuseName(err.Error(), advice.Of("set a unique name and unique peer URLs for this host (%s, %s): "+
			"it has not registered, so the token remains usable", flagName, flagPeerURLs))
	}
	if _, registered := b.o.Discovery.entry(b.ownEntry.Key); registered {
		return nil
	}
	return first(b.checkBeforeRegistering, b.checkNoHangingServer)
}

// takeSlot writes the bootstrap record, then registers this host, and then waits for the other initial members.
func (b bootstrapping) takeSlot() *Plan {
	_, registered := b.o.Discovery.entry(b.ownEntry.Key)
	hasSlot := b.hasRecord() && registered
	if plan := b.checkTokenIsUnused(); plan != nil && !hasSlot {
		return plan
	}

	switch {
	case hasSlot:
		return wait(InitialMembersMissing, fmt.Sprintf("%d of %d initial members registered (%s)%s", len(b.list.peers), b.list.size, b.list.names(), b.sizeNote()),
			"start the other initial members with the same discovery URL")
	case b.hasRecord():
		return &Plan{
			Step:   StepRegister,
			Reason: InitialMemberRegister,
			Entry:  &b.ownEntry,
			Text:   fmt.Sprintf("%d of %d initial members registered: registering this host%s", len(b.list.peers), b.list.size, b.sizeNote()),
		}
	case b.hasSpentRecord():
		// This host's etcd may have run under this token, so the free slots do not prove that there is no cluster.
		return b.waitAfterLostDisk()
	}

	return &Plan{
		Step:   StepRecord,
		Reason: InitialMemberRecord,
		Entry:  &b.ownEntry,
		Text:   fmt.Sprintf("this host can be initial member %d of %d: recording that its etcd never ran%s", len(b.list.peers)+1, b.list.size, b.sizeNote()),
	}
}

// checkNotRenamed refuses an initial member whose name or address changed before its etcd first ran. A second
// registration would take the slot of another host, and the first registration would belong to a member that never
// starts.
func (b bootstrapping) checkNotRenamed() *Plan {
	r := b.o.Disk.Record
	if r == nil || r.Spent || !r.Registered || r.Token != b.list.token {
		return nil
	}
	i := slices.Index(b.list.ids, r.MemberID)
	if i < 0 || Registration(b.list.peers[i].Name, b.list.peers[i].URLs, b.list.token) == b.ownEntry {
		return nil
	}
	was := b.list.peers[i]
	return b.refuseName(fmt.Sprintf("%s: this host registered as %q at %q, but is now configured as %q at %q",
		b.list.source, was.Name, was.URLs, b.p.Name, b.p.PeerURLs),
		advice.Of("set the former name and peer URLs again (%s, %s), or %s", flagName, flagPeerURLs, createTokenHint))
}

// refuseName refuses the name of this host, unless the host may still get another name.
func (b bootstrapping) refuseName(text string, hint advice.Advice) *Plan {
	return cmp.Or(b.p.checkRealName(), refuse(NameInUse, text, hint))
}

// sizeNote explains a --cluster-size that differs from the number of initial members.
func (b bootstrapping) sizeNote() string {
	if !b.p.hasConfiguredSize() || b.p.Size == b.list.size {
		return ""
	}
	return fmt.Sprintf("; --cluster-size=%d does not change the number of initial members, which is set by %s: "+
		"it applies only to hosts that join later", b.p.Size, b.list.source)
}

// hasRecord reports whether the bootstrap record proves that this host's etcd never ran under this token. A host writes
// that record into its data directory before it bootstraps. The record is spent once etcd may have run.
func (b bootstrapping) hasRecord() bool {
	id, err := ParseID(b.ownEntry.Key)
	return err == nil && b.o.Disk.hasUnspentRecordOf(id) && b.o.Disk.Record.Token == b.list.token
}

// hasSpentRecord reports whether this host has already run as an initial member under this discovery token.
func (b bootstrapping) hasSpentRecord() bool {
	r := b.o.Disk.Record
	return r != nil && r.Spent && r.Token == b.list.token
}

// decideWithFullList handles a token without free slots. The cluster may already exist.
func (b bootstrapping) decideWithFullList() *Plan {
	switch {
	case !b.list.has(b.ownEntry):
		return b.decideAsSurplusHost()
	case !b.hasRecord():
		return b.waitAfterLostDisk()
	}

	return first(b.checkViewsMatchList, b.emitBootstrap)
}

// checkRegisteredSchemes refuses if all registered URLs use http and this host uses https. Such a host never contacts
// http addresses (docs/internals/strategies.md), so it would wait forever.
func (b bootstrapping) checkRegisteredSchemes() *Plan {
	_, https := findURL(b.p.PeerURLs, func(u *url.URL) bool { return u.Scheme == "https" })
	if !https || b.p.Endpoints || len(b.o.Views) > 0 {
		return nil
	}
	plan := checkScheme(b.p, registeredURLs(b.o.Discovery.Entries), "http", "https")
	if plan != nil {
		plan = plan.WithHint(advice.Of("%s; or, if the members have moved to https, pass %s=https://MEMBER:2379", plan.Advice(), flagEndpoints))
	}
	return plan
}

// decideAsSurplusHost handles a host that is not among the initial members because it registered too late. It waits for
// their cluster.
func (b bootstrapping) decideAsSurplusHost() *Plan {
	if plan := first(b.awaitStartedCluster, b.checkNotRenamed, b.checkRegisteredSchemes); plan != nil {
		return plan
	}
	return wait(ClusterUnreachable, fmt.Sprintf("%d initial members registered (%s), and this host is not one of them: it waits for their cluster%s",
		b.list.size, b.list.names(), b.o.failureRemark()), b.p.absentClusterHint(b.o.Discovery, "start the initial members"))
}

// absentClusterHint returns the hint for a host whose token has a cluster that does not answer. In a group, the initial
// members may have been replaced long ago.
func (p Policy) absentClusterHint(d Discovery, withoutGroup string) string {
	const inGroup = "boot the hosts that were the last members; if all of them are destroyed, suspend the group's replacements, and restore a snapshot "
	switch {
	case !p.Group:
		return withoutGroup
	case d.Kind == KindBucket && p.HasSecret:
		return inGroup + "from your own machine, with the elastic-etcd restore --remote command that status prints there (docs/group.md)"
	}
	return inGroup + "on one host (docs/group.md)"
}

func (b bootstrapping) checkViewsMatchList() *Plan {
	for _, v := range b.o.Views {
		if plan := b.checkViewMatchesList(v); plan != nil {
			return plan
		}
	}
	return nil
}

// checkViewMatchesList returns a plan if a running member contradicts the list of initial members.
func (b bootstrapping) checkViewMatchesList(v View) *Plan {
	if !b.list.isServedBy(v) {
		text := fmt.Sprintf("%s serves cluster %s, not cluster %s of the %d initial members", v.From, v.ClusterID, b.list.clusterID(), b.list.size)
		return wait(InitialMembersDiffer, text, "check whether another cluster uses the address of an initial member")
	}

	for _, m := range v.Members {
		if m.ID.String() == b.ownEntry.Key && m.Started() {
			// A member has seen this host's etcd run, which outweighs the bootstrap record.
			return b.waitAfterLostDisk()
		}
	}

	return nil
}

func (b bootstrapping) emitBootstrap() *Plan {
	return &Plan{
		Step:   StepEmit,
		Reason: Found,
		Text: fmt.Sprintf("all %d initial members %s (%s): bootstrapping cluster %s%s",
			b.list.size, b.list.pluralVerb(), b.list.names(), b.list.clusterID(), b.sizeNote()),
		Config: b.p.etcdConfig(StateNew, b.list.peers, b.list.token),
	}
}

// waitAfterLostDisk handles an initial member that cannot prove that its etcd never ran. If it bootstrapped again, it
// would take part in a quorum without the writes that it once acknowledged.
//
// For example, n1 and n2 have acknowledged a write, and n1 then loses its disk. If n1 started afresh while n2 is
// down, n1 and n3 would be a quorum that does not have the write.
//
// Once the other initial members have a quorum, this host is replaced automatically. They may only be down
// temporarily, so the plan is a wait.
func (b bootstrapping) waitAfterLostDisk() *Plan {
	is := "this host is an initial member of " + b.list.source
	if !b.list.has(b.ownEntry) {
		is = "this host has a bootstrap record that is already used, but no registration in " + b.list.source
	}

	otherwise := advice.Of("if the cluster never ran, or all disks are lost, use a new token")
	if b.list.isStatic {
		otherwise = advice.Of("if all disks are lost, pass a snapshot to elastic-etcd restore")
	}

	return wait(InitialMemberLostDisk, fmt.Sprintf("%s; its data directory %q has no WAL, and no record proves that its etcd never ran", is, b.p.DataDir),
		advice.Of("start the other initial members: once they have a quorum, this host joins as a new member; %s",
			otherwise))
}

// A discovery service that was restored from an older copy has lost registrations. If other hosts took the freed
// slots, they would bootstrap a second cluster with the same token. A host that has its bootstrap record can detect
// this.

// registrationLostAfter is how long a registration must be missing before it counts as lost. A replica of the discovery
// service may lag behind.
const registrationLostAfter = Duration(10 * time.Second)

// HasForgotten reports whether the discovery service acknowledged this host's
// registration earlier, and answers without it now. That is normal in a bucket, where hosts must register again.
func (o Observation) HasForgotten() bool {
	d, r := o.Discovery, o.Disk.Record
	if r == nil || !r.Registered || r.Spent || !d.hasRegistrations() || r.Token != d.Token || d.Error != "" || d.Missing || d.Invalid != "" {
		return false
	}
	_, registered := d.entry(r.MemberID.String())
	return !registered && d.Kind != KindBucket
}

// checkRegistrationKept prevents a host from registering again after its registration was lost.
func (b bootstrapping) checkRegistrationKept() *Plan {
	if !b.o.HasForgotten() || !b.hasRecord() {
		return nil
	}
	text := fmt.Sprintf("%s has lost the registration of this host, although it had acknowledged that registration", b.list.source)
	if b.o.Forgotten < registrationLostAfter {
		return watch(text + ": waiting, because a replica of the service may be lagging")
	}
	return refuse(RegistrationLost, text+": the service was restored from an older copy, "+
		"or the token was deleted and created again. Initial members that registered earlier may be running",
		advice.Of("if one of them is running, pass its client URL: %s=URL; if none has ever run, "+
			"create a new token and pass it to all hosts: `elastic-etcd discovery new`", flagEndpoints))
}

// awaitUserOfToken handles a host without data whose token has a placeholder, while no quorum answers.
func (s searching) awaitUserOfToken() *Plan {
	cluster, used := s.o.Discovery.usedBy()
	switch {
	case !used:
		return nil
	case s.o.seesStartedMember():
		return waitForQuorum(s.o)
	}

	hint := s.p.absentClusterHint(s.o.Discovery, "start the members of that cluster")
	if s.o.Discovery.Kind == KindBucket && len(s.o.Discovery.peerURLs()) == 0 {
		hint = "the token has lost its addresses, and running members register again within a minute; if none is running, " + hint
	}

	return wait(ClusterUnreachable,
		fmt.Sprintf("%s is used by cluster %s: this host waits for that cluster%s", s.o.Discovery.Name(), cluster, s.o.failureRemark()), hint)
}

// checkTokenIsUnused keeps a host from taking a free slot if there is a sign that the token has had a cluster, so that
// the slot is free only because the discovery service has lost registrations. The host waits until the members have
// repaired the token.
func (b bootstrapping) checkTokenIsUnused() *Plan {
	hint := advice.Of("on a member of that cluster, run: `elastic-etcd maintain`").On(advice.AnyMember)
	if b.o.Heard {
		return wait(ClusterUnreachable,
			fmt.Sprintf("%s has free slots, but earlier in this run it was full or a cluster answered: this host does not bootstrap another cluster", b.list.source),
			advice.Of("%s; if there is no such cluster, try again", hint))
	}

	if server, found := b.registeredServer(); found {
		return wait(ClusterUnreachable,
			fmt.Sprintf("%s has free slots, but a server runs at the registered address %s, "+
				"and may be a member of a cluster that exists already: this host does not bootstrap another one (%s)",
				b.list.source, server.URL, server.Error),
			advice.Of("%s; if that server has nothing to do with this cluster, pass %s=%s",
				hint, flagUnrelated, format.ShellWord(server.URL)))
	}

	return nil
}

// registeredServer returns a registered peer URL at which a server denies access or hangs. elastic-etcd starts no etcd
// while a token has free slots. An etcd that has registered without elastic-etcd hangs until the token is full, but that
// does not happen in a group or in a cluster with a secret.
func (b bootstrapping) registeredServer() (Failure, bool) {
	registered := b.o.Discovery.peerURLs()
	return find(b.o.Failures, func(server Failure) bool {
		at := []string{server.URL}
		hangsUnexpectedly := server.Hangs && (b.p.Group || b.p.HasSecret)
		isOtherHost := overlap(registered, at) && !overlap(slices.Concat(b.p.PeerURLs, b.p.Unrelated), at)
		return isOtherHost && (server.Denied != "" || hangsUnexpectedly)
	})
}

// checkBeforeRegistering returns a refusal if this host must not register as an initial member. A registration occupies
// its slot permanently, even if other hosts cannot reach its address.
func (b bootstrapping) checkBeforeRegistering() *Plan {
	var others []string
	for _, p := range b.list.peers {
		others = append(others, p.URLs...)
	}
	disk, own := b.o.Disk, b.o.Preflight
	return first(own.checkSettingsSyntax, disk.checkWritable, disk.checkDiskSpace, own.checkDeliverable,
		b.checkExplicitAddress, b.checkRealName,
		func() *Plan { return checkAddressReachable(b.p, others) },
		func() *Plan { return checkScheme(b.p, others, "http", "https") },
		own.checkCertificateUsable, own.checkStartable, own.checkNamesResolve, b.checkMembersDialable)
}

// checkRealName is Policy.checkRealName for an initial member. Any name is allowed for the only initial member, and in a
// static list.
func (b bootstrapping) checkRealName() *Plan {
	if b.list.size < 2 || b.list.isStatic {
		return nil
	}
	return b.p.checkRealName()
}

// checkMembersDialable refuses to register if an initial member has an address that the others cannot reach, because
// that cluster would never start.
func (b bootstrapping) checkMembersDialable() *Plan {
	for _, p := range b.list.peers {
		if !overlap(p.URLs, b.p.PeerURLs) && areAllUndialable(p.URLs, b.p.PeerURLs) {
			return refuse(MemberUndialable,
				fmt.Sprintf("%s: initial member %q is at %q: other hosts cannot reach this address", b.list.source, p.Name, p.URLs),
				advice.Of("on that host, pass %s=http://ADDRESS:2380; %s", flagPeerURLs, b.o.Discovery.invalidHint(true)))
		}
	}
	return nil
}

// checkExplicitAddress refuses to bootstrap a cluster of several members without an explicit, reachable peer URL. For a
// cluster on one machine, the administrator sets the loopback address explicitly.
func (b bootstrapping) checkExplicitAddress() *Plan {
	if b.list.size < 2 {
		return nil
	}
	text := fmt.Sprintf("this host would be one of %d initial members", b.list.size)
	if b.p.Defaulted && !b.list.isStatic {
		return refuseWithoutAddress(b.p, text+", but no peer URL is configured: it would advertise etcd's default "+b.p.PeerURLs[0])
	}
	if own, bad := findURL(b.p.PeerURLs, func(u *url.URL) bool { return isUnspecifiedURL(u) || isUndialableURL(u) }); bad {
		return refuseWithoutAddress(b.p, fmt.Sprintf("%s, but it would advertise %s: other hosts cannot reach this address", text, own))
	}
	return nil
}

func refuseWithoutAddress(p Policy, text string) *Plan {
	return refuse(AdvertiseLoopback, text,
		p.addressHint("initial members", " (for a cluster on one machine: http://localhost:PORT)"))
}

// These rules interpret the addresses that do not answer an initial member, as Former does for a restore. A port
// that accepts a connection and then says nothing may be a member that hangs, and that has writes which this host
// has acknowledged. A port counts as unreachable only if the connection is refused or never established.

// checkNoHangingServer keeps an initial member without a record from bootstrapping while a server hangs that may be a
// member.
func (b bootstrapping) checkNoHangingServer() *Plan {
	hung := b.o.hungPorts(b.p)
	if len(hung) == 0 {
		return nil
	}
	return wait(ClusterUnreachable,
		fmt.Sprintf("%s: a server at %s accepts connections and does not answer, so it may be a member of a cluster that exists already: "+
			"this host does not bootstrap another one", b.list.source, hung[0].URL),
		advice.Of("if that is an etcd that hangs, restart it; if it has nothing to do with this cluster, pass %s=%s", flagUnrelated, format.ShellWord(hung[0].URL)))
}

// hungPorts returns the ports that hang and may belong to a member that has run.
func (o Observation) hungPorts(p Policy) (hung []Failure) {
	for _, f := range o.Failures {
		if f.Hangs && o.mayHideMember(p, f) && !o.isPortIdentified(f) {
			hung = append(hung, f)
		}
	}
	return hung
}

// mayHideMember reports whether an initial member has to expect another member at a failed address.
func (o Observation) mayHideMember(p Policy, f Failure) bool {
	switch {
	case overlap(slices.Concat(p.PeerURLs, p.Unrelated), []string{f.URL, f.For}):
		return false
	case f.For != "" && !o.unreachedAt(f.For): // the client port is a guess, and the peer port is better evidence
		return false
	case o.Discovery.hasRegistrations():
		// Registered addresses are exempt, because an etcd that has registered without elastic-etcd keeps both ports
		// open, and does not answer until the token is full. That is safe: a registered host that has lost its disk has
		// no bootstrap record, so it does not bootstrap anyway.
		return f.Named && !onHosts(f.URL, o.Discovery.peerURLs())
	}
	return true
}

// isPortIdentified reports whether an answer shows what is running at a port that hangs. Until it has a quorum, the etcd
// of another initial member answers only at its peer port. Its member list has no client URLs yet, so any answer is
// accepted as the explanation for a client port that hangs.
func (o Observation) isPortIdentified(f Failure) bool {
	peers := o.Discovery.peerURLs()
	for _, h := range o.Hints {
		peers = append(peers, h.PeerURLs...)
	}
	atPeerPort := overlap(peers, []string{f.URL})
	return slices.ContainsFunc(o.Views, func(v View) bool { return !atPeerPort || sameURL(v.From, f.URL) })
}

// stoppedHanging reports whether a port that hung no longer does, although it has not answered. Its etcd may be
// restarting.
func (o Observation) stoppedHanging(hung Failure) bool {
	stillHangs := slices.ContainsFunc(o.Failures, func(f Failure) bool { return f.Hangs && f.URL == hung.URL })
	return !stillHangs && !o.isPortIdentified(hung)
}

func (o Observation) unreachedAt(url string) bool {
	return slices.ContainsFunc(o.Failures, func(f Failure) bool { return f.Unreached && sameURL(f.URL, url) })
}
