package keyhistory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Oldest returns the first of the revisions from..to that compaction has left.
func (e *Etcd) Oldest(ctx context.Context, from, to int64) int64 {
	return from + int64(sort.Search(int(to-from), func(i int) bool {
		_, _, err := e.Read(ctx, from+int64(i), Span{Key: snapcatalog.TimelineKey})
		return !errors.Is(err, rpctypes.ErrCompacted) // any other error recurs in the next request
	}))
}

// quietRounds is how many markers (see EachChange) must arrive without a change between them. etcd catches its watchers
// up in rounds, and serves those of one round in any order. So only the third marker proves that a whole round has had
// nothing more to send.
const quietRounds = 3

// EachChange calls do for the changes in the revisions from..to, in their order. The cluster must have reached head,
// which is at least to.
//
// A watch does not say when it has caught up, and older versions of etcd answer a progress request too early. Watching all
// keys would show the end, but etcd reads the remaining history again for each 1,000 revisions that it sends. So markers
// find the end: further watchers of the revision head, which etcd serves in the same rounds and on the same stream.
func (e *Etcd) EachChange(ctx context.Context, s Span, from, to, head int64, do func(*mvccpb.Event) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if _, _, err := e.Timeline(ctx, head); err != nil { // logs in, and waits until the member has that revision
		return err
	}

	stream, err := pb.NewWatchClient(e.conn).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}

	w := watchers{stream: stream, cancel: cancel}
	changes := w.add(s, from)
	marker := w.add(Span{IsPrefix: true}, head)
	for quiet := 0; quiet < quietRounds; {
		r, err := w.receive()
		switch {
		case err != nil:
			return err
		case r.WatchId == marker && len(r.Events) > 0:
			quiet++
			marker = w.add(Span{Key: string(r.Events[0].Kv.GetKey())}, head)
		case r.WatchId == changes:
			quiet = 0
			for _, event := range r.Events {
				if event.Kv.GetModRevision() > to {
					return nil
				}
				if err := do(event); err != nil {
					return err
				}
			}
		}
	}

	return nil
}

// watchers share one stream, on which etcd numbers them from 0.
type watchers struct {
	stream pb.Watch_WatchClient
	cancel func()
	count  int64
}

func (w *watchers) add(s Span, from int64) (id int64) {
	request := &pb.WatchCreateRequest{StartRevision: from}
	request.Key, request.RangeEnd = s.bounds()
	_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}) // Recv reports the cause
	w.count++
	return w.count - 1
}

func (w *watchers) receive() (*pb.WatchResponse, error) {
	timeout := time.AfterFunc(attemptTimeout, w.cancel)
	r, err := w.stream.Recv()
	isInTime := timeout.Stop()
	switch {
	case !isInTime:
		return nil, fmt.Errorf("the watch got no response for %s", attemptTimeout)
	case r.GetCanceled():
		return nil, fmt.Errorf("etcd has canceled the watch: %s", cmp.Or(format.Printable(r.CancelReason), "it was just compacted"))
	}
	return r, err
}
