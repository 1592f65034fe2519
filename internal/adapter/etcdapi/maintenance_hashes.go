package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/joiner"
)

// DataHashes has the hash of each member's copy of the data, all at the same revision.
type DataHashes struct {
	Members  []joiner.Member
	Revision int64
	Of       []Copy // sorted by member
}

// Copy is the hash of one member's data.
type Copy struct {
	Member joiner.ID
	Hash   uint32
	Err    error // why there is no hash
	// Compacted is the revision at which the hashed history begins. Hashes can be compared only
	// if it is the same.
	Compacted int64
	// Short is true if the member is caught up with the raft log, but its revision is still lower than
	// DataHashes.Revision. It is therefore missing a write, and is not asked for a hash.
	Short bool
}

// DataHashes asks each voter for the hash of its data at the same revision. A member applies no writes while it
// computes a hash. So DataHashes asks one voter at a time, the leader last, and only while all voters are
// serving, apart from those that the caller leaves out.
func (a *API) DataHashes(ctx context.Context, cluster joiner.ID, leftOut ...joiner.ID) (DataHashes, error) {
	return a.hasher.copies(ctx, cluster, false, leftOut)
}

// DataHashesOfFollowers is like DataHashes, but if hashing is slow, it transfers the leadership before it asks the
// leader. The reason is that no lease can be renewed while the leader computes a hash.
func (a *API) DataHashesOfFollowers(ctx context.Context, cluster joiner.ID, leftOut ...joiner.ID) (DataHashes, error) {
	return a.hasher.copies(ctx, cluster, true, leftOut)
}

// PreferAsLeader names the voter to which DataHashesOfFollowers transfers the leadership.
func (a *API) PreferAsLeader(member joiner.ID) { a.hasher.nextLeader = member }

// longHash is the duration above which hashing on the leader disturbs clients more than a leader change
// does.
const longHash = time.Second

// ErrCompacted is wrapped by Copy.Err if the revision was compacted before that member was asked.
var ErrCompacted = errors.New("the revision was compacted meanwhile")

// ErrLeftOut is the Copy.Err of a voter that the caller has left out.
var ErrLeftOut = errors.New("it is down")

var errLearnerHasNoHash = errors.New("a learner does not compute hashes")

// voterCopy is a voter whose hash is being requested.
type voterCopy struct {
	Copy
	member joiner.Member
	client v3Client
	latest int64 // its revision at the last read
}

// hasher asks the voters of a cluster for the hashes of their data.
type hasher struct {
	router     *router
	nextLeader joiner.ID // see PreferAsLeader
	moveLeader func(ctx context.Context, cluster joiner.ID, to joiner.Member) error
}

func (h *hasher) copies(ctx context.Context, cluster joiner.ID, spareLeader bool, leftOut []joiner.ID) (DataHashes, error) {
	at, err := h.router.quorumMember(ctx, cluster)
	if err != nil {
		return DataHashes{}, err
	}

	if at.api != "v3" {
		return DataHashes{}, errors.New("etcd 2 cannot compute a hash of its data")
	}

	c := DataHashes{Members: at.list}
	var voters []*voterCopy
	for _, m := range at.list {
		switch v := (&voterCopy{Member: m.ID, member: m}); {
		case m.Learner:
			c.Of = append(c.Of, Copy{Member: m.ID, Err: errLearnerHasNoHash})
		case slices.Contains(leftOut, m.ID):
			c.Of = append(c.Of, Copy{Member: m.ID, Err: ErrLeftOut})
		case m.ID == at.leader:
			voters = append(voters, v)
		default:
			voters = slices.Insert(voters, 0, v)
		}
	}

	asked := 0
	if c.Revision, err = h.highestRevision(ctx, cluster, voters); err == nil {
		asked, err = h.hashOneByOne(ctx, cluster, voters, c.Revision, hashTime(at.status.DBSize), spareLeader)
	}

	for _, v := range voters[asked:] {
		v.Err = cmp.Or(v.Err, fmt.Errorf("it was not asked, because of %w", err))
	}

	for _, v := range voters {
		c.Of = append(c.Of, v.Copy)
	}

	slices.SortFunc(c.Of, func(a, b Copy) int { return cmp.Compare(a.Member, b.Member) })
	return c, nil
}

// fail records why a voter has no hash, and returns the error prefixed with the voter's ID.
func (v *voterCopy) fail(err error) error {
	v.Err = err
	return fmt.Errorf("member %s: %w", v.Member, err)
}

func (v *voterCopy) readLatest(ctx context.Context) error {
	latest, err := v.client.revision(ctx)
	if err == nil {
		v.latest = latest
	}
	return err
}

