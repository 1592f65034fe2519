package maintain

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// LastComparison returns the last comparison of a cluster that is recorded in dir. An unreadable record is ignored,
// so that the next run compares again.
func LastComparison(dir statedir.Comparisons, cluster joiner.ID) (c Comparison) {
	if err := json.Unmarshal(dir.Read(cluster), &c); err != nil {
		return Comparison{}
	}
	return c
}

func (c Comparison) save(dir statedir.Comparisons, cluster joiner.ID) error {
	b, err := json.Marshal(c)
	if err == nil {
		err = dir.Save(cluster, append(b, '\n'))
	}
	if err != nil {
		return exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
	}
	return nil
}

// hashAPI is the part of etcdapi.API that is needed to compare the members' hashes under the membership lock.
type hashAPI interface {
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Lock) error
	DataHashes(ctx context.Context, cluster joiner.ID) (etcdapi.DataHashes, error)
	PreferAsLeader(member joiner.ID)
	DataHashesOfFollowers(ctx context.Context, cluster joiner.ID) (etcdapi.DataHashes, error)
	LastComparison(ctx context.Context, cluster joiner.ID) ([]byte, error)
	RecordComparison(ctx context.Context, cluster joiner.ID, record []byte) error
}

// comparer executes a comparison that is due.
type comparer struct {
	*Run
	api hashAPI
}

// KnownComparison returns the result of the last comparison, whether this host made it, or another host recorded it
// in the cluster.
func KnownComparison(ctx context.Context, api hashAPI, config settings.Settings, o joiner.Observation) Comparison {
	s, _ := joiner.StatusOf(config.Policy, o)
	own := LastComparison(statedir.ComparisonsOf(config.HistoryDir), cmp.Or(o.Disk.ClusterID, s.Cluster.ID))
	if !s.Quorum || s.Data == joiner.OwnForeign || s.Cluster.API == "v2" {
		return own
	}
	return mergeClusterRecord(ctx, api, s.Cluster, own)
}

// mergeClusterRecord reads the last comparison that any host has recorded in the cluster, and merges it into this host's own
// result. An unreadable record is ignored.
func mergeClusterRecord(ctx context.Context, api hashAPI, c joiner.Cluster, own Comparison) Comparison {
	var record Comparison
	if b, err := api.LastComparison(ctx, c.ID); err == nil && json.Unmarshal(b, &record) == nil {
		own = own.adopt(record, time.Now().UTC())
	}
	return own.limitedToVoters(c.Members)
}

// compareHashes compares the hashes of the members' data, if that is due. While a known difference remains, it fails
// in every run, so that the unit stays in the failed state.
func compareHashes(ctx context.Context, r *Run) error {
	if r.Hashes == HashesNo {
		return nil
	}

	h := r.Host
	forced := r.Hashes == HashesNow
	o, err := r.observation()
	if err != nil && forced {
		return exit.Refused(err)
	}

	s := r.status()
	dir := statedir.ComparisonsOf(h.Settings().HistoryDir)
	cluster := cmp.Or(o.Disk.ClusterID, s.Cluster.ID)
	known := KnownComparison(ctx, r.hashAPI, h.Settings(), o)

	// Without a history directory, a host cannot record the last comparison, and so cannot know when the next is due.
	scheduled := dir != "" && s.Self != 0 && r.isComparisonDue(known)
	noQuorumErr := host.RequireQuorum(h.Settings().Policy, o, s)
	nothingToCompare := s.Cluster.API == "v2" || s.Voters < 2
	why := whyNotCompare(s, forced)

	var failed error
	switch {
	case noQuorumErr != nil && forced:
		failed = noQuorumErr
	case noQuorumErr != nil, nothingToCompare, !forced && !scheduled:
	case why != "" && forced:
		failed = exit.NotNow(errors.New("the hashes are not compared now, because " + why))
	case why != "":
	case r.DryRun:
		r.RecordAction("compare the hashes of the members")
	default:
		known, failed = comparer{r, r.hashAPI}.compareLocked(ctx, s, known)
	}

	if !r.DryRun && !known.Tried.IsZero() {
		failed = cmp.Or(known.save(dir, cluster), failed)
	}

	return cmp.Or(known.differenceError(), failed)
}

