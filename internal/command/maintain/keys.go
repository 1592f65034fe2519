package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// compareKeys compares a few keys of the members. It fails in every run while they differ, so that the unit stays in
// the failed state.
func compareKeys(ctx context.Context, r *Run) error {
	s := r.Host.WithDivergence(ctx, r.status())
	r.divergence = s.Divergence

	var unrecorded error
	if s.Data == joiner.OwnMember && !r.DryRun {
		unrecorded = recordOwnResult(statedir.ComparisonsOf(r.Host.Settings().HistoryDir), s)
	}

	found := risk.OfDivergence(s, r.Host.Settings().Policy.Unit)
	if len(found) == 0 {
		return unrecorded
	}

	differs := func(m joiner.Member) bool { return slices.Contains(s.Divergence.Differing, m.ID) }
	err := fmt.Errorf("the data of %s differs from that of another member at revision %d",
		namesOf(filter.Keep(s.Cluster.Members, differs)), s.Divergence.Revision)
	unmoved := replaceOutvotedLeader(ctx, r, s)
	return exit.Refused(errors.Join(err, unrecorded, unmoved)).WithHintf("%s", found[0].Advice())
}

// replaceOutvotedLeader keeps wrong data from spreading: a leader sends its database to each member that lags far
// behind.
func replaceOutvotedLeader(ctx context.Context, r *Run, s joiner.Status) error {
	agrees := func(m joiner.Member) bool { return slices.Contains(s.Divergence.Agreeing, m.ID) }
	i := slices.IndexFunc(s.Cluster.Members, agrees)
	if i < 0 || !s.Divergence.Outvotes(s.Cluster.Leader) {
		return nil
	}

	next := s.Cluster.Members[i]
	return r.moveLeader(next, func() error {
		return r.Host.API().Membership.MoveLeader(ctx, s.Cluster.ID, next)
	})
}

// recordOwnResult records on this host whether its member is outvoted, that is, whether its keys differ from those on
// which the others agree. A snapshot of that member is saved without asking the others, and relies on this record. If
// the comparison has shown nothing about the member, the last result stays.
func recordOwnResult(dir statedir.Comparisons, s joiner.Status) error {
	isOutvoted := s.Divergence.Outvotes(s.Self)
	isConclusive := isOutvoted || slices.Contains(s.Divergence.Agreeing, s.Self)
	if !isConclusive || isOutvoted == dir.HasDiverged(s.Self) {
		return nil
	}

	if err := dir.SetDiverged(s.Self, isOutvoted); err != nil {
		return exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
	}
	return nil
}
