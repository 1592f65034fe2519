package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	shownDifferences = 5
	// comparisonTimeout keeps a large database from delaying the repair much.
	comparisonTimeout = 20 * time.Second
)

// showDifferences logs the first keys in which this host's data differs from that of another member, so that the operator
// can tell what the repair gives up. It leaves out the values, which may be secrets.
func (r *Repair) showDifferences(ctx context.Context, o joiner.Observation) {
	s, _ := joiner.StatusOf(r.Policy(), o)
	if o.Disk.State != joiner.DiskData || !s.Quorum || s.Cluster.ID != o.Disk.ClusterID {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, comparisonTimeout)
	defer cancel()
	s = r.host.WithDivergence(ctx, s)
	other, found := memberToCompareWith(s, o.Disk.MemberID)
	isKnownToDiffer := o.SelfRepair != nil || o.Disk.OtherHistory != "" || slices.Contains(s.Divergence.Differing, o.Disk.MemberID)
	if !found || !isKnownToDiffer {
		return
	}

	differences, err := r.host.CompareAllKeys(ctx, s.Cluster.ID, other.ID)
	if err != nil {
		r.host.Log().Warnf("not all keys could be compared with those of %s: %v", format.Printable(other.Name), err)
	}
	for _, line := range describeDifferences(differences, format.Printable(other.Name)) {
		r.host.Log().Info(line)
	}
}

// memberToCompareWith prefers a member of the quorum that agrees.
func memberToCompareWith(s joiner.Status, own joiner.ID) (other joiner.Member, found bool) {
	for _, m := range s.Cluster.Members {
		isUsable := m.ID != own && !m.Learner && m.Health.QuorumConfirmed && !s.Divergence.Outvotes(m.ID)
		if isUsable && (!found || slices.Contains(s.Divergence.Agreeing, m.ID)) {
			other, found = m, true
		}
	}
	return other, found
}

func describeDifferences(all []divergence.KeyDifference, other string) (lines []string) {
	if len(all) == 0 {
		return nil
	}

	lines = []string{fmt.Sprintf("%s between this host and %s:", format.Count(len(all), "key differs", "keys differ"), other)}
	version := func(revision int64) string {
		if revision == 0 {
			return "missing"
		}
		return fmt.Sprintf("revision %d", revision)
	}

	slices.SortFunc(all, divergence.OldestFirst)
	for _, d := range all[:min(len(all), shownDifferences)] {
		line := fmt.Sprintf("  %.100q: %s here, %s there", d.Name, version(d.Own), version(d.Theirs))
		if d.Own == d.Theirs {
			line += ", with another value"
		}
		lines = append(lines, line)
	}
	if len(all) > shownDifferences {
		lines = append(lines, fmt.Sprintf("  and %d later ones", len(all)-shownDifferences))
	}
	return lines
}
