package host

import (
	"cmp"
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/keysample"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// divergence returns Observation.Divergence.
func (sc *Scanner) divergence(ctx context.Context, o joiner.Observation) joiner.Divergence {
	if d := o.Disk; d.State == joiner.DiskData && len(o.Clusters) == 0 {
		recorded := statedir.VerdictFileOf(sc.settings.HistoryDir, d.ClusterID, d.MemberID).Read()
		if found := recorded.WithSample(joiner.Divergence{}, d.Members); len(found.Outvoted) > 0 {
			return found
		}
	}
	return sc.compareBeforeJoin(ctx, o)
}

// compareBeforeJoin names the members whose data differs from the others', for a host that is about to join.
func (sc *Scanner) compareBeforeJoin(ctx context.Context, o joiner.Observation) joiner.Divergence {
	if mayJoin := o.Disk.State == joiner.DiskFresh && sc.settings.Policy.Announces; !mayJoin {
		return joiner.Divergence{}
	}

	s, _ := joiner.StatusOf(sc.settings.Policy, o)
	sc.sample = compareAgain(ctx, sc.api.Probes, s.Cluster, sc.sample)
	recorded := statedir.VerdictFileOf(sc.settings.HistoryDir, s.Cluster.ID, 0).Read()
	verdict, err := sc.host.WithSharedVerdict(ctx, s, recorded)

	found := verdict.AfterLossOf(s.Own()).WithSample(sc.sample, s.Cluster.Members)
	if len(found.Differing) == 0 {
		found = joiner.Divergence{}
	}
	if mayReadKey := s.Cluster.NoLock == "" && !etcdapi.IsDenied(err); err != nil && mayReadKey {
		found.Unread = err.Error()
	}
	return found
}

// compareAgain compares the members, unless a quorum has agreed with the leader last time, and none has differed.
//
// A comparison has no result if too few members answer, as during an election. That does not show that they agree
// now, so a difference stays until a later comparison has a result, or one of those members has left the cluster.
func compareAgain(ctx context.Context, probes Probes, c joiner.Cluster, last joiner.Divergence) joiner.Divergence {
	if len(last.Differing) == 0 && slices.Contains(last.Agreeing, c.Leader) {
		return last
	}

	if voters := votersToSample(probes, c); len(voters.Members) > 1 {
		if found := voters.CompareMembers(ctx, ""); len(found.Agreeing)+len(found.Differing) > 0 {
			return found
		}
	}

	hasLeft := func(id joiner.ID) bool {
		return !slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.ID == id })
	}
	if len(c.Members) > 0 && slices.ContainsFunc(last.Differing, hasLeft) {
		return joiner.Divergence{}
	}
	return last
}

// diskComparison is the last result of compareDisk. After a compaction, a comparison reads the whole database, so a
// host that waits repeats it only if its inputs have changed.
type diskComparison struct {
	inputs diskComparisonInputs
	result joiner.KeyComparison
}

type diskComparisonInputs struct {
	lastEntry, term uint64
	answering       int
}

// compareDisk returns Observation.Keys.
//
// It compares a few keys in the data of a stopped member with those of the running ones. A second bootstrap at the same
// addresses gives the same IDs, so the IDs do not reveal a disk of the first cluster.
func (sc *Scanner) compareDisk(ctx context.Context, o joiner.Observation) joiner.KeyComparison {
	isIdle := o.Disk.State == joiner.DiskData && !o.Disk.Running
	if !isIdle || !o.IsMember() {
		return joiner.KeyComparison{}
	}

	s, _ := joiner.StatusOf(sc.settings.Policy, o)
	voters := votersToSample(sc.api.Probes, s.Cluster)
	if inputs := (diskComparisonInputs{o.Disk.Last, s.Cluster.Term, len(voters.Members)}); inputs != sc.keys.inputs {
		sc.keys = diskComparison{inputs, voters.CompareDisk(ctx, sc.settings.Policy.DataDir)}
	}
	return sc.keys.result
}

// votersToSample leaves out the voters that have not just answered with a quorum, so that nothing waits for them again.
func votersToSample(probes Probes, c joiner.Cluster) (voters keysample.Cluster) {
	for _, m := range c.Members {
		if m.Learner {
			continue
		}

		voters.Voters++
		voters.Size = max(voters.Size, cmp.Or(m.Details.DBInUse, m.Details.DBSize))
		if m.Health.QuorumConfirmed && c.API == "v3" {
			voters.Members = append(voters.Members, memberToSample(probes, c.ID, m.ID))
		}
	}
	return voters
}

func memberToSample(probes Probes, cluster, member joiner.ID) keysample.Member {
	return keysample.Member{ID: member, Range: func(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
		return probes.RangeAt(ctx, cluster, member, r)
	}}
}

// CompareAllKeys compares each key in this host's database with a member.
func (h *Host) CompareAllKeys(ctx context.Context, cluster, member joiner.ID) ([]divergence.KeyDifference, error) {
	return memberToSample(h.api.Probes, cluster, member).CompareAll(ctx, backup.LiveView(ctx, h.settings.Policy.DataDir))
}
