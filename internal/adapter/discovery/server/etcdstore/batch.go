package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

const (
	// batchSize is the maximum number of changes in one transaction. Each change has at most three
	// operations, and by default etcd allows 128 per transaction.
	batchSize = 30

	// maxBatchWait is how long a batch waits for the previous one to finish, so that a member that
	// hangs does not delay all changes.
	maxBatchWait = 200 * time.Millisecond
)

// change is a change to one token. It applies only if all its comparisons are true.
type change struct {
	cmps       []clientv3.Cmp
	ops        []clientv3.Op
	by         string       // the address whose usage changes, or ""
	usageDelta server.Usage // the amount by which that usage grows
}

func (c change) withOps(ops ...clientv3.Op) change {
	c.ops = append(ops, c.ops...)
	return c
}

// write is a change whose caller is waiting for the result.
type write struct {
	change
	result chan result
}

// result holds the revision at which a change was applied, or the reason why it was not.
type result struct {
	revision int64
	err      error
}

// write applies a change, and returns its revision.
func (s *Store) write(ctx context.Context, c change) (revision int64, err error) {
	w := write{c, make(chan result, 1)}
	select {
	case s.writes <- w:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	r := <-w.result
	return r.revision, r.err
}

// writeBatches sends changes to etcd. All changes that arrive while one batch is being written go
// into the next transaction, and so share one fsync.
func (s *Store) writeBatches(ctx context.Context) {
	for {
		select {
		case first := <-s.writes:
			written := make(chan struct{})
			s.running.Go(func() {
				defer close(written)
				if parts := s.splitBatch(s.collectBatch(first)); len(parts) > 0 {
					s.send(ctx, parts)
				}
			})
			select {
			case <-written:
			case <-time.After(maxBatchWait):
			}
		case <-ctx.Done():
			return
		}
	}
}

// collectBatch returns the given change and the other changes that are waiting, at most batchSize in all.
func (s *Store) collectBatch(first write) []write {
	runtime.Gosched() // let requests that have already arrived add their changes
	all := []write{first}
	for len(all) < batchSize {
		select {
		case w := <-s.writes:
			all = append(all, w)
		default:
			return all
		}
	}
	return all
}

// part is a nested transaction within a batch. It succeeds or fails as a whole, independently of
// the other parts.
type part struct {
	change
	writes []write
	usage  addressUsage // the address's usage after the change
}

// splitBatch splits a batch into one part for each address whose usage changes, and one for each
// remaining change.
func (s *Store) splitBatch(all []write) (splitBatch []part) {
	byAddress := map[string][]write{}
	for _, w := range all {
		if w.by == "" {
			splitBatch = append(splitBatch, part{change: w.change, writes: []write{w}})
			continue
		}
		byAddress[w.by] = append(byAddress[w.by], w)
	}

	for by, writes := range byAddress {
		if p := s.partForAddress(by, writes); len(p.writes) > 0 {
			splitBatch = append(splitBatch, p)
		}
	}

	return splitBatch
}

func (p part) op() clientv3.Op { return clientv3.OpTxn(p.cmps, p.ops, nil) }

func (p part) finish(r result) {
	for _, w := range p.writes {
		w.result <- r
	}
}

// send writes all parts in one transaction. If etcd rejects that transaction, for example because
// it is out of space, send retries each part in a transaction of its own.
func (s *Store) send(ctx context.Context, parts []part) {
	resp, err := s.txn(ctx, parts)
	if err != nil && !isTransient(err) && len(parts) > 1 {
		for i := range parts {
			s.send(ctx, parts[i:i+1])
		}
		return
	}

	for i, p := range parts {
		r := result{err: err}
		if err == nil {
			r = resultOf(resp, i)
		}
		s.cacheUsage(p, r)
		p.finish(r)
	}
}

func (s *Store) txn(ctx context.Context, parts []part) (*clientv3.TxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	client, err := s.login.get(ctx)
	if err != nil {
		return nil, err
	}

	var ops []clientv3.Op
	for _, p := range parts {
		ops = append(ops, p.op())
	}

	resp, err := client.Txn(ctx).Then(ops...).Commit()
	if errors.Is(err, rpctypes.ErrNoSpace) {
		err = fmt.Errorf("%w: %w", server.ErrNoSpace, err)
	}

	return resp, err
}

func resultOf(resp *clientv3.TxnResponse, i int) result {
	if !resp.Responses[i].GetResponseTxn().Succeeded {
		return result{err: errConflict}
	}
	return result{revision: resp.Header.Revision}
}
