package joiner

import (
	"fmt"
	"slices"
)

// A mark that cannot be read is not a missing mark. This file says when it keeps a host from starting
// its old data or from restoring: beside a recovered cluster, and beside another cluster, which may
// be a restored one.

// marks returns the marks that count. Those that were read come first, as they say more.
func (o Observation) marks(p Policy) []Recovery {
	var read, unread []Recovery
	for _, r := range o.Recoveries {
		switch {
		case r.Unread == "":
			read = append(read, r)
		case !overlap(p.Unrelated, []string{r.From.URL}) && (r.Restored == 0 || o.mayRival(p, r)):
			unread = append(unread, r)
		}
	}
	return append(read, unread...)
}

// mayRival reports whether another cluster, whose marks cannot be read, may serve in place of that of
// this host.
func (o Observation) mayRival(p Policy, r Recovery) bool {
	switch {
	case p.disowns(r.Restored):
		return false
	case o.Disk.Restore.leftList(r): // it was given up, and matters only if it can elect a leader
		return o.answering(r.Restored) >= quorum(len(r.Lists))
	}
	// A restored cluster has one founder, and the ID of a cluster derives from all its founders.
	return len(r.Lists) < 2 || FoundingID(r.Lists) != r.Restored
}

// leftList is left for the cluster of a mark.
func (r Recovered) leftList(of Recovery) bool {
	return slices.Contains(r.Former, of.Restored) || overlaps(r.Barred, of.Lists)
}

// answering counts the members of another cluster that were asked for its marks.
func (o Observation) answering(cluster ID) int {
	members := map[ID]bool{}
	for _, r := range o.Recoveries {
		if r.Restored == cluster {
			members[r.From.Member] = true
		}
	}
	return len(members)
}

var readHint = advise("pass a user that can read these keys (%s), and the CA of the cluster (%s) or the client URL of that member (%s)", flagUser, flagCACert, flagEndpoints)

// unreadMark waits until the mark can be read, or an operator says what it would.
func unreadMark(p Policy, o Observation, r Recovery) *Plan {
	if r.Restored != 0 {
		text, hint := r.doubt()
		return wait(RecoveryUnclear, fmt.Sprintf("with the data in %q, this host could form a second cluster: %s", p.DataDir, text),
			advise("%s; to join it as a new member, move this data away: %s; then %s", hint, p.moveAway("old"), o.toRestored(p, r)))
	}
	return wait(RecoveryUnclear,
		fmt.Sprintf("%s lists too few of the members in the data in %q, so cluster %s may have been recovered without this host, but its key %s cannot be read: %s", r.From, p.DataDir, o.Disk.ClusterID, RecoveredKey, r.Unread),
		advise("%s; to archive the old data and join as a new member, run with these options: elastic-etcd repair --yes; if the cluster was never recovered, pass %s=%s", readHint, flagUnrelated, shellWord(r.From.URL)))
}

// doubt describes another cluster whose marks cannot be read, and what ends the doubt.
func (r Recovery) doubt() (text string, hint advice) {
	return fmt.Sprintf("%s serves cluster %s, which may hold the same data since a restore, and its keys below _elastic-etcd/ cannot be read: %s", r.From, r.Restored, r.Unread),
		advise("%s; if that cluster has nothing to do with this one, pass %s=%s", readHint, flagUnrelated, r.Restored)
}

// BesideRestore returns the plan that keeps this host's data down because its cluster was or may have
// been restored elsewhere. A recovery from that data would end in it when etcd starts.
func BesideRestore(p Policy, o Observation) (Plan, bool) {
	o.Recoveries = slices.DeleteFunc(slices.Clone(o.Recoveries), func(r Recovery) bool { return r.Restored == 0 })
	return planned(leftBehind(p, o, Cluster{}, false))
}
