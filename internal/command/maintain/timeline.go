package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// startTimeline gives a cluster without a timeline one, so that even a snapshot that is saved without a quorum has it. This
// host's etcd user might lack permission to write the key, so the task reports neither a write nor a failure.
func startTimeline(ctx context.Context, r *Run) error {
	o, _ := r.observation()
	s, _ := joiner.StatusOf(r.Host.Settings.Policy, o)
	isWritable := s.Cluster.NoIntent == "" && len(s.Alarms()) == 0
	if r.DryRun || !leadsV3(s) || !isWritable {
		return nil
	}
	if _, err := backup.EnsureTimeline(ctx, r.Host.Store(s.Cluster.ID), s.Cluster.ID, ""); err != nil {
		r.Host.Reporter.Log.Debugf("the cluster has no timeline: %v", err)
	}
	return nil
}

// leadsV3 reports whether this host's member is the leader of a cluster of etcd 3.
func leadsV3(s joiner.Status) bool {
	return s.Quorum && s.Data == joiner.OwnMember && s.Cluster.Leader == s.Self && s.Cluster.API != "v2"
}
