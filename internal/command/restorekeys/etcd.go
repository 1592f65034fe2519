package restorekeys

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/rules/records"
)

// limits returns the limits of a transaction. etcd does not report its --max-txn-ops, which may be below the default.
// So this searches, with transactions that only read, for the number of keys at which one more key and the record of
// the journal would be too many.
func (r *Restore) limits(ctx context.Context) limits {
	l := defaultLimits
	l.keys = sort.Search(l.keys, func(keys int) bool {
		const oneMoreAndRecord = 2
		_, err := r.Etcd.Txn(ctx, &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{opGet([]byte(journalPrefix))}, keys+oneMoreAndRecord)})
		return errors.Is(err, rpctypes.ErrTooManyOps)
	})
	return l
}

// commit writes all changes and their record in the journal in one transaction. If a key has another revision by now,
// it writes nothing, and marks that change as skipped, so that the caller can try again with the others.
func (r *Restore) commit(ctx context.Context, changes []*Change, id, lease int64) (committed bool, err error) {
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
	response, err := r.Etcd.Txn(ctx, request)
	if err != nil {
		return false, err
	}

	for _, c := range changes {
		c.writtenAt = response.GetHeader().GetRevision()
	}
	if response.Succeeded {
		return true, nil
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
			c.Action = skip
			c.Reason = changed
			err = nil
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
var journalPrefix = records.Undo.Name

const journalTTL = 7 * 24 * time.Hour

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
