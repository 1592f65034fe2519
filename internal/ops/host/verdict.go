package host

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// Verdict returns what is known about the data of the members in s: this host's verdict, with what the other hosts have
// shared since it was saved. If the cluster's key cannot be read, the host's own verdict stands.
func (h *Host) Verdict(ctx context.Context, s joiner.Status) divergence.Verdict {
	v, _ := h.WithSharedVerdict(ctx, s, statedir.VerdictFileOf(h.settings.HistoryDir, s.Cluster.ID, s.Self).Read())
	return v
}

// WithSharedVerdict adds what the other hosts have shared to a verdict of this host. The result is usable after an error too.
func (h *Host) WithSharedVerdict(ctx context.Context, s joiner.Status, v divergence.Verdict) (divergence.Verdict, error) {
	if !s.Quorum || s.Cluster.API != "v3" {
		return v, nil
	}

	ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
	defer cancel()
	shared, err := h.Store(s.Cluster.ID).Get(ctx, records.Hashes.Name)
	return v.Adopt(divergence.ParseVerdict(shared.Value), time.Now().UTC()).Among(s.Cluster.Members), err
}

// Sample compares a few keys of the running voters.
func (h *Host) Sample(ctx context.Context, s joiner.Status) joiner.Divergence {
	if !s.Quorum {
		return joiner.Divergence{}
	}
	return votersToSample(h.api.Probes, s.Cluster).CompareMembers(ctx, h.settings.Policy.DataDir)
}

// WithDivergence adds the verdict and a new sample to a status.
func (h *Host) WithDivergence(ctx context.Context, s joiner.Status) joiner.Status {
	s.Divergence = h.Verdict(ctx, s).WithSample(h.Sample(ctx, s), s.Cluster.Members)
	return s
}

// MarkOutvoted sets joiner.Member.IsOutvoted in the members of s, which it shares with its observation.
func (h *Host) MarkOutvoted(ctx context.Context, s joiner.Status) {
	s.Cluster.MarkOutvoted(h.Verdict(ctx, s).Outvotes)
}

// IsOutvoted reports whether this host has recorded that a quorum contradicts the data d. It sends no request.
func IsOutvoted(historyDir string, d joiner.Disk) bool {
	return statedir.VerdictFileOf(historyDir, d.ClusterID, d.MemberID).Read().Outvotes(d.MemberID)
}

// ForgetData deletes the verdict on a cluster and the timeline of this host's member, because they are about other data
// than etcd is about to start on, or an operator has overruled them.
func (h *Host) ForgetData(cluster, member joiner.ID) error {
	return errors.Join(statedir.VerdictFileOf(h.settings.HistoryDir, cluster, member).Delete(), h.TimelineFile().Delete())
}
