package etcdapi

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// ErrNotBegun is wrapped by the error of a defragmentation whose request was never sent to etcd.
var ErrNotBegun = errors.New("it has not begun")

// Defragment rewrites the database of m, which serves no clients during that time. The only time limit is
// that of ctx. After an error that does not wrap ErrNotBegun, etcd may still be defragmenting. Call Serves
// to find out whether it has finished.
func (a *API) Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, true)
}

// DefragmentFollower is like Defragment, but first checks that m is a follower. It fails if m is the leader
// or has no leader.
func (a *API) DefragmentFollower(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, false)
}

func (a *API) defragment(ctx context.Context, cluster joiner.ID, m joiner.Member, mayLead bool) error {
	c, status, err := a.router.connectTo(ctx, cluster, m)
	isFollower := err == nil && status.Leader != 0 && joiner.ID(status.Leader) != m.ID
	if err == nil && !mayLead && !isFollower {
		err = errors.New("the member is no longer a follower")
	}

	if err != nil {
		return fmt.Errorf("defragment member %s: %w: %w", m.ID, ErrNotBegun, err)
	}

	for _, url := range a.cache.clientURLsOf(m, a.addrs.clientScheme) {
		if detached, found := a.conns.grpc.detach(url); found {
			defer detached.client.Close()
		}
	}

	if _, err := c.snapshots.Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment member %s: %w", m.ID, cause(ctx, err))
	}

	return nil
}

// Serves returns nil if m answers a linearizable read. A member cannot do that while it is being
// defragmented, or before it has applied the entries that arrived during that time. Its raft progress is no
// indication, because it keeps replicating the log throughout.
func (a *API) Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	c, _, err := a.router.connectTo(ctx, cluster, m)
	if err != nil {
		return err
	}
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	_, err = c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(membershipLockKey), CountOnly: true})
	return cause(ctx, err)
}

// Revision returns the latest revision of a cluster.
func (a *API) Revision(ctx context.Context, cluster joiner.ID) (int64, error) {
	at, err := a.router.quorumMember(ctx, cluster)
	if err != nil {
		return 0, err
	}

	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	var revision int64
	c, err := a.conns.grpc.get(at.url)
	if err == nil {
		revision, err = c.revision(ctx)
	}

	if err != nil {
		return 0, fmt.Errorf("ask %s for its revision: %w", at.url, err)
	}

	return revision, nil
}

// Compact discards the history before a revision in the whole cluster, and waits until m has physically
// deleted it. etcd waits for that even if the revision has been compacted already. The only time limit is
// that of ctx.
func (a *API) Compact(ctx context.Context, cluster joiner.ID, m joiner.Member, revision int64) error {
	c, _, err := a.router.connectTo(ctx, cluster, m)
	if err == nil {
		_, err = c.keys.Compact(ctx, &pb.CompactionRequest{Revision: revision, Physical: true})
	}
	if err != nil && !isEtcdError(err, rpctypes.ErrGRPCCompacted) {
		return fmt.Errorf("compact at member %s: %w", m.ID, cause(ctx, err))
	}
	return nil
}

// ClearNoSpace clears the NOSPACE alarm of every member, including former members. It clears no other
// alarm.
func (a *API) ClearNoSpace(ctx context.Context, cluster joiner.ID) error {
	at, err := a.router.quorumMember(ctx, cluster)
	if err != nil {
		return err
	}

	c, err := a.conns.grpc.get(at.url)
	if err != nil {
		return err
	}

	ask := func(r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, changeTimeout)
		defer cancel()
		res, err := c.snapshots.Alarm(ctx, r)
		if err != nil {
			return nil, fmt.Errorf("clear the alarm NOSPACE at %s: %w", at.url, cause(ctx, err))
		}
		return res, nil
	}

	raised, err := ask(&pb.AlarmRequest{Action: pb.AlarmRequest_GET, Alarm: pb.AlarmType_NOSPACE})
	for _, alarm := range raised.GetAlarms() {
		if err == nil && joiner.ID(alarm.MemberID) != joiner.RecoveryAlarm {
			_, err = ask(&pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: alarm.MemberID})
		}
	}

	return err
}

// etcd cannot report the size of a value without sending it, and can limit a page only by the number of
// keys. So EachKey adjusts that number to the size of the previous page.
const (
	pageBytes    = 4 << 20
	maxPageBytes = 32 << 20
	maxPageKeys  = 4096
)

// EachKey calls visit for every key in sorted order, with the combined size of the key and its value.
func (a *API) EachKey(ctx context.Context, cluster joiner.ID, visit func(key string, bytes int64)) error {
	at, err := a.router.quorumMember(ctx, cluster)
	if err != nil {
		return err
	}

	c, err := a.conns.grpc.get(at.url)
	if err != nil {
		return err
	}

	for from, limit := "\x00", int64(4); ; {
		page, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(from), RangeEnd: []byte{0}, Limit: limit, Serializable: true},
			grpc.MaxCallRecvMsgSize(maxPageBytes))
		if status.Code(err) == codes.ResourceExhausted && limit > 1 {
			limit = max(limit/16, 1)
			continue
		}
		if err != nil {
			return fmt.Errorf("read the keys at %s: %w", at.url, cause(ctx, err))
		}
		var sum int64
		for _, kv := range page.Kvs {
			size := int64(len(kv.Key) + len(kv.Value))
			visit(string(kv.Key), size)
			from, sum = string(kv.Key)+"\x00", sum+size
		}
		if !page.More || sum == 0 {
			return nil
		}
		limit = min(max(limit*pageBytes/sum, 1), 2*limit, maxPageKeys)
	}
}

// revision returns the latest revision. The read is linearizable, so the server answers only if it has a quorum, and
// after it has applied everything that was committed.
func (c v3Client) revision(ctx context.Context) (int64, error) {
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey), CountOnly: true})
	return res.GetHeader().GetRevision(), cause(ctx, err)
}

// ForceEntry makes an idle cluster write a raft entry from time to time during the next minutes, even after this
// process has exited. A member that has just received a raft snapshot needs such an entry to finish
// starting. It grants leases without keys, because the expiry of a lease is a raft entry that does not
// change the revision. See joiner.Observation.NeedsEntries.
func (a *API) ForceEntry(ctx context.Context, cluster joiner.ID) error {
	c, err := a.router.preferredClient(ctx, cluster)
	if err != nil {
		return err
	}
	const first, last = 2, 512 // seconds; a new member receives a small database immediately, a large one in minutes
	for ttl := int64(first); ttl <= last; ttl *= 2 {
		if _, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl}); err != nil {
			return fmt.Errorf("grant a lease in cluster %s: %w", cluster, err)
		}
	}
	return nil
}

// GetAt returns the value that the member at a client URL has for a key, or nil. It is for a host that knows only URLs.
func (a *API) GetAt(ctx context.Context, url, key string) ([]byte, error) {
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	c, err := a.conns.grpc.get(url)
	if err != nil {
		return nil, err
	}

	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(key), Serializable: true})
	if err != nil || len(res.Kvs) == 0 {
		return nil, cause(ctx, err)
	}
	return res.Kvs[0].Value, nil
}
