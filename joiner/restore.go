package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Restoring describes the restore that an operator has requested.
type Restoring struct {
	File string `json:"file"`
	// Path is the absolute path of File, if that is a relative one.
	Path string `json:"path,omitempty"`
	// State names the revision, the time and the age of the keys, for messages.
	State string `json:"state,omitempty"`
	// Flags holds the flags with which a command restores the same data from File, quoted for a shell, each followed by a space.
	Flags string `json:"flags,omitempty"`
	// Version is the version of the data in the snapshot.
	Version Version `json:"version"`
	// Members counts the members in the snapshot.
	Members int `json:"members,omitempty"`
	// Cluster is the former cluster, or zero if the file name does not contain its ID, and Member is one of its
	// members. They are used to detect whether another host has already restored a snapshot of that cluster.
	Cluster ID `json:"cluster,omitzero"`
	Member  ID `json:"member,omitzero"`
	// Token is a new cluster token. With it, the restored cluster and its member get IDs
	// that no former member knows.
	Token string `json:"token"`
	// Signs reports that this host has a secret, with which it can sign a Succession.
	Signs bool `json:"signs,omitempty"`
	// Repeated reports that this host's data is the result of the same command.
	Repeated bool `json:"repeated,omitempty"`
	// OnNewHost reports that this host has never had data, so the other hosts are probably new too.
	OnNewHost bool `json:"on_new_host,omitempty"`
	// WasMember reports that this host has recorded the members of a cluster, or has a file for all hosts, so the other hosts are probably set up.
	WasMember bool `json:"was_member,omitempty"`
	// SetupFlags holds further flags for the setup of those hosts, quoted for a shell, each preceded by a space.
	SetupFlags string `json:"setup_flags,omitempty"`
	// UnitDataDir is the data directory of etcd's unit, if the snapshot is restored into another one.
	UnitDataDir string `json:"unit_data_dir,omitempty"`
	// UnitStaysBlocked reports that a drop-in makes each start of the unit fail, and that the restore will not remove it,
	// because the unit may use another data directory.
	UnitStaysBlocked bool `json:"unit_stays_blocked,omitempty"`
}

func (r Restoring) describe() string {
	if r.State == "" {
		return fmt.Sprintf("the snapshot %q", r.File)
	}
	return fmt.Sprintf("the snapshot %q (%s)", r.File, r.State)
}

// LeavesBehind returns the clusters whose members must stay down after this restore: that of the snapshot, and that of
// d, the data which this host had. The two differ if an earlier restore is repeated. The result also includes the
// clusters that earlier restores left behind, because each of them may still have members on other hosts.
func (r Restoring) LeavesBehind(d Disk) []ID {
	ids := append([]ID{r.Cluster, d.ClusterID}, d.Restore.Former...)
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id ID) bool { return id == 0 })
}

// DecideRestore returns the next plan of a host that creates a new cluster from a snapshot. It is a pure function,
// like Decide. The last plan emits the configuration with which the data is restored.
func DecideRestore(p Policy, o Observation) Plan {
	return *explain(restoring{p, o}.decide(), o.Disk.nameArchives)
}

// restoring holds the input of a host that restores the snapshot in Policy.Restore.
type restoring struct {
	p Policy
	o Observation
}

func (r restoring) decide() *Plan {
	return first(
		r.o.Disk.Unmounted.refusal,
		r.reportRunningRestore,
		r.checkFormerStopped,
		r.checkFormerMembers,
		r.checkNoOtherRestore,
		r.checkBeforeRestore,
		r.checkBeforeSuccession,
		r.reportUnstartedRestore,
		r.archiveForRestore,
		r.restoreUnderToken,
		func() *Plan { return r.emitRestore(r.p.Restore.Token) },
	)
}

