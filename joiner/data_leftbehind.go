package joiner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// checkNotLeftBehind refuses to start a member that a recovery has left behind. Together with the other members that
// were left behind, it could form a quorum of the old member list, and the cluster would then have two diverging
// histories.
//
// It returns nil if this host may archive its data, which needs enough members of the recovered cluster to confirm the
// member list (see trust.go). The member is then treated like any removed member.
func (r resuming) checkNotLeftBehind() *Plan {
	// A recovery marker is a key that a recovery or a restore writes into the cluster that results from it.
	mark, found := r.blockingMarker(r.listed && r.c.isCertain())
	other, twice := r.o.Disk.removedMemberListedBy(r.c)
	isCredible := found || r.o.Disk.wasRemoved(r.c) || r.o.Disk.Trusts(r.c)
	if twice && !r.listed && isCredible {
		// Two hosts have each recovered the cluster from their own data, and so each has removed the other.
		return r.refuseRecoveredTwice(other)
	}

	countsAsRemoved := !r.listed && r.o.Disk.mayArchive(r.p, r.c) && r.c.Witnesses.has(mark.From)
	if !found || countsAsRemoved {
		return nil
	}

	if mark.Unread != "" {
		return r.awaitMarker(mark)
	}

	if mark.Restored != 0 {
		return r.refuseRestoredElsewhere(mark)
	}

	text := fmt.Sprintf("cluster %s was recovered without this host", r.o.Disk.ClusterID)
	if mark.Member != 0 {
		text += fmt.Sprintf(", from the data of member %s (plan %q)", mark.Member, mark.Plan)
	}

	return refuse(RecoveredWithoutUs,
		fmt.Sprintf("%s, according to %s: with the old data in %q, this host could form a second cluster", text, mark.From, r.p.DataDir),
		advice.Of("to archive the old data and join the recovered cluster as a new member, run: %s", r.repairLine()))
}

// refuseRestoredElsewhere refuses data from before a restore. That data may be newer than the snapshot, so an operator
// must decide which of the two to keep. If the former cluster still has a quorum, its members keep running (see
// blockingMarker).
func (r resuming) refuseRestoredElsewhere(mark Recovery) *Plan {
	if plan := r.awaitElection(); plan != nil {
		return plan
	}
	if r.o.Disk.Restored {
		return cmp.Or(r.yieldToOtherRestore(mark), r.refuseRestoredTwice(mark))
	}
	return refuse(RecoveredWithoutUs,
		fmt.Sprintf("a snapshot of cluster %s was restored as cluster %s, according to %s: with the old data in %q, "+
			"this host could form a second cluster", r.o.Disk.ClusterID, mark.Restored, mark.From, r.p.DataDir),
		advice.Of("to join the restored cluster as a new member, %s; then %s; "+
			"to keep the old data instead, stop etcd at %s, move its data away there, and start etcd here",
			r.p.archiveToJoin(mark.Restored), r.howToJoinRestored(mark), mark.From.URL))
}

// refuseRestoredTwice refuses to choose between two restores, such as those of two operators who acted simultaneously.
// Clients would reach both clusters.
func (r resuming) refuseRestoredTwice(mark Recovery) *Plan {
	return refuse(RecoveredTwice,
		fmt.Sprintf("cluster %s, whose data is in %q, was restored from a snapshot, and so was cluster %s, according to %s: "+
			"both clusters would accept writes", r.o.Disk.ClusterID, r.p.DataDir, mark.Restored, mark.From),
		advice.Of("decide which of the two to keep; to join the other cluster as a new member, "+
			"%s; then %s; to keep this data, stop etcd on the hosts of the other cluster, "+
			"such as %s, move their data away, and start etcd here",
			r.p.archiveToJoin(mark.Restored), r.howToJoinRestored(mark), mark.From.URL))
}

// checkFormerHasNoQuorum refuses restored data while the former cluster has a quorum again. Either the hosts of the
// former cluster came back while no restored member answered, or someone recovered the former cluster during the
// restore. The server that reports the quorum must be as trustworthy as a server that reports the marker of a restore
// (see blockingMarker).
func (r resuming) checkFormerHasNoQuorum() *Plan {
	vouched := func(w Witness) bool { return w.Verified || r.vouchesFor(w) }
	c, found := find(r.o.Clusters, func(c Cluster) bool {
		return r.o.Disk.Restore.leftClusterBehind(c) && slices.ContainsFunc(c.Witnesses, vouched)
	})

	if !found {
		return nil
	}

	return refuse(RecoveredTwice,
		fmt.Sprintf("cluster %s, whose data is in %q, was restored from a snapshot of cluster %s, "+
			"but the original cluster has a quorum again (%s): both clusters would accept writes",
			r.o.Disk.ClusterID, r.p.DataDir, c.ID, c.Witnesses),
		advice.Of("decide which of the two to keep; to keep cluster %s, %s; then start etcd; "+
			"to keep this data, stop etcd on the hosts of cluster %s, move their data away, and start etcd here",
			c.ID, r.p.archiveToJoin(c.ID), c.ID))
}

