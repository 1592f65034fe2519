package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

// These keys store two locks and a record. The value of each is a joiner.Lock.
//
//   - The membership lock says which host is changing the membership. It has a lease, so it expires if its host
//     dies. A defragmentation takes the same key, with another Lock.Purpose.
//   - The join record (joiner.Cluster.PendingJoin) describes a join that has begun but not finished. It is written
//     together with a membership lock whose field Of lists the members that the cluster had when the join began.
//   - The restart lock says which host is allowed to stop its member. It is written together with a membership lock
//     whose Purpose is joiner.ToStop, provided that its key still has the revision Lock.RestartLockRevision.
//
// The join record and the restart lock have no lease, so they remain after that membership lock has expired. An
// Lock with the field Record set stands for the restart lock. One with the field Unclear set stands for a
// membership lock that may exist, but could not be read.
const (
	membershipLockKey = joiner.LockKey
	joinRecordKey     = joiner.PendingJoinKey
	restartLockKey    = joiner.RestartLockKey
)

// maxLockSize limits the size of a lock's value, because any etcd client can write the key.
const maxLockSize = 4 << 10 // bytes

var errLockLost = errors.New("this host has lost the membership lock (key " + membershipLockKey + "): it expired, or another host took it over")

// errLockUnusable means that our user is not allowed to read or write the key, or that the database is
// full.
var errLockUnusable = errors.New("the key " + membershipLockKey + " cannot be used")

// lockClient reads and writes the locks and the recovery marker through one server. Its errors wrap
// errLockUnusable if the cluster cannot store locks, and errLockLost if this host does not hold the lock.
type lockClient interface {
	// readLocks returns the current membership lock, the join record, the restart lock and, if withSize is
	// set, the key with the cluster size. The parameter lease is the lease that the membership lock had at
	// an earlier read, or 0. If it is unchanged, its TTL is read in parallel, which saves a round trip.
	readLocks(ctx context.Context, lease int64, withSize bool) (locks, error)
	// claim acquires the membership lock. If the lock is for a join, claim also writes the join record. If
	// it is for stopping a member, claim also writes the restart lock. With etcd 3, it sets the lease and
	// the revision in i.
	claim(ctx context.Context, i *joiner.Lock) error
	renew(ctx context.Context, i joiner.Lock) error
	release(ctx context.Context, i joiner.Lock) error
	deleteJoinRecord(ctx context.Context, begun joiner.Lock) error
	// readMarker returns the recovery marker, or nil. writeMarker writes it.
	readMarker(ctx context.Context) (*joiner.RecoveryMarker, error)
	writeMarker(ctx context.Context, r joiner.RecoveryMarker) error
}

// Claim acquires the membership lock i, with a TTL of joiner.LockTime. If i has a Revision, it takes over
// the lock that has this revision. If i has a Lease, it renews the lock that this host already holds. If
// the cluster cannot store locks, Claim does nothing, and the next observations report the reason. With
// etcd 3, Claim sets Lease and Revision in i when it acquires the lock.
func (a *API) Claim(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error {
	// A restart lock records when the running etcd was started. Other hosts can then see that it has restarted,
	// even if its host fails to release the lock (see restartedSince).
	if i.Purpose == joiner.ToStop && i.Lease == 0 {
		i.Process = a.metrics.processStart(ctx, a.cache.lastAccepted(cluster).Members, i.Member)
	}

	return a.locks.withLockClient(ctx, cluster, "acquire the membership lock", func(ctx context.Context, k memberClient) error {
		if i.Lease != 0 {
			return k.renew(ctx, *i)
		}
		i.Since = time.Now().UTC().Truncate(time.Second)
		err := k.claim(ctx, i)
		if err == nil {
			a.cache.recordLease(cluster, i.Lease)
		}
		return err
	})
}

// Release releases this host's membership lock. It is not an error if the lock is already gone. If i is a restart
// lock (i.Record), Release deletes it together with the membership lock that was written with it.
func (a *API) Release(ctx context.Context, cluster joiner.ID, i joiner.Lock) error {
	return a.locks.withLockClient(ctx, cluster, "release the membership lock", func(ctx context.Context, k memberClient) error {
		return k.release(ctx, i)
	})
}

// Forget deletes the join record. It does nothing if the record is absent or belongs to
// a newer join.
func (a *API) Forget(ctx context.Context, cluster joiner.ID, begun joiner.Lock) error {
	return a.locks.withLockClient(ctx, cluster, "delete the join record", func(ctx context.Context, k memberClient) error {
		return k.deleteJoinRecord(ctx, begun)
	})
}

// lockStore reads and writes the locks of a cluster, and notices if the cluster cannot store them.
type lockStore struct {
	cache    *cache
	conns    *conns
	router   *router
	sizeKeys map[string][]byte
}

func (s *lockStore) withLockClient(ctx context.Context, cluster joiner.ID, what string, do func(context.Context, memberClient) error) error {
	at, err := s.router.preferredServer(ctx, cluster)
	if err == nil {
		err = s.conns.withMemberClient(ctx, at, do)
	}
	if errors.Is(err, errLockUnusable) {
		s.cache.recordLockFailure(cluster, err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s in cluster %s: %w", what, cluster, err)
	}
	return nil
}

type lockFailure struct {
	why error
	at  time.Time
}

// lockFailureTTL is how long a lockFailure is remembered. After that the write is tried again, because the
// operator may have freed space or granted a role.
const lockFailureTTL = time.Minute

func (c *cache) recordLockFailure(cluster joiner.ID, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lockFailures[cluster] = lockFailure{why, time.Now()}
}

func (c *cache) recentLockFailure(cluster joiner.ID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.lockFailures[cluster]; time.Since(f.at) < lockFailureTTL {
		return f.why
	}
	return nil
}

// locks has the membership lock, the join record, the restart lock and the cluster size, which are read
// together.
type locks struct {
	membershipLock, joinRecord, restartLock *joiner.Lock
	signedSize                              *mvccpb.KeyValue // the signed cluster size, or nil
	verifiedSize                            joiner.Resized   // the verified content of signedSize
	whyNoLocks                              string           // why the cluster cannot store locks
	err                                     error            // why the locks cannot be read or stored
}

// readLocks reads the locks from all reporters (see acceptedList.reporters), which must agree.
func (s *lockStore) readLocks(ctx context.Context, reporters []answer) locks {
	all := slices.Collect(askAll(ctx, reporters, s.readLocksAt))
	for _, read := range all[1:] {
		if !read.equal(all[0]) {
			return locks{membershipLock: &joiner.Lock{Unclear: "the leader does not answer, and the members disagree"}}
		}
	}
	return all[0]
}

func (l locks) equal(other locks) bool {
	return l.whyNoLocks == other.whyNoLocks && l.verifiedSize == other.verifiedSize &&
		sameLock(l.membershipLock, other.membershipLock) &&
		sameLock(l.joinRecord, other.joinRecord) && sameLock(l.restartLock, other.restartLock)
}

// sameLock reports whether two members returned the same lock. It ignores the remaining TTL, which differs
// between two reads.
func sameLock(a, b *joiner.Lock) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Revision == b.Revision && a.Lease == b.Lease && a.Unclear == b.Unclear && lockValue(*a) == lockValue(*b)
}

// readLocksAt reads the locks from one server, and adds the reason if the cluster cannot store locks.
// Another host's lock must be respected even if this host cannot write one.
func (s *lockStore) readLocksAt(ctx context.Context, at answer) (read locks) {
	ctx, cancel := s.conns.withProbeTimeout(ctx)
	defer cancel()
	server, err := s.conns.memberClient(at)
	if err == nil {
		read, err = server.readLocks(ctx, s.cache.lastLease(at.cluster), len(s.sizeKeys) > 0)
	}

	if read.signedSize != nil {
		read.verifiedSize = rollout.VerifySize(s.sizeKeys, at.cluster, read.signedSize.Value)
	}

	if err == nil && read.membershipLock != nil {
		s.cache.recordLease(at.cluster, read.membershipLock.Lease)
	}

	switch {
	case errors.Is(err, errLockUnusable):
		return locks{whyNoLocks: err.Error(), err: err}
	case err != nil: // a lock may exist although it cannot be read
		return locks{membershipLock: &joiner.Lock{Unclear: err.Error()}, err: err}
	}

	if read.err = s.cache.recentLockFailure(at.cluster); read.err != nil {
		read.whyNoLocks = read.err.Error()
	}

	return read
}

func (c *cache) lastLease(cluster joiner.ID) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leases[cluster]
}