// checkFormerStopped refuses while a member of the former cluster, or of a cluster that was restored from it, is
// running or may be running. A member without a quorum counts too, because the others may come back.
func (r restoring) checkFormerStopped() *Plan {
	former := func(id ID, named bool) bool {
		isConfigured := named || r.o.Discovery.LeadsTo(id)
		isRelated := isConfigured && !r.p.isUnrelated(id)
		return id == r.o.Disk.ClusterID || isRelated
	}

	for _, c := range r.o.Clusters {
		if former(c.ID, c.Named) {
			return refuse(RestoreRunning, fmt.Sprintf("cluster %s has a quorum (%s): a restored cluster would be a second one", c.ID, c.Witnesses),
				advice.Of("start etcd on the hosts that are down%s; to get keys back without an outage, add --keys=PREFIX; restore only if the data of that cluster is wrong, "+
					"and stop etcd on all hosts first%s", r.p.systemctlHint("start"), r.unrelatedClusterHint(c.ID)))
		}
	}

	if r.o.Disk.Running {
		return refuse(RestoreRunning, fmt.Sprintf("etcd is running on the data directory %q: nothing is restored", r.p.DataDir), r.stopAllHint())
	}

	for _, v := range r.o.Views {
		if former(v.ClusterID, v.Named) {
			return r.refuseRunningMember(v.ClusterID, v.From)
		}
	}

	return nil
}

func (r restoring) refuseRunningMember(cluster ID, at string) *Plan {
	return refuse(RestoreRunning, fmt.Sprintf("a member of cluster %s is running at %s: "+
		"together with other old members it could regain a quorum, and run alongside the restored cluster", cluster, at),
		advice.Of("%s%s", r.stopAllHint(), r.unrelatedClusterHint(cluster)))
}

func (r restoring) stopAllHint() advice.Advice {
	return advice.Of("%sstop etcd on all hosts, then restore again%s",
		r.p.suspendFirstHint(), r.p.systemctlHint("stop"))
}

// unrelatedClusterHint returns the advice for restoring a copy of a running cluster, for example for a staging site. It
// returns none on a host that has the data of that cluster.
func (r restoring) unrelatedClusterHint(cluster ID) advice.Advice {
	if cluster == r.o.Disk.ClusterID {
		return nil
	}
	return advice.Of("; if that cluster should keep running, and has different clients than the restored cluster, pass %s=%s", flagUnrelated, cluster)
}

// checkFormerMembers applies Former.MayRun to the cluster of the snapshot and to the cluster of this host's
// data. The two differ if an earlier restore is repeated.
func (r restoring) checkFormerMembers() *Plan {
	seen := slices.Concat(r.o.Sightings, r.denyingServers())
	for _, cluster := range []ID{r.p.Restore.Cluster, cmp.Or(r.o.Disk.ClusterID, r.p.Restore.Cluster)} {
		former := Former{Cluster: cluster, Members: (Cluster{Members: r.p.Former}).ids(), Unrelated: r.p.Unrelated}
		switch s, found := former.MayRun(seen); {
		case !found:
		case s.Cluster == 0:
			return r.refuseUnidentified(s)
		case s.Cluster == r.o.Disk.ClusterID || !r.p.isUnrelated(s.Cluster):
			// --unrelated never excuses the cluster whose data this host has.
			return r.refuseRunningMember(s.Cluster, s.URL)
		}
	}
	return nil
}

// unidentifiedRefusal refuses because of a server that does not reveal its cluster. The refusal is final if the
// server denies access. A server that hangs may still answer or exit by itself.
func (s Sighting) unidentifiedRefusal() *Plan {
	text, hint := s.unidentifiedWarning()
	if s.Denied != "" {
		return refuse(RestoreRunning, text, hint)
	}
	return refuseForNow(RestoreRunning, text, hint)
}

// denyingServers returns additional servers that deny access, such as those at guessed client ports. It skips only
// addresses that are listed by other clusters alone, because these cannot lead to a former member.
func (r restoring) denyingServers() (seen []Sighting) {
	former := func(id ID) bool {
		return id == r.o.Disk.ClusterID || id == r.p.Restore.Cluster || r.o.Discovery.LeadsTo(id)
	}
	for _, f := range r.o.Failures {
		asked := slices.ContainsFunc(r.o.Sightings, func(s Sighting) bool { return s.URL == f.URL })
		mayBeFormer := f.Named || len(f.Of) == 0 || slices.ContainsFunc(f.Of, former)
		if !asked && f.Denied != "" && mayBeFormer {
			seen = append(seen, Sighting{URL: f.URL, For: strings.Fields(f.For), Error: f.Error, Denied: f.Denied})
		}
	}
	return seen
}

