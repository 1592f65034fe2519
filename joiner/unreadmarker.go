package joiner

import (
	"fmt"
	"slices"
)

// A recovery marker that cannot be read is not the same as a missing one. This file decides when such a marker
// keeps a host from starting on its old data or from restoring. That can happen if the host's cluster may have been
// recovered, or if another cluster answers that may have been restored from it.

// markers returns the markers that apply. The markers that could be read come first, because they are more informative.
func (o Observation) markers(p Policy) []Recovery {
	var read, unread []Recovery
	for _, r := range o.Recoveries {
		switch {
		case r.Unread == "":
			read = append(read, r)
		case !overlap(p.Unrelated, []string{r.From.URL}) && o.mayConcern(p, r):
			unread = append(unread, r)
		}
	}
	return append(read, unread...)
}

// mayConcern reports whether an unreadable marker may concern this host: it is in this host's cluster, or in one that
// may have replaced it.
func (o Observation) mayConcern(p Policy, r Recovery) bool {
	return r.Restored == 0 || o.mayBeReplacement(p, r)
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
	return len(r.Lists) < 2 || FoundingID(r.Lists) != r.Restored
}

// leftReporterBehind is like leftClusterBehind, but for the cluster that has reported a marker.
func (r Recovered) leftReporterBehind(of Recovery) bool {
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

var readHint = advise("pass a user that can read these keys (%s), and the CA of the cluster (%s) or the client URL of that member (%s)", flagUser, flagCACert, flagEndpoints)

// awaitMarker waits until the marker can be read, or until an operator decides.
func awaitMarker(p Policy, o Observation, r Recovery) *Plan {
	if r.Restored != 0 {
		text, hint := r.unreadableWarning()
		return wait(RecoveryUnclear, fmt.Sprintf("with the data in %q, this host could form a second cluster: %s", p.DataDir, text),
			advise("%s; to join it as a new member, move this data away: %s; then %s", hint, p.moveAwayCommand("old"), o.howToJoinRestored(p, r)))
	}
	return wait(RecoveryUnclear,
		fmt.Sprintf("%s lists too few of the members in the data in %q, so cluster %s may have been recovered without this host, but its key %s cannot be read: %s", r.From, p.DataDir, o.Disk.ClusterID, RecoveredKey, r.Unread),
		advise("%s; to archive the old data and join as a new member, run with these options: elastic-etcd repair --yes; if the cluster was never recovered, pass %s=%s", readHint, flagUnrelated, shellQuote(r.From.URL)))
}

// unreadableWarning returns the message about another cluster whose markers cannot be read, and a hint on how to
// resolve that.
func (r Recovery) unreadableWarning() (text string, hint advice) {
	return fmt.Sprintf("%s serves cluster %s, which may hold the same data since a restore, and its keys below _elastic-etcd/ cannot be read: %s", r.From, r.Restored, r.Unread),
		advise("%s; if that cluster has nothing to do with this one, pass %s=%s", readHint, flagUnrelated, r.Restored)
}

// BesideRestore returns the plan that keeps etcd from starting on this host's data because its cluster was, or may
// have been, restored elsewhere. A recovery from that data would run into the same plan when etcd starts.
func BesideRestore(p Policy, o Observation) (Plan, bool) {
	o.Recoveries = slices.DeleteFunc(slices.Clone(o.Recoveries), func(r Recovery) bool { return r.Restored == 0 })
	return planIfAny(checkNotLeftBehind(p, o, Cluster{}, false))
}
