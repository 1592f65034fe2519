package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Restoring describes the restore that an operator has requested.
type Restoring struct {
	File string `json:"file"`
	// Flags holds the flags that a command needs to read File, quoted for a shell, each followed by a space.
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
func DecideRestore(p Policy, o Observation) Plan { return o.nameArchives(*decideRestore(p, o)) }

func decideRestore(p Policy, o Observation) *Plan {
	if plan := first(o.Disk.Unmounted.refusal, func() *Plan { return o.checkFormerStopped(p) }, func() *Plan { return o.checkBeforeRestore(p) }); plan != nil {
		return plan
	}
	if plan := o.checkBeforeSuccession(p); plan != nil {
		return plan
	}
	if o.Disk.State != DiskFresh {
		return o.archiveForRestore(p)
	}
	if o.Discovery.isOnlyInitialMember(p) {
		return o.restoreUnderToken(p)
	}
	return emitRestore(p, p.Restore.Token)
}

// checkFormerStopped refuses while a member of the former cluster, or of a cluster that was restored from it, is
// running or may be running. A member without a quorum counts too, because the others may come back.
func (o Observation) checkFormerStopped(p Policy) *Plan {
	stopAll := p.suspendFirstHint() + "stop etcd on all hosts, then restore again" + p.systemctlHint("stop")
	former := func(id ID, named bool) bool {
		isConfigured := named || o.Discovery.LeadsTo(id)
		isRelated := isConfigured && !p.isUnrelated(id)
		return id == o.Disk.ClusterID || isRelated
	}
	for _, c := range o.Clusters {
		if former(c.ID, c.Named) {
			return refuse(RestoreRunning, fmt.Sprintf("cluster %s has a quorum (%s): a restored cluster would be a second one", c.ID, c.Word),
				advise("start etcd on the hosts that are down%s; restore only if the data of that cluster is wrong, and stop etcd on all hosts first%s", p.systemctlHint("start"), o.unrelatedClusterHint(c.ID)))
		}
	}
	if o.Disk.Running {
		return refuse(RestoreRunning, fmt.Sprintf("etcd is running on the data directory %q: nothing is restored", p.DataDir), stopAll)
	}
	for _, v := range o.Views {
		if former(v.ClusterID, v.Named) {
			return o.refuseRunningMember(v.ClusterID, v.From, stopAll)
		}
	}
	return first(func() *Plan { return o.checkFormerMembers(p, stopAll) }, func() *Plan { return o.checkNoOtherRestore(p) })
}

func (o Observation) refuseRunningMember(cluster ID, at, stopAll string) *Plan {
	return refuse(RestoreRunning, fmt.Sprintf("a member of cluster %s is running at %s: together with other old members it could regain a quorum, and run alongside the restored cluster", cluster, at),
		advise("%s%s", stopAll, o.unrelatedClusterHint(cluster)))
}

// unrelatedClusterHint returns the advice for restoring a copy of a running cluster, for example for a staging site. It
// returns none on a host that has the data of that cluster.
func (o Observation) unrelatedClusterHint(cluster ID) advice {
	if cluster == o.Disk.ClusterID {
		return advice{}
	}
	return advise("; if that cluster should keep running, and has different clients than the restored cluster, pass %s=%s", flagUnrelated, cluster)
}

// checkFormerMembers applies the rule of former.go to the cluster of the snapshot and to the cluster of this host's
// data. The two differ if an earlier restore is repeated.
func (o Observation) checkFormerMembers(p Policy, stopAll string) *Plan {
	seen := slices.Concat(o.Sightings, o.denyingServers(p))
	for _, cluster := range []ID{p.Restore.Cluster, cmp.Or(o.Disk.ClusterID, p.Restore.Cluster)} {
		former := Former{Cluster: cluster, Members: (Cluster{Members: p.Former}).ids(), Unrelated: p.Unrelated}
		switch s, found := former.MayRun(seen); {
		case !found:
		case s.Cluster == 0:
			return s.unidentifiedRefusal()
		case s.Cluster == o.Disk.ClusterID || !p.isUnrelated(s.Cluster):
			return o.refuseRunningMember(s.Cluster, s.URL, stopAll)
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
func (o Observation) denyingServers(p Policy) (seen []Sighting) {
	former := func(id ID) bool { return id == o.Disk.ClusterID || id == p.Restore.Cluster || o.Discovery.LeadsTo(id) }
	for _, f := range o.Failures {
		asked := slices.ContainsFunc(o.Sightings, func(s Sighting) bool { return s.URL == f.URL })
		mayBeFormer := f.Named || len(f.Of) == 0 || slices.ContainsFunc(f.Of, former)
		if !asked && f.Denied != "" && mayBeFormer {
			seen = append(seen, Sighting{URL: f.URL, For: strings.Fields(f.For), Error: f.Error, Denied: f.Denied})
		}
	}
	return seen
}

// checkNoOtherRestore refuses if a cluster answers that is, or may be, another restore of the same cluster.
func (o Observation) checkNoOtherRestore(p Policy) *Plan {
	for _, r := range o.markers(p) {
		switch {
		case r.Restored == 0 || p.isUnrelated(r.Restored):
		case r.Unread != "":
			text, hint := r.unreadableWarning()
			return refuseForNow(RestoreRunning, "a restored cluster could be a second one: "+text, hint)
		default:
			return refuse(RestoreRunning, fmt.Sprintf("another host has restored a snapshot of the same cluster as cluster %s, according to %s: restoring here would create a second cluster", r.Restored, r.From),
				fmt.Sprintf("to join that cluster as a new member, do what elastic-etcd restore printed on that host; to restore this snapshot instead, stop etcd at %s first", r.From.URL))
		}
	}
	return nil
}

// FormerMembers returns the members that a restore probes: those in this host's data and those in the snapshot. A
// trial restore at localhost does not compete with members on other hosts, so it does not probe them.
func (p Policy) FormerMembers(d Disk) []Member {
	return append(slices.Clip(d.Members), slices.DeleteFunc(slices.Clone(p.Former), p.isTrialAwayFrom)...)
}

// isTrialAwayFrom reports whether this restore is a trial at localhost, and the member is on another host.
func (p Policy) isTrialAwayFrom(m Member) bool {
	atLocalhost := func(urls []string) bool {
		return !slices.ContainsFunc(urls, func(u string) bool { return !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, hostOf(u)) })
	}
	return atLocalhost(p.PeerURLs) && !atLocalhost(m.PeerURLs)
}

// checkBeforeRestore refuses if etcd could not run on the restored data, or if other hosts could not join it.
func (o Observation) checkBeforeRestore(p Policy) *Plan {
	if o.EtcdLacks != nil {
		return refuse(VersionSkew, o.EtcdLacks.Text, o.EtcdLacks.Hint)
	}
	if own, of := o.EtcdVersion, p.Restore.Version; own.Known() && !own.atLeast(of) {
		return refuse(VersionSkew, fmt.Sprintf("the snapshot %q was written by etcd %s, and this host has etcd %s", p.Restore.File, of, own),
			fmt.Sprintf("install etcd %s, or restore a snapshot of etcd %s", of, own))
	}
	if p.Defaulted {
		return refuseWithoutAddress(p, "no peer URL is configured: other hosts could not join the restored member at etcd's default "+p.PeerURLs[0])
	}
	return first(o.checkWritable, o.checkDiskSpace, func() *Plan { return checkAddressReachable(p, nil) }, o.checkCertificateUsable, o.checkNamesResolve)
}

// archiveForRestore archives the data of the former member, if the operator has confirmed it.
func (o Observation) archiveForRestore(p Policy) *Plan {
	text := fmt.Sprintf("the data directory %q has data", p.DataDir)
	if o.Disk.ClusterID != 0 {
		text = fmt.Sprintf("the data directory %q has the data of member %s of cluster %s", p.DataDir, o.Disk.MemberID, o.Disk.ClusterID)
	}
	switch {
	case o.Disk.NoArchive != "":
		return refuse(DataUnarchivable, fmt.Sprintf("%s, which cannot be archived: %s", text, o.Disk.NoArchive),
			"move older archives (*.removed-*) or other files elsewhere, then restore again")
	case !p.Consents:
		return refuse(RestoreUnasked, text+", which may be newer than the snapshot: nothing is changed without --yes",
			"to lose fewer writes, recover from this data: elastic-etcd recover collect; to archive it and restore the snapshot: elastic-etcd restore --yes "+p.Restore.Flags+shellQuote(p.Restore.File))
	}
	return &Plan{Step: StepArchive, Reason: Restore, RecordRun: !o.Discovery.isOnlyInitialMember(p), Text: text + ": archiving it, to restore the snapshot"}
}

// isOnlyInitialMember reports whether this host is or can be the only initial member of a token.
func (d Discovery) isOnlyInitialMember(p Policy) bool {
	mine := Registration(p.Name, p.PeerURLs, d.Token)
	return d.hasRegistrations() && d.Size == 1 && !slices.ContainsFunc(d.Entries, func(e Entry) bool { return e.Key != mine.Key })
}

// restoreUnderToken restores under a new token of size 1, by the rules of a bootstrap. The restored cluster then has
// the ID that is derived from this token, so all other hosts with the token join it.
func (o Observation) restoreUnderToken(p Policy) *Plan {
	plan := decideWithoutQuorum(p, o)
	switch {
	case plan.Reason == Found:
		return emitRestore(p, o.Discovery.Token)
	case plan.Reason == FounderLostDisk: // the token was used by a cluster that is gone
		return emitRestore(p, p.Restore.Token)
	}
	return plan
}

func emitRestore(p Policy, token string) *Plan {
	return &Plan{Step: StepEmit, Reason: Restore, Cluster: FoundingID([]ID{FounderID(p.PeerURLs, token)}),
		Text: fmt.Sprintf("restoring the snapshot %q as a new cluster with this host as its only member", p.Restore.File),
		Config: &EtcdConfig{
			Name: p.Name, DataDir: p.DataDir, WALDir: p.WALDir,
			InitialAdvertisePeerURLs: p.PeerURLs,
			InitialCluster:           []Peer{{Name: p.Name, URLs: p.PeerURLs}},
			InitialClusterState:      StateNew,
			InitialClusterToken:      token,
		}}
}

// SnapshotSources returns the members from which a snapshot can be taken, the best first: this host's own member,
// then the followers, then the leader, which is the busiest. A member whose data may be corrupt comes last.
func (s Status) SnapshotSources() []ID {
	var best, leader, doubtful []ID
	for _, m := range s.Cluster.Members {
		switch {
		case m.Learner || !s.Takes(m):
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
