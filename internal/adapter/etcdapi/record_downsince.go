package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// Records says which down-since records (joiner.DownRecord) this host trusts. Such a record is a key in etcd that
// stores since when a member has been unreachable. A forged one could get a member removed too early, so
// joiner.DownRecordTrust has the keys that sign and verify records, or says that unsigned ones are accepted.
type Records struct {
	joiner.DownRecordTrust
	// IfAuthIsOff trusts every record in a cluster without authentication. Anyone who can write a record there
	// can also remove members directly.
	IfAuthIsOff bool
}

// ErrRecordsIgnored means that this host does not write a down-since record, because it would not trust
// that record itself.
var ErrRecordsIgnored = errors.New("down-since records are ignored on this host")

// downSinceStore reads the down-since records, and decides which ones this host trusts.
type downSinceStore struct {
	conns   *conns
	metrics *metricsReader
	records Records
	auth    atomic.Pointer[authState]
}

type downSinceRecords struct {
	found          []joiner.FoundDownRecord
	leaderStarted  int64
	agesMeasuredAt time.Time // the ages of all records were measured before this time
}

// readDownSince reads the down-since records. If there are none, it costs one request, in parallel with the
// others, and no raft entry. A serializable read is enough, because the server has just confirmed that it
// has a quorum. After an error, it returns no records.
func (d *downSinceStore) readDownSince(ctx context.Context, b acceptedList) downSinceRecords {
	ctx, cancel := d.conns.withProbeTimeout(ctx)
	defer cancel()
	at := b.reporters()[0]
	if at.api != "v3" {
		return downSinceRecords{}
	}

	c, err := d.conns.grpc.get(at.url)
	if err != nil {
		return downSinceRecords{}
	}

	res, err := c.keys.Range(ctx, &pb.RangeRequest{
		Key:          []byte(joiner.DownRecordKeys),
		RangeEnd:     []byte(joiner.DownRecordKeysEnd),
		Limit:        maxMembers,
		Serializable: true,
	})
	if err != nil || len(res.Kvs) == 0 {
		return downSinceRecords{}
	}

	started := async(func() int64 { return d.metrics.processStart(ctx, b.Members, b.Leader) })
	trusted := async(func() joiner.DownRecordTrust { return d.recordTrust(ctx, b.Cluster, c) })
	stored := c.withLeases(ctx, res.Kvs)
	r := downSinceRecords{agesMeasuredAt: time.Now()}
	r.leaderStarted = started()
	trust := trusted()
	for _, s := range stored {
		r.found = append(r.found, trust.Read(s))
	}

	return r
}

// withLeases adds the TTL of its lease to each key. It leaves out a key whose lease cannot be read.
func (c v3Client) withLeases(ctx context.Context, kvs []*mvccpb.KeyValue) (all []joiner.StoredDownRecord) {
	leases := make([]func() timeToLive, len(kvs))
	for i, kv := range kvs {
		leases[i] = async(func() timeToLive { return c.timeToLive(ctx, kv.Lease) })
	}

	for i, kv := range kvs {
		if lease := leases[i](); lease.err == nil {
			all = append(all, joiner.StoredDownRecord{
				Key:      string(kv.Key),
				Value:    kv.Value,
				Revision: kv.ModRevision,
				Lease:    kv.Lease,
				Granted:  lease.GrantedTTL,
				Left:     lease.TTL,
			})
		}
	}

	return all
}

// authState caches whether a cluster has authentication disabled. It is cached because, if authentication
// is enabled, each such query causes a warning in etcd's log.
type authState struct {
	cluster joiner.ID
	off     bool
	at      time.Time
}

const authStateTTL = 30 * time.Second

func (d *downSinceStore) recordTrust(ctx context.Context, cluster joiner.ID, c v3Client) joiner.DownRecordTrust {
	trust := d.records.DownRecordTrust
	if trust.Unsigned || !d.records.IfAuthIsOff {
		return trust
	}

	known := d.auth.Load()
	if known == nil || known.cluster != cluster || time.Since(known.at) > authStateTTL {
		const mayRun34 = true                             // the unreachable member has an unknown version, and may be 3.4 during an upgrade
		on, _ := etcdconn.AuthIsOn(ctx, c.auth, mayRun34) // true if it is unknown
		known = &authState{cluster, !on, time.Now()}
		if ctx.Err() == nil {
			d.auth.Store(known)
		}
	}

	trust.Unsigned = known.off
	return trust
}

// KeepsDownRecords reports whether this host would trust the down-since records that it writes.
func (a *API) KeepsDownRecords(ctx context.Context, cluster joiner.ID) bool {
	return a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		_, err := a.downSince.trustForWriting(ctx, cluster, c)
		return err
	}) == nil
}

func (d *downSinceStore) trustForWriting(ctx context.Context, cluster joiner.ID, c v3Client) (joiner.DownRecordTrust, error) {
	trust := d.recordTrust(ctx, cluster, c)
	if !trust.Unsigned && len(trust.Keys) == 0 {
		return trust, ErrRecordsIgnored
	}
	return trust, nil
}

// RecordDownRecord writes a down-since record with a new lease. It returns false if another host has written
// the record first.
func (a *API) RecordDownRecord(ctx context.Context, s joiner.NewDownRecord) (written bool, err error) {
	err = a.router.withV3(ctx, s.Cluster, func(ctx context.Context, c v3Client) error {
		trust, err := a.downSince.trustForWriting(ctx, s.Cluster, c)
		if err != nil {
			return err
		}

		s.LeaderStarted = a.metrics.processStart(ctx, a.cache.lastAccepted(s.Cluster).Members, s.Leader)
		lease, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(joiner.DownRecordTime / time.Second)})
		if err != nil {
			return err
		}

		s.Lease = lease.ID
		res, err := c.keys.Txn(ctx, &pb.TxnRequest{
			Compare: []*pb.Compare{keyModifiedAt(s.Key(), s.Replaces)},
			Success: []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(s.Key()), Value: trust.Value(s.DownRecord), Lease: lease.ID})},
		})
		if written = res.GetSucceeded(); !written {
			c.revoke(ctx, lease.ID)
		}

		return err
	})
	if err != nil {
		return false, fmt.Errorf("write the key %s: %w", s.Key(), err)
	}

	return written, nil
}

// ForgetDownRecord deletes a down-since record, unless it has been replaced. It deletes a trusted record by
// revoking its lease. For an untrusted record it deletes only the key, because the lease may belong to an
// application.
func (a *API) ForgetDownRecord(ctx context.Context, cluster joiner.ID, f joiner.FoundDownRecord) error {
	err := a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		if !f.Trusted {
			return c.deleteIf(ctx, f.StoredAt, f.Revision)
		}
		if _, err := c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: f.Lease}); !isEtcdError(err, rpctypes.ErrGRPCLeaseNotFound) {
			return err
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delete the key %q: %w", f.StoredAt, err)
	}

	return nil
}