// removedMemberListedBy returns a member of the cluster that this host's data records as removed. A removal is
// permanent, and the member list is newer than the data, so the cluster and the data must have diverging histories.
func (d Disk) removedMemberListedBy(c Cluster) (Member, bool) {
	return find(c.Members, func(m Member) bool { return slices.Contains(d.Gone, m.ID) })
}

// refuseRecoveredTwice refuses to choose between two histories. Either may have writes that
// clients rely on.
func (r resuming) refuseRecoveredTwice(other Member) *Plan {
	return refuse(RecoveredTwice,
		fmt.Sprintf("cluster %s exists twice: the data in %q records the removal of member %s, "+
			"but that member still runs the cluster without this host, according to %s", r.c.ID, r.p.DataDir, describe(other), r.c.Witnesses),
		advice.Of("decide which of the two to keep; to archive the data of this host and join the other cluster, "+
			"run: %s; to keep this data, stop etcd on the hosts of the other cluster, "+
			"start it here, then run elastic-etcd repair there", r.repairLine()))
}

// blockingMarker returns the recovery marker that keeps this host's etcd from starting.
//
// Obeying a marker moves no data, whereas a second history cannot be undone. One witness is therefore enough if TLS
// verifies it, or if its address comes from this host's data, the settings, or the registration of an initial member.
// The member ID of the witness is not checked, because the member that is now at a known address may have joined after
// the recovery.
//
// While this host's member is certainly listed, only a verified marker counts. The marker of a restore counts only
// while the former cluster has no certain quorum.
func (r resuming) blockingMarker(listed bool) (Recovery, bool) {
	hosts := map[string]bool{}
	former, found := r.o.cluster(r.o.Disk.ClusterID)
	quorate := found && former.isCertain()
	for _, mark := range r.o.markers(r.p) {
		isOutweighed := listed && !mark.From.Verified
		formerStillRuns := mark.Restored != 0 && quorate
		if !mark.leavesBehind(r.o.Disk, listed) || isOutweighed || formerStillRuns {
			continue
		}
		if host := mark.From.host(); host != SeveralIPs {
			hosts[host] = true
		}
		if mark.From.Verified || r.vouchesFor(mark.From) || len(hosts) >= witnessesToChangeData {
			return mark, true
		}
	}

	return Recovery{}, false
}

// vouchesFor reports whether the host of a witness is named by this host's data, by the administrator, or by the
// registration of an initial member.
func (r resuming) vouchesFor(w Witness) bool {
	return w.source(r.o.Disk.Members, r.o.Discovery) > fromStrangers || onHosts(w.URL, r.o.Disk.peerURLsInData())
}

// A recovery marker that cannot be read is not the same as a missing one. These rules decide when such a marker
// keeps a host from starting on its old data or from restoring. That can happen if the host's cluster may have been
// recovered, or if another cluster answers that may have been restored from it.

// markers returns the markers that apply. The markers that could be read come first, because they are more informative.
func (o Observation) markers(p Policy) []Recovery {
	var read, unread []Recovery
	for _, r := range o.Recoveries {
		switch {
		case r.Unread == "":
			read = append(read, r)
		case overlap(p.Unrelated, []string{r.From.URL}):
		case r.Restored == 0 || o.mayBeReplacement(p, r): // in this host's cluster, or in one that may have replaced it
			unread = append(unread, r)
		}
	}
	return append(read, unread...)
}

// mayBeReplacement reports whether another cluster, whose markers cannot be read, may have replaced this host's cluster.
func (o Observation) mayBeReplacement(p Policy, r Recovery) bool {
	switch {
	case p.isUnrelated(r.Restored):
		return false
	case o.Disk.Restore.leftReporterBehind(r): // this host's restore left that cluster behind, so it matters only if it can elect a leader
		return o.countAskedMembers(r.Restored) >= quorum(len(r.Lists))
	}
	// The ID of a cluster is derived from its initial members, and a restored cluster has only one. So if the ID is
	// derived from two or more listed members, the cluster was bootstrapped and not restored.
	return len(r.Lists) < 2 || InitialClusterID(r.Lists) != r.Restored
}

// leftReporterBehind is like leftClusterBehind, but for the cluster that has reported a marker.
func (r RecoveryMarker) leftReporterBehind(of Recovery) bool {
	return slices.Contains(r.Former, of.Restored) || overlaps(r.Barred, of.Lists)
}

// countAskedMembers counts the members of another cluster that were asked for its markers.
func (o Observation) countAskedMembers(cluster ID) int {
	members := map[ID]bool{}
	for _, r := range o.Recoveries {
		if r.Restored == cluster {
			members[r.From.Member] = true
		}
	}
	return len(members)
}

var readHint = advice.Of("pass a user that can read these keys (%s), "+
	"and the CA of the cluster (%s) or the client URL of that member (%s)", flagUser, flagCACert, flagEndpoints)

