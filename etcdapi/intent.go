package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// intentKey stores in the cluster which host is changing the membership. begunKey
// stores the join record (joiner.Cluster.PendingJoin), and holdKey the record of a hold.
const (
	intentKey = joiner.IntentKey
	begunKey  = joiner.PendingJoinKey
	holdKey   = joiner.HoldKey
)

// maxIntent bounds the value of the key, which any etcd client can write.
const maxIntent = 4 << 10 // bytes

// errIntentLost means that our intent is no longer in the cluster.
var errIntentLost = errors.New("the intent to change the membership is lost (key " + intentKey + "): it expired, or another host replaced it")

// errForbidden means that our user cannot read or write the key, or that the database
// has no space.
var errForbidden = errors.New("the key " + intentKey + " cannot be used")

// keeper is a server that stores the intent. Its errors wrap errForbidden if the
// cluster cannot store intents, and errIntentLost if the intent is not ours.
type keeper interface {
	// intent returns the intent in force, the last join, the last hold and, if asked for, the
	// key of the size. It is faster if the intent still has the lease that the caller read before.
	intent(ctx context.Context, lease int64, withSize bool) (intents, error)
	// claim stores the intent. For a join it also stores the join record, and for a stop
	// the record of the hold. etcd 3 adds the lease and the revision to i.
	claim(ctx context.Context, i *joiner.Intent) error
	renew(ctx context.Context, i joiner.Intent) error
	release(ctx context.Context, i joiner.Intent) error
	forget(ctx context.Context, begun joiner.Intent) error
	// marked returns the mark of a recovery, or nil. mark writes it.
	marked(ctx context.Context) (*joiner.Recovered, error)
	mark(ctx context.Context, r joiner.Recovered) error
}

// Claim stores the intent in the cluster for joiner.IntentTime. With a Revision it
// replaces the intent of that revision. With a Lease it renews our own intent. If the
// cluster cannot store intents, Claim does nothing, and later observations report the
// reason. If i has a lease and a revision afterwards, it is what the cluster stores.
func (a *API) Claim(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error {
	if i.Purpose == joiner.ToStop && i.Lease == 0 {
		i.Process = a.processStart(ctx, a.believedMembers(cluster), i.Member)
	}
	return a.withKeeper(ctx, cluster, "claim the intent", func(ctx context.Context, k keeper) error {
		if i.Lease != 0 {
			return k.renew(ctx, *i)
		}
		i.Since = time.Now().UTC().Truncate(time.Second)
		err := k.claim(ctx, i)
		if err == nil {
			a.recordLease(cluster, i.Lease)
		}
		return err
	})
}

// Release deletes our intent from the cluster. An absent intent is not an error. For the
// record of a hold, it deletes that, and the intent that was written with it.
func (a *API) Release(ctx context.Context, cluster joiner.ID, i joiner.Intent) error {
	return a.withKeeper(ctx, cluster, "release the intent", func(ctx context.Context, k keeper) error {
		return k.release(ctx, i)
	})
}

// Forget deletes the join record. It does nothing if the record is absent or belongs to
// a newer join.
func (a *API) Forget(ctx context.Context, cluster joiner.ID, begun joiner.Intent) error {
	return a.withKeeper(ctx, cluster, "forget the join", func(ctx context.Context, k keeper) error {
		return k.forget(ctx, begun)
	})
}

func (a *API) withKeeper(ctx context.Context, cluster joiner.ID, what string, do func(context.Context, keeper) error) error {
	at, err := a.server(ctx, cluster)
	if err == nil {
		err = a.keep(ctx, at, do)
	}
	if errors.Is(err, errForbidden) {
		a.forbid(cluster, err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s in cluster %s: %w", what, cluster, err)
	}
	return nil
}

func (a *API) keep(ctx context.Context, at answer, do func(context.Context, keeper) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changeTimeout, fmt.Errorf("no answer within %s", changeTimeout))
	defer cancel()
	server, err := a.changer(at)
	if err != nil {
		return err
	}
	return do(ctx, server)
}

// forbidden is why and when an intent could not be written to a cluster.
type forbidden struct {
	why error
	at  time.Time
}

// forbiddenFor is how long that result counts. Space may be freed and roles may be
// granted.
const forbiddenFor = time.Minute

// forbid records that a cluster cannot store intents.
func (a *API) forbid(cluster joiner.ID, why error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forbidden[cluster] = forbidden{why, time.Now()}
}

func (a *API) forbiddenIn(cluster joiner.ID) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if f := a.forbidden[cluster]; time.Since(f.at) < forbiddenFor {
		return f.why
	}
	return nil
}

