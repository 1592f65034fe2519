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

// Marked returns the mark of a recovery in a cluster with a quorum, or nil.
func (a *API) Marked(ctx context.Context, cluster joiner.ID) (r *joiner.Recovered, err error) {
	at, err := a.quorumMember(ctx, cluster)
	if err == nil {
		err = a.keep(ctx, at, func(ctx context.Context, k keeper) (err error) { r, err = k.marked(ctx); return err })
	}
	if err != nil {
		return nil, fmt.Errorf("read the mark of a recovery (key %s) in cluster %s: %w", joiner.RecoveredKey, cluster, err)
	}
	return r, nil
}

// Copies are the hashes of the data of all members at one revision.
type Copies struct {
	Members  []joiner.Member
	Revision int64
	Of       []Copy // sorted by member
}

// Copy is the hash of one member.
type Copy struct {
	Member joiner.ID
	Hash   uint32
	Err    error // why there is none
	// Compacted is the revision at which the hashed history begins. Hashes can be compared only
	// if it is the same.
	Compacted int64
}

// Copies asks each member of a cluster for the hash of its data at the same revision.
func (a *API) Copies(ctx context.Context, cluster joiner.ID) (Copies, error) {
	at, err := a.quorumMember(ctx, cluster)
	if err != nil {
		return Copies{}, err
	}
	if at.api != "v3" {
		return Copies{}, errors.New("an etcd 2 has no hash of its data")
	}
	c := Copies{Members: at.list}
	if c.Revision, err = a.revision(ctx, at); err != nil {
		return c, fmt.Errorf("ask %s for its revision: %w", at.url, err)
	}
	for got := range askAll(ctx, at.list, func(ctx context.Context, m joiner.Member) Copy {
		hash, err := a.hashOf(ctx, cluster, m, c.Revision, hashTime(at.own.DBSize))
		return Copy{Member: m.ID, Hash: hash.GetHash(), Compacted: hash.GetCompactRevision(), Err: err}
	}) {
		c.Of = append(c.Of, got)
	}
	slices.SortFunc(c.Of, func(a, b Copy) int { return cmp.Compare(a.Member, b.Member) })
	return c, nil
}

// revision returns the latest revision. The read needs a quorum.
func (a *API) revision(ctx context.Context, at answer) (int64, error) {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	c, err := a.conns.get(at.url)
	if err != nil {
		return 0, err
	}
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), CountOnly: true})
	if err != nil {
		return 0, cause(ctx, err)
	}
	return res.Header.Revision, nil
}

// hashTime returns how long a member may take for the hash of a database of this size, in bytes.
// It reads all of it, maybe from a slow disk.
func hashTime(size int64) time.Duration {
	const perSecond, most = 10 << 20, 1 << 40
	return changeTimeout + time.Duration(min(max(size, 0), most)/perSecond)*time.Second
}

// hashOf asks a member at its client URLs.
func (a *API) hashOf(ctx context.Context, cluster joiner.ID, m joiner.Member, revision int64, limit time.Duration) (*pb.HashKVResponse, error) {
	err := errors.New("it has not started yet")
	for _, url := range m.ClientURLs {
		var hash *pb.HashKVResponse
		if hash, err = a.hashAt(ctx, url, cluster, m.ID, revision, limit); err == nil {
			return hash, nil
		}
	}
	return nil, err
}

// followers is the pause before a follower that is behind is asked again.
const followers = 50 * time.Millisecond

func (a *API) hashAt(ctx context.Context, url string, cluster, member joiner.ID, revision int64, limit time.Duration) (*pb.HashKVResponse, error) {
	at, err := parseClientURL(url, a.clientScheme)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s, the time that elastic-etcd allows for its hash", limit))
	defer cancel()
	c, err := a.conns.get(at.url)
	if err != nil {
		return nil, err
	}
	res, err := c.HashKV(ctx, at.url, revision)
	for said(err, rpctypes.ErrGRPCFutureRev) && ctx.Err() == nil { // a follower is milliseconds behind
		time.Sleep(followers)
		res, err = c.HashKV(ctx, at.url, revision)
	}
	if said(err, rpctypes.ErrGRPCCompacted) { // older releases hash the revision of a compaction only as "the latest"
		if latest, failed := c.HashKV(ctx, at.url, 0); failed == nil && latest.Header.GetRevision() == revision {
			res, err = latest, nil
		}
	}
	switch {
	case err != nil:
		return nil, cause(ctx, err)
	case joiner.ID(res.Header.ClusterId) != cluster || joiner.ID(res.Header.MemberId) != member:
		return nil, fmt.Errorf("another member answers at %s", at.url)
	}
	return (*pb.HashKVResponse)(res), nil
}
