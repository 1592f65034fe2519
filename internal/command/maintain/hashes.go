package maintain

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// hashAPI is the part of etcdapi.API that is needed to compare the members' hashes under the membership lock.
type hashAPI interface {
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Lock) error
	DataHashes(ctx context.Context, cluster joiner.ID, leftOut ...joiner.ID) (etcdapi.DataHashes, error)
	PreferAsLeader(member joiner.ID)
	DataHashesOfFollowers(ctx context.Context, cluster joiner.ID, leftOut ...joiner.ID) (etcdapi.DataHashes, error)
}

// comparer executes a comparison that is due.
type comparer struct {
	*Run
	api hashAPI
}

// compareHashes compares the hashes of the members' data, if that is due.
func compareHashes(ctx context.Context, r *Run) error {
	if r.Hashes == HashesNo {
		return nil
	}

	forced := r.Hashes == HashesNow
	o, err := r.observation()
	if err != nil && forced {
		return exit.Refused(err)
	}

	// A host that cannot record the last comparison cannot know when the next is due.
	s := r.status()
	canRecord := r.verdictFile().IsKept() && !r.isVerdictUnsaved
	scheduled := canRecord && s.Self != 0 && r.areHashesDue(r.knownVerdict(ctx), s)
	noQuorumErr := host.RequireQuorum(r.Host.Settings().Policy, o, s)
	nothingToCompare := s.Cluster.API == "v2" || s.Voters < 2

	switch why := whyNotCompare(s, forced, r.knownVerdict(ctx).LeftOutOfHashes(s)); {
	case noQuorumErr != nil && forced:
		return noQuorumErr
	case noQuorumErr != nil, nothingToCompare, !forced && !scheduled:
		return nil
	case why != "" && forced:
		return exit.NotNow(errors.New("the hashes are not compared now, because " + why))
	case why != "":
		return nil
	case r.DryRun:
		r.RecordAction("compare the hashes of the members")
		return nil
	}

	verdict, failed := comparer{r, r.hashAPI}.compareLocked(ctx, s, r.knownVerdict(ctx))
	return cmp.Or(r.applyVerdict(ctx, verdict), failed)
}

// areHashesDue is also true after an adoption or a start without a quorum, because the host archives no diverged data until
// it has seen equal hashes itself.
func (r *Run) areHashesDue(v divergence.Verdict, s joiner.Status) bool {
	last := r.Host.Settings().RecordedStart()
	isUnchecked := last.HasSamePaths && !last.IsChecked && hasOwnVoter(s)
	return v.AreHashesDue(s.Self, isUnchecked, time.Now())
}

func hasOwnVoter(s joiner.Status) bool { return s.Data == joiner.OwnMember && !s.Own().Learner }

// compareLocked compares the hashes while it holds the membership lock, so that no other host compares, defragments,
// stops its etcd or changes the membership. If the cluster accepts no writes, it compares without the lock, but only
// for --hashes=now.
func (comp comparer) compareLocked(ctx context.Context, s joiner.Status, known divergence.Verdict) (divergence.Verdict, error) {
	h := comp.Host
	c := s.Cluster
	forced := comp.Hashes == HashesNow
	p := h.Settings().Policy

	lock := joiner.Lock{Name: cmp.Or(p.OwnName, p.Name), PeerURLs: p.PeerURLs, Purpose: joiner.ToCompare, Run: rand.Text()}
	if c.Lock != nil { // a leftover lock, whose membership change is complete or abandoned: replace it
		lock.Revision = c.Lock.Revision
	}

	// Claim sets lock.Lease only if it has taken the lock. In a cluster that cannot store locks, it does nothing.
	err := comp.api.Claim(ctx, c.ID, &lock)
	switch {
	case err != nil && forced:
		return known, exit.NotNow(err)
	case lock.Lease == 0 && !forced: // the lock was not taken: another host was first, or the database has reached its quota
		return known, nil
	case lock.Lease == 0:
		return comp.compare(ctx, s, known)
	}

	stop := comp.renewLock(ctx, c.ID, lock)
	defer func() {
		stop()
		if err := comp.api.Release(context.WithoutCancel(ctx), c.ID, lock); err != nil {
			h.Log().Warnf("%v: it expires within %s", err, joiner.LockTime)
		}
	}()

	known, _ = comp.Host.WithSharedVerdict(ctx, s, known) // another host may have finished a comparison in the meantime
	if !forced && !comp.areHashesDue(known, s) {
		return known, nil
	}

	next, failed := comp.compare(ctx, s, known)
	return comp.shareVerdict(ctx, c.ID, next), failed
}

