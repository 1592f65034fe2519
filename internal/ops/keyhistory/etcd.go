// Package keyhistory reads earlier revisions of keys from a running cluster, and says which keys must not return to one.
package keyhistory

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	attempts       = 6
	attemptTimeout = 30 * time.Second
	datingTimeout  = 5 * time.Second
	pageBytes      = 4 << 20
	maxPageBytes   = 64 << 20
	maxPageKeys    = 4096
)

// Etcd sends requests to the running cluster.
type Etcd struct {
	Cluster joiner.Cluster
	Dial    func(context.Context, joiner.ID) (grpc.ClientConnInterface, error)

	conn grpc.ClientConnInterface // nil after a failure
}

// Connect finds the cluster, which must have a quorum. The parameter what describes the action, for a denial.
func Connect(ctx context.Context, h *host.Host, what string) (*Etcd, error) {
	s, _, err := host.AwaitQuorumAsRoot(ctx, h.Settings().Policy, h.ObservePatiently, what)
	if err != nil {
		return nil, err
	}
	if s.Cluster.API == "v2" {
		return nil, exit.Refused(errors.New("etcd 2 keeps no earlier revisions of its keys"))
	}
	return &Etcd{Cluster: s.Cluster, Dial: h.Client().Conn}, nil
}

// do repeats a request, through any member, if it fails as it would during an election.
func (e *Etcd) do(ctx context.Context, request func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := e.try(ctx, request)
		isTransient := e.conn == nil || slices.Contains([]codes.Code{codes.Unavailable, codes.DeadlineExceeded}, status.Code(err))
		if isFinal := !isTransient || attempt == attempts || ctx.Err() != nil; isFinal {
			return rpctypes.Error(err)
		}
		e.conn = nil
		sleep.For(ctx, time.Duration(attempt-1)*time.Second)
	}
}

func (e *Etcd) try(ctx context.Context, request func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if e.conn == nil {
		if e.conn, err = e.Dial(ctx, e.Cluster.ID); err != nil {
			return err
		}
	}
	return request(ctx)
}

// Txn sends a transaction, which must be safe to repeat.
func (e *Etcd) Txn(ctx context.Context, request *pb.TxnRequest) (response *pb.TxnResponse, err error) {
	err = e.do(ctx, func(ctx context.Context) error {
		response, err = pb.NewKVClient(e.conn).Txn(ctx, request, grpc.MaxCallRecvMsgSize(maxPageBytes))
		return err
	})
	return response, err
}

// IsTooLarge recognizes the limits of etcd, and those of gRPC, which has no code of its own for them.
func IsTooLarge(err error) bool {
	isOfGRPC := status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max")
	return isOfGRPC || errors.Is(err, rpctypes.ErrRequestTooLarge) || errors.Is(err, rpctypes.ErrTooManyOps)
}

// Each calls do for the keys at a revision or, if that is 0, at the current one, which it returns.
func (e *Etcd) Each(ctx context.Context, revision int64, spans Spans, do func(*mvccpb.KeyValue)) (int64, error) {
	for _, s := range spans {
		request := &pb.RangeRequest{Limit: 16}
		request.Key, request.RangeEnd = s.bounds()
		for more := true; more; {
			request.Revision = revision
			page, err := e.nextPage(ctx, request)
			if err != nil {
				return 0, err
			}
			for _, kv := range page.Kvs {
				do(kv)
			}
			revision = cmp.Or(revision, page.Header.GetRevision())
			more = page.More && len(page.Kvs) > 0
		}
	}

	return revision, nil
}

// Read is like Each, and returns the keys.
func (e *Etcd) Read(ctx context.Context, revision int64, spans ...Span) (found Keys, at int64, err error) {
	found = Keys{}
	at, err = e.Each(ctx, revision, spans, func(kv *mvccpb.KeyValue) { found[string(kv.Key)] = kv })
	return found, at, err
}

// Timeline is like Read, for the timeline of the cluster.
func (e *Etcd) Timeline(ctx context.Context, revision int64) (snapcatalog.Timeline, int64, error) {
	stored, at, err := e.Read(ctx, revision, Span{Key: snapcatalog.TimelineKey}, Span{Key: joiner.RecoveryMarkerKey})
	return backup.TimelineOf(stored[snapcatalog.TimelineKey].GetValue(), stored[joiner.RecoveryMarkerKey].GetValue(), e.Cluster.ID), at, err
}

// Has reports whether the cluster's own history has a revision.
func (e *Etcd) Has(ctx context.Context, revision int64) bool {
	_, _, err := e.Read(ctx, revision, Span{Key: snapcatalog.TimelineKey})
	return err == nil
}

// CheckpointAt returns the cluster's last checkpoint that is not later than a time. It reads only manifests.
func (e *Etcd) CheckpointAt(ctx context.Context, t time.Time, snapshots backup.Catalog) (_ snapcatalog.Checkpoint, found bool) {
	own, _, err := e.Timeline(ctx, 0)
	if err != nil || own.ID == "" {
		return snapcatalog.Checkpoint{}, false
	}

	lineage, _, err := snapshots.Lineage(ctx, snapcatalog.Query{Own: own, OwnIsRunning: true})
	if err != nil {
		return snapcatalog.Checkpoint{}, false
	}
	return lineage[0].At(t)
}

// StateAt dates a revision of the cluster by the manifests of its snapshots. If those are nil or unreadable, it has no time.
func (e *Etcd) StateAt(ctx context.Context, revision int64, snapshots *backup.Catalog) format.State {
	ctx, cancel := context.WithTimeout(ctx, datingTimeout)
	defer cancel()
	own, _, err := e.Timeline(ctx, revision)
	if own.ID == "" { // the revision is compacted, or older than the first snapshot
		own, _, err = e.Timeline(ctx, 0)
	}
	var lineage snapcatalog.Lineage
	if err == nil && snapshots != nil {
		lineage, _, _ = snapshots.Lineage(ctx, snapcatalog.Query{Own: own, OwnIsRunning: true})
	}
	return lineage[:min(len(lineage), 1)].Times().StateAt(revision) // an ancestor may have used the same revisions
}

// nextPage reads a page, and advances the request. etcd limits only the number of keys, so that is adjusted to their size.
func (e *Etcd) nextPage(ctx context.Context, request *pb.RangeRequest) (page *pb.RangeResponse, err error) {
	err = e.do(ctx, func(ctx context.Context) error {
		page, err = pb.NewKVClient(e.conn).Range(ctx, request, grpc.MaxCallRecvMsgSize(maxPageBytes))
		return err
	})

	if IsTooLarge(err) && request.Limit > 1 {
		request.Limit = max(request.Limit/16, 1)
		return e.nextPage(ctx, request)
	}

	size := int64(1)
	for _, kv := range page.GetKvs() {
		request.Key, size = append(bytes.Clone(kv.Key), 0), size+int64(len(kv.Key)+len(kv.Value))
	}

	request.Limit = min(max(request.Limit*pageBytes/size, 1), 2*request.Limit, maxPageKeys)
	return page, err
}

// ErrNotReached explains rpctypes.ErrFutureRev.
func (e *Etcd) ErrNotReached(revision int64) error {
	return exit.Refused(fmt.Errorf("cluster %s has not reached revision %d: elastic-etcd snapshot log shows the revisions", e.Cluster.ID, revision))
}