// checkNoOtherRestore refuses if a cluster answers that is, or may be, another restore of the same cluster.
func (r restoring) checkNoOtherRestore() *Plan {
	for _, mark := range r.o.markers(r.p) {
		switch {
		case mark.Restored == 0 || r.p.isUnrelated(mark.Restored):
		case mark.Unread != "":
			text, hint := mark.unreadableWarning()
			return refuseForNow(RestoreRunning, "a restored cluster could be a second one: "+text, hint)
		default:
			return refuse(RestoreRunning, fmt.Sprintf("another host has restored a snapshot of the same cluster as cluster %s, "+
				"according to %s: restoring here would create a second cluster", mark.Restored, mark.From),
				fmt.Sprintf("to join that cluster as a new member, do what elastic-etcd restore printed on that host; "+
					"to restore this snapshot instead, stop etcd at %s first", mark.From.URL))
		}
	}

	return nil
}

// FormerMembers returns the members that a restore probes: those in this host's data and those in the snapshot. A
// trial restore at localhost does not compete with members on other hosts, so it does not probe them, and neither does a copy.
func (p Policy) FormerMembers(d Disk) []Member {
	if p.copiesRunningCluster(d) {
		return d.Members
	}
	return append(slices.Clip(d.Members), filter.Drop(p.Former, p.isTrialAwayFrom)...)
}

// isTrialAwayFrom reports whether this restore is a trial at localhost, and the member is on another host.
func (p Policy) isTrialAwayFrom(m Member) bool {
	atLocalhost := func(urls []string) bool {
		return !slices.ContainsFunc(urls, func(u string) bool { return !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, hostOf(u)) })
	}
	return atLocalhost(p.PeerURLs) && !atLocalhost(m.PeerURLs)
}

// checkBeforeRestore refuses if etcd could not run on the restored data, or if other hosts could not join it.
func (r restoring) checkBeforeRestore() *Plan {
	if r.o.EtcdLacks != nil {
		return refuse(VersionSkew, r.o.EtcdLacks.Text, r.o.EtcdLacks.Hint)
	}
	if own, of := r.o.EtcdVersion, r.p.Restore.Version; own.Known() && !own.atLeast(of) {
		return refuse(VersionSkew, fmt.Sprintf("the snapshot %q was written by etcd %s, and this host has etcd %s", r.p.Restore.File, of, own),
			fmt.Sprintf("install etcd %s, or restore a snapshot of etcd %s", of, own))
	}
	if r.p.Defaulted && !r.staysOnOneMachine() {
		return refuseWithoutAddress(r.p, "no peer URL is configured: other hosts could not join the restored member at etcd's default "+r.p.PeerURLs[0])
	}
	return first(r.o.Disk.checkWritable, r.o.Disk.checkDiskSpace, func() *Plan { return checkAddressReachable(r.p, nil) },
		r.o.Preflight.checkCertificateUsable, r.o.Preflight.checkNamesResolve)
}

// archiveForRestore archives the data of the former member, if the operator has confirmed it.
func (r restoring) archiveForRestore() *Plan {
	if r.o.Disk.State == DiskFresh {
		return nil
	}

	text := fmt.Sprintf("the data directory %q has data", r.p.DataDir)
	if r.o.Disk.ClusterID != 0 {
		text = fmt.Sprintf("the data directory %q has the data of member %s of cluster %s", r.p.DataDir, r.o.Disk.MemberID, r.o.Disk.ClusterID)
	}

	switch {
	case r.o.Disk.NoArchive != "":
		return refuse(DataUnarchivable, fmt.Sprintf("%s, which cannot be archived: %s", text, r.o.Disk.NoArchive),
			"move older archives (*.removed-*) or other files elsewhere, then restore again")
	case !r.p.Consents:
		return refuse(RestoreUnasked, text+", which may be newer than "+r.p.Restore.describe()+": nothing is changed without --yes",
			advice.Of("to lose fewer writes, recover from this data: `elastic-etcd recover collect`; "+
				"to archive it and restore the snapshot: `elastic-etcd restore --yes %s%s`",
				advice.Shell(r.p.Restore.Flags), cmp.Or(r.p.Restore.Path, r.p.Restore.File)))
	}

	return &Plan{Step: StepArchive, Reason: Restore, RecordRun: !r.o.Discovery.isOnlyInitialMember(r.p), Text: text + ": archiving it, to restore the snapshot"}
}

