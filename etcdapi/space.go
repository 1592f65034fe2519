package etcdapi

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// Revision returns the latest revision of a cluster.
func (a *API) Revision(ctx context.Context, cluster joiner.ID) (int64, error) {
	at, err := a.quorumMember(ctx, cluster)
	if err != nil {
		return 0, err
	}
	revision, err := a.revision(ctx, at)
	if err != nil {
		return 0, fmt.Errorf("ask %s for its revision: %w", at.url, err)
	}
	return revision, nil
}

// Compact discards the history before a revision in the whole cluster, and waits until m has physically
// deleted it. etcd waits for that even if the revision has been compacted already. The only time limit is
// that of ctx.
func (a *API) Compact(ctx context.Context, cluster joiner.ID, m joiner.Member, revision int64) error {
	c, _, err := a.connectTo(ctx, cluster, m)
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
	at, err := a.quorumMember(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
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
	at, err := a.quorumMember(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return err
	}
	for from, limit := "\x00", int64(4); ; {
		page, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(from), RangeEnd: []byte{0}, Limit: limit, Serializable: true}, grpc.MaxCallRecvMsgSize(maxPageBytes))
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

// IsDenied reports whether etcd has refused a request for lack of a login or a permission.
func IsDenied(err error) bool { return denialReason(err) != "" }
