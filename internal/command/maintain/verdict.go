package maintain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// The tasks "keys" and "hashes" both update one divergence.Verdict. "repair" acts on it, and "differences" reports it.

// compareKeys takes a sample of the members' keys.
func compareKeys(ctx context.Context, r *Run) error {
	s := r.status()
	r.sample = r.Host.Sample(ctx, s)

	before := r.knownVerdict(ctx)
	next := before.AfterSample(r.sample, s.Cluster.Members, ownMemberID(s), time.Now().UTC())
	if r.Hashes == HashesNo && len(next.Differing) == 0 && len(r.sample.Agreeing) == s.Voters {
		next.Majority = nil // no hashes will ever be equal, and each later difference would be a tie
	}
	if isNews := !next.Sampled.Equal(before.Sampled); isNews && !r.DryRun {
		next = r.shareVerdict(ctx, s.Cluster.ID, next)
	}
	return r.applyVerdict(ctx, next)
}

// ownMemberID returns zero unless this host has the data of a member.
func ownMemberID(s joiner.Status) joiner.ID {
	if s.Data != joiner.OwnMember {
		return 0
	}
	return s.Self
}

// knownVerdict reads the verdict once for all tasks.
func (r *Run) knownVerdict(ctx context.Context) divergence.Verdict {
	if r.verdict == nil {
		r.verdict = new(r.Host.Verdict(ctx, statusForVerdict(r.Host.Settings().Policy, r.observed())))
	}
	return *r.verdict
}

// statusForVerdict takes the members from this host's data if none answers, so that a difference outlasts an outage.
func statusForVerdict(p joiner.Policy, o joiner.Observation) joiner.Status {
	s, isFound := joiner.StatusOf(p, o)
	if !isFound {
		s.Cluster, s.Self = joiner.Cluster{ID: o.Disk.ClusterID, Members: o.Disk.Members}, o.Disk.MemberID
	}
	return s
}

// divergence returns what this run knows about the members' data so far.
func (r *Run) divergence() joiner.Divergence {
	return cmp.Or(r.verdict, &divergence.Verdict{}).WithSample(r.sample, r.status().Cluster.Members)
}

func (r *Run) verdictFile() statedir.VerdictFile {
	s := r.status()
	return statedir.VerdictFileOf(r.Host.Settings().HistoryDir, s.Cluster.ID, s.Self)
}

// shareVerdict writes the cluster's key. The write is unconditional, because if the members' data differs, a condition on
// the revision could succeed on some members and fail on others.
func (r *Run) shareVerdict(ctx context.Context, cluster joiner.ID, v divergence.Verdict) divergence.Verdict {
	if err := r.Host.Store(cluster).Put(ctx, etcdapi.Key{Name: records.Hashes.Name, Value: v.Shared().Value()}); err != nil {
		r.Host.Log().Warnf("the result of the comparison could not be shared with the other hosts: %v", err)
		return v
	}
	return v.AfterSharing()
}

// applyVerdict saves a verdict, passes it on to the later tasks, and takes the leadership from an outvoted member.
func (r *Run) applyVerdict(ctx context.Context, v divergence.Verdict) error {
	r.verdict = &v
	r.status().Cluster.MarkOutvoted(v.Outvotes)

	var unsaved error
	if hasContent := !v.Tried.IsZero() || !v.Sampled.IsZero() || v.Confirmed != 0; hasContent && !r.DryRun {
		if err := r.verdictFile().Save(v); err != nil {
			r.isVerdictUnsaved, unsaved = true, exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
		}
	}
	return cmp.Or(unsaved, r.replaceOutvotedLeader(ctx))
}

// replaceOutvotedLeader keeps wrong data from spreading: a leader sends its database to each member that is new or far
// behind.
func (r *Run) replaceOutvotedLeader(ctx context.Context) error {
	c, d := r.status().Cluster, r.divergence()
	next, found := c.Successor(func(m joiner.Member) bool { return !d.Doubts(m.ID) })
	if !found || !d.Outvotes(c.Leader) || r.hasMovedLeader {
		return nil
	}

	r.hasMovedLeader = true
	if err := r.moveLeader(next, func() error { return r.Host.API().Membership.MoveLeader(ctx, c.ID, next) }); err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// reportDifferences fails in every run while the data of members differs, so that the unit stays in the failed state.
func reportDifferences(ctx context.Context, r *Run) error {
	p, v := r.Host.Settings().Policy, r.knownVerdict(ctx)
	s := statusForVerdict(p, r.observed())
	if len(v.WithSample(r.sample, s.Cluster.Members).Differing) == 0 {
		return nil
	}

	// A host may have repaired its member while this run was busy.
	if now, _, err := r.observe(ctx); err == nil && now.Quorum && now.Cluster.ID == s.Cluster.ID {
		s, v = now, v.Among(now.Cluster.Members)
	}
	s.Divergence = v.WithSample(r.sample, s.Cluster.Members)
	found := risk.OfDivergence(s, p.Unit)
	if len(found) == 0 {
		return nil
	}

	d := s.Divergence
	names := namesOf(filter.Keep(s.Cluster.Members, func(m joiner.Member) bool { return slices.Contains(d.Differing, m.ID) }))
	if d.IsTied() {
		return exit.Refused(fmt.Errorf("the data of %s differs at revision %d, and there is no majority to show which is right",
			names, d.Revision)).WithHintf("%s", found[0].Advice())
	}
	return exit.Refused(fmt.Errorf("the data of %s differs from that of the others at revision %d", names, d.Revision)).
		WithHint(advice.Of("Its host usually repairs it within a minute. If it does not: %s", found[0].Advice()))
}