// isOnlyInitialMember reports whether this host is or can be the only initial member of a token.
func (d Discovery) isOnlyInitialMember(p Policy) bool {
	mine := Registration(p.Name, p.PeerURLs, d.Token)
	return d.hasRegistrations() && d.Size == 1 && !slices.ContainsFunc(d.Entries, func(e Entry) bool { return e.Key != mine.Key })
}

// restoreUnderToken restores under a new token of size 1, by the rules of a bootstrap. The restored cluster then has
// the ID that is derived from this token, so all other hosts with the token join it.
func (r restoring) restoreUnderToken() *Plan {
	if !r.o.Discovery.isOnlyInitialMember(r.p) {
		return nil
	}
	plan := searching(r).decideWithoutQuorum()
	switch {
	case plan.Reason == Found:
		return r.emitRestore(r.o.Discovery.Token)
	case plan.Reason == InitialMemberLostDisk: // the token was used by a cluster that is gone
		return r.emitRestore(r.p.Restore.Token)
	}
	return plan
}

func (r restoring) emitRestore(token string) *Plan {
	return &Plan{
		Step:    StepEmit,
		Reason:  Restore,
		Cluster: InitialClusterID([]ID{InitialMemberID(r.p.PeerURLs, token)}),
		Text:    fmt.Sprintf("restoring %s as a new cluster with this host as its only member", r.p.Restore.describe()),
		Config:  r.p.etcdConfig(StateNew, []Peer{{Name: r.p.Name, URLs: r.p.PeerURLs}}, token),
	}
}

// SnapshotSources returns the members from which a snapshot can be taken, the best first: this host's own member,
// then the followers, then the leader, which is the busiest. A member whose data may be corrupt comes last, and one
// that has diverged is left out.
func (s Status) SnapshotSources() []ID {
	var best, leader, doubtful []ID
	for _, m := range s.Cluster.Members {
		switch {
		case m.Learner || !s.IsHealthy(m) || s.Divergence.Outvotes(m.ID):
		case slices.Contains(m.Alarms, "CORRUPT"):
			doubtful = append(doubtful, m.ID)
		case m.ID == s.Self:
			best = slices.Insert(best, 0, m.ID)
		case m.ID == s.Cluster.Leader:
			leader = append(leader, m.ID)
		default:
			best = append(best, m.ID)
		}
	}

	return slices.Concat(best, leader, doubtful)
}

// Restore and recover both have to answer one question: could a member of the lost cluster still be running? A
// server that does not reveal its cluster is assumed to be such a member. An address to which no connection can be made
// is assumed to have no such member, because a host that is powered off looks the same as one that is partitioned, and
// only the operator can tell them apart.

// Sighting is what a host finds at an address where a member of a lost cluster may run.
type Sighting struct {
	URL string `json:"url"`
	// For lists the peer URLs of the member that had this address.
	For []string `json:"for,omitempty"`
	// Cluster and Members are what the server reports. Cluster is zero if it reports nothing.
	Cluster ID       `json:"cluster_id,omitzero"`
	Members []Member `json:"members,omitempty"`
	// Error explains why the server reported nothing, and Denied is set if it denied access.
	Error  string `json:"error,omitempty"`
	Denied Reason `json:"bar,omitempty"`
	// Unreached reports that the address neither accepts nor refuses connections.
	Unreached bool `json:"unreached,omitempty"`
}

// Former describes the cluster that a restore or a recovery leaves behind.
type Former struct {
	// Cluster is its ID. If the ID is unknown, any cluster that lists one of Members is assumed to be the former
	// cluster.
	Cluster ID
	// Members lists the members that are left behind.
	Members []ID
	// Survivor is the member that a recovery keeps. A member list that contains it and none of Members belongs to
	// the recovered cluster.
	Survivor ID
	// Unrelated has the same meaning as in Policy.
	Unrelated []string
}