// renewLock renews the membership lock in the background, until stop is called. Unlike keepLock, it probes no member. A
// member that is computing its hash may not answer a probe, and an unanswered probe closes the connection on which that
// member would send the hash.
func (comp comparer) renewLock(ctx context.Context, cluster joiner.ID, lock joiner.Lock) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		sleep.Repeat(ctx, joiner.LockTime/8, func() {
			if err := comp.api.Claim(ctx, cluster, &lock); err != nil && ctx.Err() == nil {
				comp.Host.Log().Warnf("%v: trying again", err)
			}
		})
	})
	return func() { cancel(); renewer.Wait() }
}

// compare returns the new verdict. If not all voters could be compared, it also returns an error.
func (comp comparer) compare(ctx context.Context, s joiner.Status, known divergence.Verdict) (divergence.Verdict, error) {
	copies, err := comp.confirmedHashes(ctx, s, known)
	found, compared := compareCopies(copies)
	next := known.AfterHashes(found, compared, copies.Members, ownMemberID(s), time.Now().UTC())
	if err != nil {
		return next, exit.NotNow(err)
	}

	if err := missingVotersError(copies); err != nil {
		return next, exit.NotNow(fmt.Errorf("the comparison of the hashes is incomplete: %w", err))
	}

	if areAllEqual := next.Equal.Equal(next.Tried); areAllEqual {
		comp.sample = joiner.Divergence{} // it is older, and shows less
		result := "they are equal"
		voters := len(votersOf(copies.Members))
		if voters < len(copies.Members) {
			result = "no voter differs, and a learner has no hash"
		}
		comp.RecordAction("compare the hashes of %d of %d members at revision %d: %s", voters, len(copies.Members), copies.Revision, result)
		return next, comp.recordChecked(s)
	}

	return next, nil
}

// recordChecked records that all voters have the same hash, if this host's member is one of them.
func (comp comparer) recordChecked(s joiner.Status) error {
	if !hasOwnVoter(s) {
		return nil
	}
	if err := comp.Host.Settings().RecordedStart().File().SaveChecked(true); err != nil {
		return exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
	}
	return nil
}

// confirmedHashes asks the members for their hashes. It asks again if a compaction happened between two members'
// answers. It also asks again to confirm a difference, because a member that is still deleting keys after a
// compaction can briefly have a different hash. It does not ask again if a member has failed to answer.
func (comp comparer) confirmedHashes(ctx context.Context, s joiner.Status, known divergence.Verdict) (etcdapi.DataHashes, error) {
	comp.Host.AddElectionTimeouts(ctx, s.Cluster)
	next, mayTransfer := s.Cluster.Successor(func(m joiner.Member) bool { return hasAnswered(m) && known.Trusts(m.ID) })
	comp.api.PreferAsLeader(next.ID)
	ask := comp.api.DataHashesOfFollowers
	if len(s.Alarms()) > 0 || !mayTransfer { // do not transfer the leadership, because the next leader may be the member with the wrong data
		ask = comp.api.DataHashes
	}

	var compacted, differed bool // in an earlier round
	for {
		copies, err := ask(ctx, s.Cluster.ID, known.LeftOutOfHashes(s)...)
		result, _ := compareCopies(copies)
		incomplete := missingVotersError(copies)
		switch {
		case err != nil:
			return etcdapi.DataHashes{}, err
		case errors.Is(incomplete, etcdapi.ErrCompacted) && !compacted:
			compacted = true
		case len(result.Differing) == 0 || differed:
			return copies, nil
		case incomplete != nil && !errors.Is(incomplete, etcdapi.ErrCompacted):
			return etcdapi.DataHashes{}, fmt.Errorf("the comparison of the hashes is incomplete: %w", incomplete)
		default:
			differed = true
		}
		sleep.For(ctx, 2*time.Second)
		if ctx.Err() != nil {
			return etcdapi.DataHashes{}, ctx.Err()
		}
	}
}
