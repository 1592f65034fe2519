package etcdapi

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// comparisonKey stores the result of the most recent comparison of the members' hashes, whichever host made
// it.
const comparisonKey = "_elastic-etcd/hashes"

// LastComparison returns what RecordComparison has stored, or nil. It adds no entry to the raft log.
func (a *API) LastComparison(ctx context.Context, cluster joiner.ID) (record []byte, err error) {
	err = a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(comparisonKey), Serializable: true})
		if kvs := res.GetKvs(); len(kvs) > 0 {
			record = kvs[0].Value
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the key %s: %w", comparisonKey, err)
	}
	return record, nil
}

// RecordComparison stores the result of a comparison for the other hosts. The write is unconditional,
// because if the members' data differs, a condition on the revision could succeed on some members and fail
// on others.
func (a *API) RecordComparison(ctx context.Context, cluster joiner.ID, record []byte) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changeTimeout, fmt.Errorf("no answer within %s", changeTimeout))
	defer cancel()
	at, err := a.preferredServer(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return err
	}
	if _, err := c.keys.Put(ctx, &pb.PutRequest{Key: []byte(comparisonKey), Value: record}); err != nil {
		return fmt.Errorf("write the key %s: %w", comparisonKey, cause(ctx, err))
	}
	return nil
}