// MayRun returns a server that is a member of the former cluster or, if there is none, a server that may be one. In
// the second case its Cluster is zero.
func (f Former) MayRun(seen []Sighting) (Sighting, bool) {
	seen = filter.Drop(seen, f.dismisses)
	if s, runs := find(seen, f.runsAt); runs {
		return s, true
	}
	return find(seen, func(s Sighting) bool { return s.Cluster == 0 && !slices.ContainsFunc(seen, s.explainedBy) })
}

// dismisses reports whether a sighting is ignored. If the operator declares a member unrelated, that covers all its
// ports. The declaration does not cover a server at an old member's address that reports its cluster ID, because that
// ID can be compared with the ID of the former cluster.
func (f Former) dismisses(s Sighting) bool {
	isDeclaredUnrelated := overlap(f.Unrelated, append(slices.Clip(s.For), s.URL))
	isCheckable := len(s.For) > 0 && s.Cluster != 0
	isExcused := isDeclaredUnrelated && !isCheckable
	return s.Unreached || isExcused
}

func (f Former) runsAt(s Sighting) bool {
	old := slices.ContainsFunc(s.Members, func(m Member) bool { return slices.Contains(f.Members, m.ID) })
	if f.Survivor != 0 { // a learner lists no members, but its peer port does
		_, kept := memberIn(s.Members, f.Survivor)
		isOldList := old || !kept
		return s.Cluster == f.Cluster && len(s.Members) > 0 && isOldList
	}
	if f.Cluster == 0 {
		return old
	}
	return s.Cluster == f.Cluster
}

// explainedBy reports whether other is another port of the same server, and has reported its cluster.
func (s Sighting) explainedBy(other Sighting) bool {
	both := func(m Member) bool {
		urls := slices.Concat(m.PeerURLs, m.ClientURLs)
		return overlap(urls, []string{s.URL}) && overlap(urls, []string{other.URL})
	}
	isSameServer := overlap(s.For, []string{other.URL}) || slices.ContainsFunc(other.Members, both)
	return other.Cluster != 0 && isSameServer
}

// Doubt returns the message about a server that does not reveal its cluster, and a hint on how to resolve that.
func (s Sighting) Doubt() (text, hint string) {
	text, a := s.unidentifiedWarning()
	return text, a.String()
}

func (s Sighting) unidentifiedWarning() (text string, hint advice.Advice) {
	does, hint := "does not answer", advice.Of("if that is an old member, stop it, even if it hangs; "+
		"if it is not a member, pass %s=%s", flagUnrelated, format.ShellWord(s.URL))
	if s.Denied != "" {
		does, hint = "denies access to this host", advice.Of("%s, or let this host query it: %s", hint, deniedHint(s.Denied))
	}
	return fmt.Sprintf("a server runs at %s and %s, so it may be a member of the former cluster: %s", s.URL, does, s.Error), hint
}

// Unreached returns a warning about the peer URLs of old members that are only assumed to be powered off, or "".
func Unreached(seen []Sighting) string {
	var urls []string
	for _, s := range seen {
		if s.Unreached && slices.Contains(s.For, s.URL) {
			urls = append(urls, s.URL)
		}
	}
	if len(urls) == 0 {
		return ""
	}
	return fmt.Sprintf("no connection can be made to %q: these members are assumed to be powered off; "+
		"if they are only partitioned or paused, prevent them from coming back, or two clusters will accept writes", urls)
}

// CheckUnrelated returns an error unless a value of Policy.Unrelated is a cluster ID or a URL.
func CheckUnrelated(value string) error {
	_, noID := ParseID(value)
	if _, noURL := PeerURLs([]string{value}); noID != nil && noURL != nil {
		return fmt.Errorf("%q is neither the ID of a cluster nor a URL with a port", ShownURL(value))
	}
	return nil
}

// isUnrelated reports whether the operator has declared that a cluster has nothing to do with this host.
func (p Policy) isUnrelated(cluster ID) bool {
	return slices.ContainsFunc(p.Unrelated, func(value string) bool {
		id, err := ParseID(value)
		return err == nil && id == cluster
	})
}