// highestRevision returns the highest revision of any voter, and sets Short for the voters that stay below
// it. A linearizable read sees everything that an earlier one saw. Each voter is therefore read twice. A
// voter whose second read is still below the highest revision of the first round cannot just be lagging,
// however many writes arrive: it is missing a write.
func (h *hasher) highestRevision(ctx context.Context, cluster joiner.ID, voters []*voterCopy) (highest int64, err error) {
	read := func(v *voterCopy) error {
		ctx, cancel := withTimeout(ctx, changeTimeout)
		defer cancel()
		return v.readLatest(ctx)
	}

	for _, v := range voters {
		if v.client, _, err = h.router.connectTo(ctx, cluster, v.member); err == nil {
			err = read(v)
		}
		if err != nil {
			return highest, v.fail(err)
		}
		highest = max(highest, v.latest)
	}

	for _, v := range voters {
		if err := read(v); err != nil {
			return highest, v.fail(err)
		}
		v.Short = v.latest < highest
	}

	return highest, nil
}

// hashOneByOne requests the hashes, and returns how many voters it has finished. It stops at the first
// failure, because that member may still be busy hashing, and keeping a second member busy could cost the
// quorum.
func (h *hasher) hashOneByOne(ctx context.Context, cluster joiner.ID, voters []*voterCopy, revision int64, limit time.Duration, spareLeader bool) (int, error) {
	var longest time.Duration
	for i, v := range voters {
		if v.Short {
			continue
		}
		leader, err := h.leaderIfAllServe(ctx, cluster, voters)
		if err != nil {
			return i, err
		}
		if spareLeader && leader == v.Member && longest > longHash && sameHashes(voters[:i]) {
			next := max(slices.IndexFunc(voters[:i], func(hashed *voterCopy) bool { return hashed.Member == h.nextLeader }), 0)
			if err := h.moveLeader(ctx, cluster, voters[next].member); err != nil {
				return i, v.fail(fmt.Errorf("it is the leader, and transferring the leadership failed: %w", err))
			}
		}
		began := time.Now()
		if err := v.hash(ctx, revision, limit); err != nil {
			return i, v.fail(err)
		}
		longest = max(longest, time.Since(began))
	}

	return len(voters), nil
}

// leaderIfAllServe returns the leader, or an error if a voter does not answer or has no leader.
func (h *hasher) leaderIfAllServe(ctx context.Context, cluster joiner.ID, voters []*voterCopy) (leader joiner.ID, err error) {
	for _, v := range voters {
		_, status, err := h.router.connectTo(ctx, cluster, v.member)
		if leader = joiner.ID(status.GetLeader()); leader == 0 {
			return 0, fmt.Errorf("member %s: %w", v.Member, cmp.Or(err, errors.New("it has no leader")))
		}
	}
	return leader, nil
}

// sameHashes reports whether these voters have the same data. If they differ, any of them could have the
// wrong data, so none may be made the leader.
func sameHashes(voters []*voterCopy) bool {
	return !slices.ContainsFunc(voters, func(v *voterCopy) bool { return v.Short || v.Hash != voters[0].Hash })
}

// hash requests the voter's hash. It returns only after the member has also applied the writes that queued
// up in the meantime.
func (v *voterCopy) hash(ctx context.Context, revision int64, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s, the time that elastic-etcd allows for its hash", limit))
	defer cancel()
	request := &pb.HashKVRequest{Revision: revision}
	if v.idleSinceCompaction(ctx, revision) {
		request.Revision = 0
	}

	res, err := v.client.snapshots.HashKV(ctx, request)
	switch {
	case isEtcdError(err, rpctypes.ErrGRPCCompacted):
		return ErrCompacted
	case err != nil:
		return cause(ctx, err)
	case request.Revision == 0 && res.Header.GetRevision() != revision:
		return ErrCompacted
	}

	v.Hash = res.Hash
	v.Compacted = res.CompactRevision
	return v.readLatest(ctx)
}

// idleSinceCompaction reports whether the latest revision is also the one of the last compaction. In that
// case the hash must be requested for revision 0, which means "latest". If the revision is given by its
// number, older releases return an error. Newer releases return the hash that they cached during the
// compaction, unless they have restarted since.
func (v *voterCopy) idleSinceCompaction(ctx context.Context, revision int64) bool {
	_, err := v.client.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey), CountOnly: true, Revision: revision - 1})
	return isEtcdError(err, rpctypes.ErrGRPCCompacted) && v.readLatest(ctx) == nil && v.latest == revision
}

// hashTime returns how long a member may take to hash a database of this size, in bytes. It has to read the
// whole database, possibly from a slow disk.
func hashTime(size int64) time.Duration {
	const perSecond, most = 10 << 20, 1 << 40
	return changeTimeout + time.Duration(min(max(size, 0), most)/perSecond)*time.Second
}