// intents has the values of the keys.
type intents struct {
	intent, begun, hold *joiner.Intent
	sealedSize          *mvccpb.KeyValue // nil if there is none
	resized             joiner.Resized   // what that says
	noIntent            string           // why the cluster cannot store intents
	failed              error            // why they cannot be read or stored
}

// readIntents reads the keys from all reporters, which must agree.
func (a *API) readIntents(ctx context.Context, reporters []answer) intents {
	var all []intents
	for read := range askAll(ctx, reporters, a.readIntent) {
		all = append(all, read)
	}
	for _, read := range all[1:] {
		if !read.same(all[0]) {
			return intents{intent: &joiner.Intent{Unclear: "the leader does not answer, and the members disagree"}}
		}
	}
	return all[0]
}

func (i intents) same(other intents) bool {
	return i.noIntent == other.noIntent && i.resized == other.resized && sameIntent(i.intent, other.intent) && sameIntent(i.begun, other.begun) && sameIntent(i.hold, other.hold)
}

// sameIntent reports whether two members returned the same intent. It ignores the
// remaining time, which differs between two reads.
func sameIntent(a, b *joiner.Intent) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Revision == b.Revision && a.Lease == b.Lease && a.Unclear == b.Unclear && intentValue(*a) == intentValue(*b)
}

// readIntent returns the intent in force, the join record, and the reason why the
// cluster cannot store intents. An intent of another host counts even if this host
// cannot write one.
func (a *API) readIntent(ctx context.Context, proof answer) (read intents) {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	server, err := a.changer(proof)
	if err == nil {
		read, err = server.intent(ctx, a.lastLease(proof.cluster), len(a.sizeKeys) > 0)
	}
	if read.sealedSize != nil {
		read.resized = rollout.VerifySize(a.sizeKeys, proof.cluster, read.sealedSize.Value)
	}
	if err == nil && read.intent != nil {
		a.recordLease(proof.cluster, read.intent.Lease)
	}
	switch {
	case errors.Is(err, errForbidden):
		return intents{noIntent: err.Error(), failed: err}
	case err != nil: // an unreadable intent may exist
		return intents{intent: &joiner.Intent{Unclear: err.Error()}, failed: err}
	}
	if read.failed = a.forbiddenIn(proof.cluster); read.failed != nil {
		read.noIntent = read.failed.Error()
	}
	return read
}

func (a *API) lastLease(cluster joiner.ID) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.leases[cluster]
}

func (a *API) recordLease(cluster joiner.ID, lease int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leases[cluster] = lease
}

// parseIntent parses the value of the key. An invalid value still counts as the intent
// of an unknown host.
func parseIntent(value []byte) *joiner.Intent {
	i := &joiner.Intent{}
	if len(value) > maxIntent || json.Unmarshal(value, i) != nil {
		return &joiner.Intent{Name: "unknown"}
	}
	*i = stored(*i)
	return i
}

// intentValue returns the stored form of an intent.
func intentValue(i joiner.Intent) string {
	b, _ := json.Marshal(stored(i)) // cannot fail: it has only strings, numbers and a time that was valid
	return string(b)
}

// stored returns an intent without the fields that are not in the value of its key.
func stored(i joiner.Intent) joiner.Intent {
	i.Lease, i.Revision, i.Left, i.Unclear = 0, 0, 0, ""
	i.HoldRevision, i.Restarted, i.Record = 0, false, false
	return i
}
