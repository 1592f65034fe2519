package rolloutexec

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// pollTime is the pause between two reads of the keys during an order. A watch would be faster, but
// each would have to follow its member's restart.
const pollTime = 200 * time.Millisecond

// claim is a session's hold on the key of the order. Its methods may be called concurrently.
type claim struct {
	store etcdapi.Store
	keys  Keys

	mu              sync.Mutex // protects the fields below
	order           rollout.Order
	lease, revision int64
	lost            error // another command has taken the key
}

// take writes the order, unless a living command has the key. Only its beat proves that: elections
// prolong the lease of a dead one, and a snapshot brings it back.
func (c *claim) take(ctx context.Context, waits func(string)) error {
	first, err := c.store.Get(ctx, rollout.CurrentKey)
	for k, since := first, time.Now(); err == nil; k, err = c.store.Get(ctx, rollout.CurrentKey) {
		if k.Lease != 0 && k.Revision != first.Revision {
			return c.second(k)
		}
		if k.Lease == 0 || time.Since(since) > rollout.LapseTime {
			c.revision = k.Revision
			return c.publish(ctx)
		}
		if time.Since(since) > 2*rollout.BeatTime {
			waits("the rolling operation of an earlier command to expire")
		}
		sleep.For(ctx, pollTime)
	}
	return err
}

// second returns the error for a key that another command has.
func (c *claim) second(k etcdapi.Key) error {
	o, err := rollout.OpenOrder(c.keys.Require, k.Value)
	text := fmt.Sprintf("another rolling operation is in progress: %.80q, started from host %.80q", o.Title, o.By)
	if err != nil {
		text += fmt.Sprintf(" (this host ignores it, because %v)", err)
	}
	return exit.NotNow(errors.New(text + "; what to do: wait until that command has finished, then run this one again"))
}

// announce changes the order. If it cannot be written now, a later beat does that.
func (c *claim) announce(ctx context.Context, o rollout.Order) {
	c.mu.Lock()
	o.Beat = c.order.Beat
	c.order = o
	c.mu.Unlock()
	_ = c.publish(ctx)
}

// beat writes the order anew until ctx ends.
func (c *claim) beat(ctx context.Context) {
	eachBeat(ctx, func() { _ = c.publish(ctx) }) // the session itself notices a lost quorum, and a lost key
}

// eachBeat calls do after each rollout.BeatTime, until ctx ends.
func eachBeat(ctx context.Context, do func()) {
	for {
		sleep.For(ctx, rollout.BeatTime)
		if ctx.Err() != nil {
			return
		}
		do()
	}
}

// publish renews the lease and writes the order. It takes the key again if that has lapsed.
func (c *claim) publish(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lost != nil {
		return c.lost
	}
	if err := c.renewLease(ctx); err != nil {
		return err
	}
	c.order.Beat++
	for range 2 {
		revision, err := c.store.PutIf(ctx, etcdapi.Key{Name: rollout.CurrentKey, Value: c.order.Seal(c.keys.Sign), Revision: c.revision, Lease: c.lease})
		if err != nil {
			return err
		}
		if revision != 0 {
			c.revision = revision
			return nil
		}
		k, err := c.store.Get(ctx, rollout.CurrentKey)
		if err != nil {
			return err
		}
		o, err := rollout.OpenOrder(c.keys.Sign, k.Value)
		if ours := err == nil && o.Session == c.order.Session; k.Revision != 0 && !ours {
			c.lost = c.second(k)
			return c.lost
		}
		c.revision = k.Revision // it has lapsed, or the answer to a write was lost
	}
	return errors.New("the key " + rollout.CurrentKey + " keeps changing")
}

func (c *claim) renewLease(ctx context.Context) error {
	if c.lease != 0 {
		if err := c.store.KeepAlive(ctx, c.lease); !errors.Is(err, etcdapi.ErrLeaseGone) {
			return err
		}
	}
	lease, err := c.store.Grant(ctx, rollout.LapseTime)
	c.lease = lease
	return err
}

func (c *claim) check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost
}

// release deletes the order and its reports. If that fails, they expire.
func (c *claim) release(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease != 0 {
		_ = c.store.Revoke(ctx, c.lease)
	}
}
