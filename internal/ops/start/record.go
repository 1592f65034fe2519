package start

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// Record does the follow-up work of a delivery: it logs warnings, marks the bootstrap record as used once etcd may
// have run, records the start, registers a member that has joined, and forces the raft entries that such a member needs
// in order to start. A failure here does not change the decision.
func (st *Start) Record(ctx context.Context, d Decision) {
	h := st.host
	plan, o := d.Plan, d.Observation
	for _, warning := range joiner.Warnings(h.Settings().Policy, o) {
		h.Log().Warn(warning)
	}

	// Reading the data directory infers Spent from the files that etcd has left, and MarkSpent makes that permanent. Do
	// this even if there is no data. Otherwise, if the next etcd failed early, its new database would be mistaken for
	// proof that no etcd has ever run here.
	if r := o.Disk.Record; r != nil && r.Spent {
		if err := datadir.MarkSpent(h.Settings().Policy.DataDir); err != nil {
			h.Log().Warnf("%v", err)
		}
	}

	// The record of recover collect has served its purpose once a quorum has confirmed the member, or its data is gone.
	if off := o.Disk.KeptOff; off != nil && !off.HasLeft() {
		if plan.Reason == joiner.ResumeMember || off.Collected != o.Disk.MemberID {
			if err := datadir.EndKeptOff(h.Settings().Policy.DataDir); err != nil {
				h.Log().Warnf("a start without a quorum would wait for a recovery: %v", err)
			}
		}
	}

	// This file is next to the data directory, whose parent may not be writable.
	if r := o.Disk.Record; o.Discovery.Listed() && r != nil && !r.Spent && r.Token != "" {
		if err := datadir.MarkInitialMember(h.Settings().Policy.DataDir, *r); err != nil {
			h.Log().Warnf("cannot write the file that marks this host as an initial member; "+
				"if the data directory is lost, it will not show that this host bootstrapped the cluster: %v", err)
		}
	}

	thisStart := h.Settings().LastStart
	if plan.Reason == joiner.ResumeUnconfirmed {
		thisStart = thisStart.WithoutQuorum()
	}
	if err := thisStart.Save(o.Disk.State == joiner.DiskData); err != nil {
		h.Log().Warnf("this start is not recorded, so a wrong data directory would look like a lost disk: %v", err)
	}

	if err := recordOrigin(h.Settings(), o, plan); err != nil {
		h.Log().Warnf("setup may not recognize this data on a new system: %v", err)
	}

	h.RecordPeers(o)
	if err := recordPast(h.Settings(), o.Disk); err != nil {
		h.Log().Warnf("if all hosts lose their data, this one may bootstrap an empty cluster: %v", err)
	}

	h.RegisterMember(ctx, plan)
	st.forceRaftEntries(ctx, plan, o)
}

// recordPast makes sure that a host that may bootstrap from a list has a record of its members, whose mere existence keeps
// the host from bootstrapping an empty cluster after it has lost its data.
//
// That record belongs to one path of the data directory, and only a command that finds a quorum writes it. So it is
// missing after the data has moved, and recordPast writes an empty one.
func recordPast(s settings.Settings, d joiner.Disk) error {
	hasCluster := d.Restored || slices.ContainsFunc(d.Members, joiner.Member.Started)
	needsRecord := s.Policy.WhenEmpty && hasCluster
	if !needsRecord || s.PeersFile().Exists() {
		return nil
	}
	return s.PeersFile().Save(statedir.Peers{})
}

// forceRaftEntries makes an idle cluster append raft entries, without which the etcd of a new member would hang. It
// warns if that fails.
func (st *Start) forceRaftEntries(ctx context.Context, plan joiner.Plan, o joiner.Observation) {
	cluster, needs := o.NeedsEntries(plan)
	if !needs {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := st.host.Client().ForceEntry(ctx, cluster); err != nil {
		st.host.Log().Warnf("if etcd hangs with \"too many requests\", write any key in the cluster: %v", err)
	}
}

// recordOrigin lets setup recognize the data of the etcd that is about to start, if the disk is later attached to a new
// system.
func recordOrigin(s settings.Settings, o joiner.Observation, plan joiner.Plan) error {
	startsWithSecret := plan.Config != nil && s.Certs != nil && s.Certs.CheckSecret() == nil
	if !startsWithSecret || s.Policy.Unit == "" {
		return nil
	}
	err := datadir.RecordOrigin(s.Policy.DataDir, datadir.Origin{Cluster: clusterToStartIn(s.Policy, o, *plan.Config), Secrets: s.Certs.CAs.IDs()})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// clusterToStartIn returns the cluster that an etcd with this configuration resumes, bootstraps or joins.
func clusterToStartIn(p joiner.Policy, o joiner.Observation, c joiner.EtcdConfig) joiner.ID {
	switch {
	case o.Disk.ClusterID != 0:
		return o.Disk.ClusterID
	case c.InitialClusterState == joiner.StateNew:
		var founders []joiner.ID
		for _, peer := range c.InitialCluster {
			founders = append(founders, joiner.InitialMemberID(peer.URLs, c.InitialClusterToken))
		}
		return joiner.InitialClusterID(founders)
	}
	status, _ := joiner.StatusOf(p, o)
	return status.Cluster.ID
}

// recordCopy keeps the proof on which a start was refused.
//
// That is the proof that this host is a clone, because the member of its data answers on another machine. Without the
// record, the clone would start as soon as the original reboots.
func (st *Start) recordCopy(plan joiner.Plan, d joiner.Disk) {
	if !d.MustRecordCopy(plan) {
		return
	}
	if err := datadir.RecordCopy(st.host.Settings().Policy.DataDir, d); err != nil {
		st.host.Log().Warnf("etcd would start on this copy once the original stops, so disable it here: %v", err)
	}
}
