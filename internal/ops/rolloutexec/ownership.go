package rolloutexec

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// pollInterval is the pause between two reads of the keys during an operation. A watch would be faster, but it would
// have to be reestablished whenever its member restarts.
const pollInterval = 200 * time.Millisecond

// pollPause returns the pause before the next read. It is shorter soon after a new task or permit, because each step of
// a host has to wait for three polls.
func pollPause(sinceRequest time.Duration) time.Duration {
	if sinceRequest < usualAnswerTime {
		return pollInterval / 4
	}
	return pollInterval
}

// ownership is a session's exclusive use of rollout.CurrentKey. Its methods may be called concurrently.
type ownership struct {
	store etcdapi.Store
	keys  Keys

	mu              sync.Mutex // protects the fields below
	order           rollout.Order
	lease, revision int64
	lost            error // set once another command has taken the key
}

// acquire writes the Order, unless another command that is still running owns the key. Only a heartbeat proves that
// the owner is running, because leader elections extend the lease of a dead command, and a restore from a snapshot
// brings the lease back.
func (own *ownership) acquire(ctx context.Context, logWait func(string)) error {
	first, err := own.store.Get(ctx, rollout.CurrentKey)
	since := time.Now()
	for k := first; err == nil; k, err = own.store.Get(ctx, rollout.CurrentKey) {
		if k.Lease != 0 && k.Revision != first.Revision {
			return own.conflictError(k)
		}
		if k.Lease == 0 || time.Since(since) > rollout.OrderTTL {
			// Either no command has the key, or its owner has written no heartbeat, as after a kill or a power failure.
			own.revision = k.Revision
			return own.publish(ctx)
		}

		if time.Since(since) > 2*rollout.HeartbeatInterval {
			logWait("the rolling operation of an earlier command to expire")
		}
		sleep.For(ctx, pollInterval)
	}

	return err
}

// conflictError returns the error for a key that another command owns.
func (own *ownership) conflictError(k etcdapi.Key) error {
	o, err := rollout.VerifyOrder(own.keys.Require, k.Value)
	text := fmt.Sprintf("another rolling operation is in progress: %.80q, started from host %.80q", o.Title, o.By)
	if err != nil {
		text += fmt.Sprintf(" (this host ignores it, because %v)", err)
	}
	return exit.NotNow(errors.New(text)).WithHintf("wait until that command has finished, " +
		"then run this one again").Resumable()
}

// replaceOrder replaces the Order in the cluster. If the write fails, the next heartbeat repeats it.
func (own *ownership) replaceOrder(ctx context.Context, o rollout.Order) {
	own.mu.Lock()
	o.Heartbeat = own.order.Heartbeat
	own.order = o
	own.mu.Unlock()

	_ = own.publish(ctx)
}

// publish renews the lease and writes the Order. If the key has expired, it creates it again.
func (own *ownership) publish(ctx context.Context) error {
	own.mu.Lock()
	defer own.mu.Unlock()

	if own.lost != nil {
		return own.lost
	}

	if err := own.renewLease(ctx); err != nil {
		return err
	}

	own.order.Heartbeat++
	for range 2 {
		revision, err := own.store.PutIf(ctx, etcdapi.Key{Name: rollout.CurrentKey, Value: own.order.Sign(own.keys.Sign), Revision: own.revision, Lease: own.lease})
		if err != nil {
			return err
		}
		if revision != 0 {
			own.revision = revision
			return nil
		}

		k, err := own.store.Get(ctx, rollout.CurrentKey)
		if err != nil {
			return err
		}
		o, err := rollout.VerifyOrder(own.keys.Sign, k.Value)
		isOurs := err == nil && o.Session == own.order.Session
		if k.Revision != 0 && !isOurs {
			// This command was suspended or cut off for longer than rollout.OrderTTL, and another one has begun.
			own.lost = own.conflictError(k)
			return own.lost
		}
		own.revision = k.Revision // the key has expired, or the response to a write was lost
	}

	return errors.New("the key " + rollout.CurrentKey + " keeps changing")
}

func (own *ownership) renewLease(ctx context.Context) error {
	if own.lease != 0 {
		if err := own.store.KeepAlive(ctx, own.lease); !errors.Is(err, etcdapi.ErrLeaseGone) {
			return err
		}
	}

	// This is the first write, or the lease has expired while this command could not renew it.
	lease, err := own.store.Grant(ctx, rollout.OrderTTL)
	own.lease = lease
	return err
}

func (own *ownership) lostError() error {
	own.mu.Lock()
	defer own.mu.Unlock()
	return own.lost
}

// release deletes the Order and its reports by revoking their lease. If that fails, they expire.
func (own *ownership) release(ctx context.Context) {
	own.mu.Lock()
	defer own.mu.Unlock()

	if own.lease != 0 {
		_ = own.store.Revoke(ctx, own.lease)
	}
}