// The instructions that follow a restore name only ports and units that are known, because a
// host may run several etcds, and the usual port or unit may belong to another cluster.

// Restored returns the last plan of a restore. Its NextSteps say how the other hosts join.
func Restored(p Policy, o Observation, restored Plan) Plan {
	text := fmt.Sprintf("%s is restored as cluster %s", p.Restore.describe(), restored.Cluster)
	onOthers, setupFlags := restoring{p, o}.stepsOnOtherHosts(restored)
	switch _, succeeds := SuccessionOf(p, o, restored.Cluster); {
	case !p.Group:
	case succeeds:
		text += ", which is the successor of the cluster of " + o.Discovery.Name()
		fallthrough
	case o.Discovery.Bootstrapped(restored.Cluster):
		onOthers = []advice.Advice{
			advice.Of("terminate each host that has old data, or there %s",
				p.archiveToJoin(restored.Cluster).On(advice.OtherHosts)),
			advice.Of("start etcd where you have archived the data; hosts without data join by themselves"),
		}
		setupFlags = ""
	case o.Discovery.hasRegistrations():
		text += ", which the hosts of the group will not join through their token, because " +
			cmp.Or(p.whyNoSuccession(), "the discovery service does not know its initial members")
	}

	steps := slices.Concat(p.stepsHere(), onOthers)
	if p.Group {
		steps = slices.Concat(advice.Texts("suspend the group's replacements, if you have not yet"), steps,
			advice.Texts("resume the group's replacements"))
	}

	return Plan{Step: StepDone, Reason: RestoreDone, Exit: ExitDone, Cluster: restored.Cluster, Text: text, setupFlags: setupFlags}.Then(steps...)
}

// stepsHere returns what starts etcd on the restored data.
func (p Policy) stepsHere() []advice.Advice {
	var steps []advice.Advice
	start := advice.Shell("start")
	if other := p.Restore.UnitDataDir; other != "" {
		steps = advice.Texts(fmt.Sprintf("change the data directory of %s from %q to %q", p.Unit, other, p.DataDir))
		if !p.UnitIsGenerated { // restore has not enabled the unit, because a reboot would start it on the old directory
			start = "enable --now"
		}
	}
	if p.Restore.UnitStaysBlocked {
		steps = append(steps, advice.Of("once %s uses %q, allow it to start: `%s`", p.Unit, p.DataDir, startblock.Lift(p.Unit)))
	}
	return append(steps, advice.Of("start etcd here%s", p.systemctlHint(start)))
}

// WithNextSteps returns the plan with further NextSteps. Its Hint has all of them, for the journal and the history.
func (p Plan) WithNextSteps(steps ...string) Plan { return p.Then(advice.Texts(steps...)...) }

// Then is like WithNextSteps, for steps with commands.
func (p Plan) Then(steps ...advice.Advice) Plan {
	p.nextSteps = append(p.NextAdvice(), steps...)
	p.NextSteps = advice.Strings(p.nextSteps)
	return *p.WithHint(advice.Join("; then ", p.nextSteps...))
}

// NextAdvice returns NextSteps with their commands.
func (p Plan) NextAdvice() []advice.Advice {
	steps := advice.Texts(p.NextSteps...)
	copy(steps, p.nextSteps)
	return steps
}

// SetupFlags returns the further flags that the result of Restored advises for the setup of the other hosts, if any.
func (p Plan) SetupFlags() string { return p.setupFlags }

