package restorekeys

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	attempts       = 6
	attemptTimeout = 30 * time.Second
	pageBytes      = 4 << 20
	maxPageBytes   = 64 << 20
	maxPageKeys    = 4096
)

// etcd sends requests to the running cluster.
type etcd struct {
	dial func(context.Context) (pb.KVClient, error)
	kv   pb.KVClient // nil after a failure
}

// do repeats a request, through any member, if it fails as it would during an election.
func (e *etcd) do(ctx context.Context, request func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := e.try(ctx, request)
		isTransient := e.kv == nil || slices.Contains([]codes.Code{codes.Unavailable, codes.DeadlineExceeded}, status.Code(err))
		if isFinal := !isTransient || attempt == attempts || ctx.Err() != nil; isFinal {
			return rpctypes.Error(err)
		}
		e.kv = nil
		sleep.For(ctx, time.Duration(attempt-1)*time.Second)
	}
}

func (e *etcd) try(ctx context.Context, request func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if e.kv == nil {
		if e.kv, err = e.dial(ctx); err != nil {
			return err
		}
	}
	return request(ctx)
}

func (e *etcd) txn(ctx context.Context, request *pb.TxnRequest) (response *pb.TxnResponse, err error) {
	err = e.do(ctx, func(ctx context.Context) error {
		response, err = e.kv.Txn(ctx, request, grpc.MaxCallRecvMsgSize(maxPageBytes))
		return err
	})
	return response, err
}

// isTooLarge recognizes the limits of etcd, and those of gRPC, which has no code of its own for them.
func isTooLarge(err error) bool {
	isOfGRPC := status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max")
	return isOfGRPC || errors.Is(err, rpctypes.ErrRequestTooLarge) || errors.Is(err, rpctypes.ErrTooManyOps)
}

// span is one key, or all keys with a prefix.
type span struct {
	key      string
	isPrefix bool
}

func (s span) contains(key string) bool {
	return key == s.key || (s.isPrefix && strings.HasPrefix(key, s.key))
}

// read returns the keys at a revision or, if that is 0, at the current one. To save memory, it shares equal values with known.
func (e *etcd) read(ctx context.Context, revision int64, known keys, spans ...span) (found keys, at int64, err error) {
	found = keys{}
	for _, s := range spans {
		request := &pb.RangeRequest{Key: []byte(cmp.Or(s.key, "\x00")), Limit: 16}
		if s.isPrefix {
			request.RangeEnd = []byte(clientv3.GetPrefixRangeEnd(s.key))
		}
		for more := true; more; {
			request.Revision = revision
			page, err := e.nextPage(ctx, request)
			if err != nil {
				return nil, 0, err
			}
			for _, kv := range page.Kvs {
				if value := known[string(kv.Key)].GetValue(); bytes.Equal(value, kv.Value) {
					kv.Value = value
				}
				found[string(kv.Key)] = kv
			}
			revision, more = cmp.Or(revision, page.Header.GetRevision()), page.More && len(page.Kvs) > 0
		}
	}
	return found, revision, nil
}

// nextPage reads a page, and advances the request. etcd limits only the number of keys, so that is adjusted to their size.
func (e *etcd) nextPage(ctx context.Context, request *pb.RangeRequest) (page *pb.RangeResponse, err error) {
	err = e.do(ctx, func(ctx context.Context) error {
		page, err = e.kv.Range(ctx, request, grpc.MaxCallRecvMsgSize(maxPageBytes))
		return err
	})
	if isTooLarge(err) && request.Limit > 1 {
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

// limits finds a lowered --max-txn-ops, which etcd does not report, with transactions that only read.
func (e *etcd) limits(ctx context.Context) limits {
	l := defaultLimits
	l.keys = sort.Search(l.keys, func(keys int) bool {
		const oneMoreAndRecord = 2
		_, err := e.txn(ctx, &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{opGet([]byte(journalPrefix))}, keys+oneMoreAndRecord)})
		return errors.Is(err, rpctypes.ErrTooManyOps)
	})
	return l
}

// commit writes all changes and their record, or nothing. In that case, it skips the keys that have another revision by now.
func (e *etcd) commit(ctx context.Context, changes []*Change, id, lease int64) (committed bool, err error) {
	request, record := &pb.TxnRequest{}, []byte(journalOf(id)+rand.Text())
	for _, c := range changes {
		op := opPut(c.key, c.value, 0)
		if c.Action == remove {
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: c.key}}
		}
		request.Compare = append(request.Compare, &pb.Compare{Key: c.key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: c.revision}})
		request.Success, request.Failure = append(request.Success, op), append(request.Failure, opGet(c.key))
	}
	request.Success, request.Failure = append(request.Success, opPut(record, recordOf(changes), lease)), append(request.Failure, opGet(record))
	response, err := e.txn(ctx, request)
	if err != nil || response.Succeeded {
		return err == nil, err
	}
	revisions := map[string]int64{}
	for _, r := range response.Responses {
		for _, kv := range r.GetResponseRange().GetKvs() {
			revisions[string(kv.Key)] = kv.ModRevision
		}
	}
	if revisions[string(record)] != 0 { // an earlier attempt was committed, and its response was lost
		return true, nil
	}
	err = errors.New("etcd has rejected a transaction although none of its keys has changed")
	for _, c := range changes {
		if revisions[string(c.key)] != c.revision {
			c.Action, c.Reason, err = skip, changed, nil
		}
	}
	return false, err
}

func opGet(key []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key, KeysOnly: true}}}
}

func opPut(key, value []byte, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value, Lease: lease}}}
}

// The journal lets --undo distinguish the writes of a restore from those of other clients, on any machine, and even if the
// restore was killed. Each transaction adds one record, at journalPrefix + "ID/RANDOM", so the record has the same revision as the
// keys that it lists. The ID of a restore is the revision that it has compared, which therefore has the replaced values.
const (
	journalPrefix = etcdauth.ReservedPrefix + "undo/"
	journalTTL    = 7 * 24 * time.Hour
)

func journalOf(id int64) string { return fmt.Sprintf("%s%d/", journalPrefix, id) }

// entry is one write. A record is a JSON list of them, and is a stored format.
type entry struct {
	Key      []byte `json:"key"`
	Replaced int64  `json:"replaced,omitempty"` // the revision that the key had, or 0 if it did not exist
	Deleted  bool   `json:"deleted,omitempty"`

	revision int64 // of the record
}

// result returns the revision that the key has until somebody writes it again.
func (e entry) result() int64 {
	if e.Deleted {
		return 0
	}
	return e.revision
}

func recordOf(changes []*Change) []byte {
	var entries []entry
	for _, c := range changes {
		entries = append(entries, entry{Key: c.key, Replaced: c.revision, Deleted: c.Action == remove})
	}
	record, _ := json.Marshal(entries) // cannot fail
	return record
}

// parseJournal returns the last write of each selected key.
func parseJournal(records keys, isSelected func(string) bool) (map[string]entry, error) {
	last := map[string]entry{}
	for name, record := range records {
		var entries []entry
		if err := json.Unmarshal(record.Value, &entries); err != nil {
			return nil, fmt.Errorf("the record %q is damaged: %w", name, err)
		}
		for _, e := range entries {
			e.revision = record.ModRevision
			if key := string(e.Key); isSelected(key) && e.revision > last[key].revision {
				last[key] = e
			}
		}
	}
	return last, nil
}