// awaitMarker waits until the marker can be read, or until an operator decides.
func (r resuming) awaitMarker(mark Recovery) *Plan {
	if mark.Restored != 0 {
		text, hint := mark.unreadableWarning()
		return wait(RecoveryUnclear, fmt.Sprintf("with the data in %q, this host could form a second cluster: %s", r.p.DataDir, text),
			advice.Of("%s; to join it as a new member, %s; then %s",
				hint, r.p.archiveToJoin(mark.Restored), r.howToJoinRestored(mark)))
	}
	return wait(RecoveryUnclear,
		fmt.Sprintf("%s lists too few of the members in the data in %q, so cluster %s may have been recovered without this host, "+
			"but its key %s cannot be read: %s", mark.From, r.p.DataDir, r.o.Disk.ClusterID, RecoveryMarkerKey, mark.Unread),
		advice.Of("%s; to archive the old data and join as a new member, run with these options: "+
			"%s; if the cluster was never recovered, pass %s=%s",
			readHint, r.repairLine(), flagUnrelated, format.ShellWord(mark.From.URL)))
}

// unreadableWarning returns the message about another cluster whose markers cannot be read, and a hint on how to
// resolve that.
func (r Recovery) unreadableWarning() (text string, hint advice.Advice) {
	return fmt.Sprintf("%s serves cluster %s, which may hold the same data since a restore, "+
			"and its keys below _elastic-etcd/ cannot be read: %s", r.From, r.Restored, r.Unread),
		advice.Of("%s; if that cluster has nothing to do with this one, pass %s=%s", readHint, flagUnrelated, r.Restored)
}

// BesideRestore returns the plan that keeps etcd from starting on this host's data because its cluster was, or may
// have been, restored elsewhere. A recovery from that data would run into the same plan when etcd starts.
func BesideRestore(p Policy, o Observation) (Plan, bool) {
	o.Recoveries = filter.Keep(o.Recoveries, func(r Recovery) bool { return r.Restored != 0 })
	return planIfAny(resuming{p: p, o: o}.checkNotLeftBehind())
}

// howToJoinRestored explains how a host, once its old data is moved away, joins the cluster that another host has
// restored.
func (r resuming) howToJoinRestored(mark Recovery) advice.Advice {
	start := advice.Of("start etcd%s", r.p.systemctlHint("start"))
	switch hosts, hasHosts := r.o.hostsHint(); {
	case r.o.Discovery.LeadsTo(mark.Restored) && r.p.Group:
		return start
	case r.p.Unit != "" && !onHosts(mark.From.URL, hosts.PeerURLs):
		return advice.Of("run the line with repair --join that elastic-etcd restore has printed")
	case !hasHosts || r.o.Discovery.Kind != "":
		return advice.Of("give this host the settings that elastic-etcd restore printed, and %s", start)
	case onHosts(mark.From.URL, hosts.PeerURLs):
		return start
	}

	// Something other than systemd starts this host's etcd, so setup cannot change the list.
	return advice.Of("add the host of %s to --hosts or ELASTIC_ETCD_HOSTS, and %s", mark.From.URL, start)
}

// handleRecovery carries out a confirmed recovery before etcd starts. Afterwards the data itself says that this host is
// the only member, so no later start can remove members again, as a forgotten --force-new-cluster would.
func (r resuming) handleRecovery() *Plan {
	record := r.o.Disk.Recovery
	if !record.Open() {
		return nil
	}

	c, found := r.o.cluster(record.Cluster)
	switch {
	case found && !r.o.Disk.Trusts(c):
		return refuseForNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, "+
				"but %s reports that the cluster has a quorum without this host", record.Plan, record.Cluster, c.Witnesses),
			advice.Of("if that server is a member, the cluster is still running: to join it as a new member, run: "+
				"%s; if it is not a member, stop that server, or pass the CA of the cluster (%s)", r.repairLine(), flagCACert))
	case found:
		return refuse(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, "+
				"but that cluster has a quorum without this host (%s)", record.Plan, record.Cluster, c.Witnesses),
			advice.Of("to abandon the recovery, archive this host's data and join as a new member, run: %s",
				r.repairLine()))
	}

	switch {
	case r.knownMemberAnswers() && r.o.watchedFor() < resumeGrace:
		return watch(fmt.Sprintf("members of cluster %s answer without a quorum: "+
			"an election may be in progress, so recovery plan %s waits", record.Cluster, record.Plan))
	case r.knownMemberAnswers():
		return refuseForNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but another old member runs: "+
				"its data may be newer", record.Plan, record.Cluster),
			"stop etcd on all other old members (elastic-etcd plan shows their addresses), then start etcd here again")
	}

	return &Plan{
		Step:    StepRecover,
		Reason:  RecoveryForced,
		Cluster: record.Cluster,
		Text: fmt.Sprintf("recovery plan %s: making member %s the only member of cluster %s, with its whole log, "+
			"in the data directory %q", record.Plan, record.Member, record.Cluster, r.p.DataDir),
	}
}