func (c *cache) recordLease(cluster joiner.ID, lease int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leases[cluster] = lease
}

// parseLock parses the value of a lock's key. An invalid value is treated as a lock that an unknown host
// holds.
func parseLock(value []byte) *joiner.Lock {
	i := &joiner.Lock{}
	if len(value) > maxLockSize || json.Unmarshal(value, i) != nil {
		return &joiner.Lock{Name: "unknown"}
	}
	*i = storedFields(*i)
	return i
}

func lockValue(i joiner.Lock) string {
	b, _ := json.Marshal(storedFields(i)) // cannot fail: it has only strings, numbers and a time that was valid
	return string(b)
}

// storedFields returns a lock without the fields that are not part of its stored value.
func storedFields(i joiner.Lock) joiner.Lock {
	i.Lease = 0
	i.Revision = 0
	i.Left = 0
	i.Unclear = ""
	i.RestartLockRevision = 0
	i.Restarted = false
	i.Record = false
	return i
}

// KeepLock renews this host's membership lock while the member in i cannot answer, as during a
// defragmentation. It therefore sends the request to another member. If the lock has expired and no other
// host has taken it, KeepLock acquires it again, and stores the new lease in i.
func (a *API) KeepLock(ctx context.Context, cluster joiner.ID, i *joiner.Lock) error {
	at, err := a.router.quorumMember(ctx, cluster, i.Member)
	if err == nil {
		err = a.conns.withMemberClient(ctx, at, func(ctx context.Context, k memberClient) error {
			if err := k.renew(ctx, *i); !errors.Is(err, errLockLost) {
				return err
			}
			i.Revision = 0
			return k.claim(ctx, i)
		})
	}

	if err != nil {
		return fmt.Errorf("renew the membership lock in cluster %s: %w", cluster, err)
	}

	return nil
}

// restartedSince reports whether the etcd with this start time is a newer process than the one that a
// restart lock records. A different start time alone does not prove that, because the reported time is
// derived from the boot time, which shifts when the clock is set. So the process must also have started
// after the lock was taken, allowing for the rounding of both times.
func restartedSince(lock joiner.Lock, started int64) bool {
	return lock.Process != 0 && started != 0 && started != lock.Process && time.UnixMilli(started).After(lock.Since.Add(-2*time.Second))
}

// checkRestartLock sets Restarted if the member that holds the restart lock has restarted. It does so only
// in a thorough poll, because only the commands that may allow a host to stop need this, and they all set
// Config.Thorough.
func (er *evidenceReader) checkRestartLock(ctx context.Context, b acceptedList, lock *joiner.Lock) {
	if lock != nil && lock.Process != 0 && er.thorough {
		lock.Restarted = restartedSince(*lock, er.metrics.processStart(ctx, b.Members, lock.Member))
	}
}