// stepsOnOtherHosts returns what makes another host join the restored cluster, and the flags that it adds to setup.
func (r restoring) stepsOnOtherHosts(restored Plan) (steps []advice.Advice, setupFlags string) {
	if r.staysOnOneMachine() {
		return nil, ""
	}

	const onEach = "on each other host, "
	if !r.p.Restore.OnNewHost {
		steps = []advice.Advice{advice.Of("%sif you have not yet, %s",
			onEach, r.p.archiveToJoin(restored.Cluster).On(advice.OtherHosts))}
	}

	_, hasHosts := r.o.hostsHint()
	isFromSetup := hasHosts && r.o.Discovery.Kind == ""
	here := hostOf(r.p.PeerURLs[0])
	switch {
	case r.p.Unit == "":
		return append(steps, advice.Of("%s%s, and start etcd", onEach, r.howOthersJoin(restored))), ""
	case !isFromSetup, !r.p.Restore.OnNewHost, r.p.Restore.WasMember:
		join := advice.Of(onEach+"run: `elastic-etcd repair --join=%s=%s --cluster-size=%d%s`",
			restored.Cluster, r.p.PeerURLs[0], r.formerSize(), r.p.unitFlag())
		return append(steps, join.On(advice.OtherHosts)), ""
	}

	setup := onEach + "run elastic-etcd setup as on this host, without --no-start"
	if !r.isAmongHosts() {
		setup += ", with " + here + " in --hosts"
	}

	if r.p.Restore.SetupFlags != "" {
		setup += ", and with" + r.p.Restore.SetupFlags
	}

	return advice.Texts(setup), r.p.Restore.SetupFlags
}

// howOthersJoin returns the settings with which the other hosts join the restored cluster. They include a size,
// because the cluster would otherwise count as full with its one member.
func (r restoring) howOthersJoin(restored Plan) string {
	there := r.p.settingToFindHost(r.o)
	_, succeeds := SuccessionOf(r.p, r.o, restored.Cluster)
	switch {
	case r.o.Discovery.Kind == "" && r.isAmongHosts(): // the number of hosts is the size
		return "keep its --hosts"
	case succeeds, r.o.Discovery.hasRegistrations() && restored.Config.InitialClusterToken == r.o.Discovery.Token:
		there = "the same token"
	case r.p.WhenEmpty && !r.p.HasSecret: // see Observation.matchesStaticList
		there = "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=existing and " + there
	case r.o.Discovery.hasRegistrations(): // anyone who knows the old token can answer for its cluster
		return fmt.Sprintf("remove the old ELASTIC_ETCD_DISCOVERY, set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, r.formerSize())
	}

	return fmt.Sprintf("set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, r.formerSize())
}

// isAmongHosts reports whether --hosts lists this host.
func (r restoring) isAmongHosts() bool {
	return slices.ContainsFunc(r.o.Hints, func(h Hint) bool { return h.Source == SourceHosts && overlap(h.PeerURLs, r.p.PeerURLs) })
}

// settingToFindHost returns the setting with which other hosts find this host's etcd. It uses a client URL from this
// host's settings or from the old member at the same peer URL. If there is none, it uses the peer URL.
func (p Policy) settingToFindHost(o Observation) string {
	if url := p.ClientURLHere(o); url != "" {
		return "ELASTIC_ETCD_ENDPOINTS=" + url
	}
	name := "restored" // only the URL of a hint counts
	if isPlainName(p.Name) {
		name = p.Name
	}
	return "ELASTIC_ETCD_INITIAL_CLUSTER=" + name + "=" + p.PeerURLs[0]
}

// ClientURLHere returns a client URL of this host's etcd after a restore, or "" if none is known.
func (p Policy) ClientURLHere(o Observation) string {
	urls := slices.Clone(p.ClientURLs)
	for _, m := range slices.Concat(o.Disk.Members, p.Former) {
		if overlap(m.PeerURLs, p.PeerURLs) {
			urls = append(urls, m.ClientURLs...)
		}
	}
	url, _ := find(urls, p.isReachedAt)
	return url
}

// isReachedAt reports whether other hosts reach this host at a client URL. A loopback address would lead them to
// themselves, and the address of another host may belong to a proxy or come from a copied setting.
func (p Policy) isReachedAt(client string) bool {
	_, err := PeerURLs([]string{client})
	isConfigured := !Loopback(client) && slices.Contains(p.ClientURLs, client)
	leadsHere := onHosts(client, p.PeerURLs) || isConfigured
	return err == nil && leadsHere
}

// formerSize returns the size of the cluster before it was lost. The snapshot may have been taken while a member
// was missing.
func (r restoring) formerSize() int {
	switch {
	case r.p.hasConfiguredSize(): // the cluster may have outgrown it
		return max(r.p.Size, r.p.Restore.Members)
	case r.o.Discovery.Size > 1:
		return r.o.Discovery.Size
	}
	return max(r.p.Restore.Members, 3)
}
