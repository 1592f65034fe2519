package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// etcd's own manual restores a snapshot on every member. Here each such restore creates a cluster of its own, so the first
// that starts wins. The data of the others is only a copy of a snapshot, because no etcd has run on it.

// yieldToOtherRestore archives restored data on which etcd has never run, if this host can then join the cluster that
// another host has restored. It returns nil if an operator has to decide.
func (r resuming) yieldToOtherRestore(mark Recovery) *Plan {
	mayArchive := r.o.Disk.NeverStarted && r.o.Disk.NoArchive == "" && !r.p.keepsData()
	if !mayArchive || r.p.isUnrelated(mark.Restored) {
		return nil
	}

	text := fmt.Sprintf("another host has restored a snapshot too, and has started it first, as cluster %s, according to %s", mark.Restored, mark.From)
	if _, hasQuorum := r.o.cluster(mark.Restored); !hasQuorum && r.o.clusterAnswers(mark.Restored) {
		return wait(ClusterNoQuorum, text+": waiting for a quorum of that cluster", "start its members")
	}

	c, several := r.o.clusterToJoin()
	switch {
	case c == nil && r.o.clusterAnswers(mark.Restored), several:
		return nil
	case c == nil && r.o.watchedFor() < resumeGrace: // it may have started during the observation
		return watch(text + ": checking whether this host can join it")
	case c == nil || c.ID != mark.Restored:
		return nil
	}

	return &Plan{
		Step:      StepArchive,
		Reason:    Restore,
		Cluster:   c.ID,
		RecordRun: true,
		Text:      text + ": archiving the data that was restored here, on which etcd has never run; this host joins as a new member",
	}
}

// checkNoClusterSinceRestore refuses the first start on restored data if a cluster has appeared at this host's configured
// addresses, which would have prevented the restore. It may have been restored from the snapshot of another cluster.
func (r resuming) checkNoClusterSinceRestore() *Plan {
	c, found := find(r.o.Clusters, func(c Cluster) bool { return c.Named && !r.p.isUnrelated(c.ID) })
	if !r.o.Disk.NeverStarted || !found {
		return nil
	}
	return refuse(RecoveredTwice,
		fmt.Sprintf("cluster %s has started at %s since the data in %q was restored: both clusters would accept writes", c.ID, c.From, r.p.DataDir),
		advice.Of("to join that cluster, %s; then start etcd; to keep this data, stop etcd on the hosts of that cluster; "+
			"if it has other clients, pass %s=%s", r.p.archiveToJoin(c.ID), flagUnrelated, c.ID))
}

// reportRunningRestore completes a repeated command if etcd is running on the result of the first.
func (r restoring) reportRunningRestore() *Plan {
	if !r.p.Restore.Repeated || !r.o.Disk.Running {
		return nil
	}
	plan := finish(RestoreDone, fmt.Sprintf("%s is already restored as cluster %s, and etcd is running on it, "+
		"so nothing is changed; to discard the writes since then, %s",
		r.p.Restore.describe(), r.o.Disk.ClusterID, r.stopAllHint().String()))
	plan.Cluster = r.o.Disk.ClusterID
	return plan
}

// reportUnstartedRestore completes a repeated command if the result of the first is untouched. If etcd has run on it and was
// stopped, the operator wants to go back to the snapshot once more.
func (r restoring) reportUnstartedRestore() *Plan {
	if !r.p.Restore.Repeated || !r.o.Disk.NeverStarted {
		return nil
	}
	earlier := Plan{Cluster: r.o.Disk.ClusterID, Config: &EtcdConfig{}}
	if r.o.Discovery.Bootstrapped(earlier.Cluster) {
		earlier.Config.InitialClusterToken = r.o.Discovery.Token
	}
	return new(Restored(r.p, r.o, earlier))
}

// copiesRunningCluster reports whether the operator restores a copy of a cluster that keeps running, as for a staging site.
func (p Policy) copiesRunningCluster(d Disk) bool {
	return p.Restore != nil && p.Restore.Cluster != d.ClusterID && p.isUnrelated(p.Restore.Cluster)
}

// refuseUnidentified refuses because of a server that does not reveal its cluster. A host with another secret cannot identify
// any member of the snapshot's cluster, so the hint begins with the flag that covers them all.
func (r restoring) refuseUnidentified(s Sighting) *Plan {
	plan := s.unidentifiedRefusal()
	cluster := r.p.Restore.Cluster
	isInSnapshot := slices.ContainsFunc(r.p.Former, func(m Member) bool { return overlap(m.PeerURLs, s.For) })
	mayBeCopy := cluster != 0 && cluster != r.o.Disk.ClusterID && !r.p.isUnrelated(cluster)
	if s.Denied == "" || !isInSnapshot || !mayBeCopy {
		return plan
	}
	return plan.WithHint(advice.Of("if the snapshot's cluster should keep running, and has different clients than the restored cluster, pass %s=%s; otherwise, %s",
		flagUnrelated, cluster, plan.Advice()))
}