// checkPause spreads the comparisons of hosts that have all started without a quorum.
const checkPause = 10 * time.Minute

// isComparisonDue is also true after an adoption or a start without a quorum, because the host repairs no
// divergence until then.
func (r *Run) isComparisonDue(known Comparison) bool {
	last := r.Host.Settings().RecordedStart()
	isUnchecked := last.HasSamePaths && !last.IsChecked
	return known.isDue(time.Now()) || (isUnchecked && len(known.Differing) == 0 && time.Since(known.Tried).Abs() > checkPause)
}

// compareLocked compares the hashes while it holds the membership lock, so that no other host compares, defragments,
// stops its etcd or changes the membership. If the cluster accepts no writes, it compares without the lock, but only
// for --hashes=now.
func (comp comparer) compareLocked(ctx context.Context, s joiner.Status, known Comparison) (Comparison, error) {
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

	known = mergeClusterRecord(ctx, comp.api, c, known) // another host may have finished a comparison in the meantime
	if !forced && !comp.isComparisonDue(known) {
		return known, nil
	}

	next, failed := comp.compare(ctx, s, known)
	record, err := json.Marshal(next.forCluster())
	if err == nil {
		err = comp.api.RecordComparison(ctx, c.ID, record)
	}

	if err != nil {
		h.Log().Warnf("the result of the comparison could not be shared with the other hosts: %v", err)
		return next, failed
	}

	next.Recorded = next.Tried
	return next, failed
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

// compare returns the comparison to store. If not all voters could be compared, it also returns an error.
func (comp comparer) compare(ctx context.Context, s joiner.Status, known Comparison) (Comparison, error) {
	copies, err := comp.confirmedHashes(ctx, s)
	next := known.afterAttempt(copies, time.Now().UTC())
	if err != nil {
		return next, exit.NotNow(err)
	}

	if err := missingVotersError(copies); err != nil {
		return next, exit.NotNow(fmt.Errorf("the comparison of the hashes is incomplete: %w", err))
	}

	if len(next.Differing) == 0 {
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
	if s.Data != joiner.OwnMember || s.Own().Learner {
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
func (comp comparer) confirmedHashes(ctx context.Context, s joiner.Status) (etcdapi.DataHashes, error) {
	comp.Host.AddElectionTimeouts(ctx, s.Cluster)
	next, _ := s.Cluster.Successor(hasAnswered)
	comp.api.PreferAsLeader(next.ID)
	ask := comp.api.DataHashesOfFollowers
	if len(s.Alarms()) > 0 { // do not transfer the leadership, because the next leader may be the member with the wrong data
		ask = comp.api.DataHashes
	}

	var compacted, differed bool // in an earlier round
	for {
		copies, err := ask(ctx, s.Cluster.ID)
		result, _ := compareCopies(copies, time.Time{})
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

// differenceError returns an error that describes the known difference, or nil if there is none.
func (c Comparison) differenceError() error {
	if len(c.Differing) == 0 {
		return nil
	}

	members := c.Suspects()
	found := fmt.Sprintf("at revision %d (%s)", c.Revision, c.Compared.Format(time.RFC3339))
	again := advice.Of("then run: `elastic-etcd maintain --hashes=now`")
	if c.Tied {
		return exit.Refused(advice.Errorf("the data of %s differs %s, "+
			"and there is no majority to show which is right: compare their keys, replace the wrong member, %s",
			namesOf(members), found, again))
	}

	return exit.Refused(advice.Errorf("the data of %s differs from that of the others %s: "+
		"unless its host repairs itself, replace that member (elastic-etcd doctor has the line), %s", namesOf(members), found, again))
}
