package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// Records says which records of silence count (joiner.Silence).
type Records struct {
	joiner.SilenceTrust
	// IfAuthIsOff lets every record count in a cluster without auth, where whoever can write one can
	// remove members, too.
	IfAuthIsOff bool
}

// ErrRecordsIgnored means that this host writes no record, because it would not count.
var ErrRecordsIgnored = errors.New("records of silence do not count on this host")

// recorded has the records of silence in a cluster.
type recorded struct {
	found         []joiner.FoundSilence
	leaderStarted int64
	aged          time.Time // no age was measured later
}

// readSilences costs a cluster without records one request beside the others, and no log entry. The
// server has just confirmed its quorum, so its own copy will do. After an error there are no records.
func (a *API) readSilences(ctx context.Context, b belief) recorded {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	at := b.reporters()[0]
	if at.api != "v3" {
		return recorded{}
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return recorded{}
	}
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.SilenceKeys), RangeEnd: []byte(joiner.SilenceKeysEnd), Limit: maxMembers, Serializable: true})
	if err != nil || len(res.Kvs) == 0 {
		return recorded{}
	}
	started := later(func() int64 { return a.processStart(ctx, b.Members, b.Leader) })
	trusted := later(func() joiner.SilenceTrust { return a.silenceTrust(ctx, b.Cluster, c) })
	stored := c.withLeases(ctx, res.Kvs)
	r := recorded{aged: time.Now()}
	r.leaderStarted = started()
	trust := trusted()
	for _, s := range stored {
		r.found = append(r.found, trust.Read(s))
	}
	return r
}

// withLeases leaves out a key whose lease cannot be read.
func (c v3Client) withLeases(ctx context.Context, kvs []*mvccpb.KeyValue) (all []joiner.StoredSilence) {
	leases := make([]func() timeToLive, len(kvs))
	for i, kv := range kvs {
		leases[i] = later(func() timeToLive { return c.timeToLive(ctx, kv.Lease) })
	}
	for i, kv := range kvs {
		if lease := leases[i](); lease.err == nil {
			all = append(all, joiner.StoredSilence{Key: string(kv.Key), Value: kv.Value, Revision: kv.ModRevision, Lease: kv.Lease, Granted: lease.GrantedTTL, Left: lease.TTL})
		}
	}
	return all
}

// authState is whether a cluster had auth off, and when. With auth on, the question costs a warning in
// the log of etcd.
type authState struct {
	cluster joiner.ID
	off     bool
	at      time.Time
}

// authStateFor is how long the answer counts.
const authStateFor = 30 * time.Second

func (a *API) silenceTrust(ctx context.Context, cluster joiner.ID, c v3Client) joiner.SilenceTrust {
	trust := a.records.SilenceTrust
	if trust.Unsigned || !a.records.IfAuthIsOff {
		return trust
	}
	known := a.auth.Load()
	if known == nil || known.cluster != cluster || time.Since(known.at) > authStateFor {
		known = &authState{cluster, c.authIsOff(ctx), time.Now()}
		if ctx.Err() == nil {
			a.auth.Store(known)
		}
	}
	trust.Unsigned = known.off
	return trust
}

// authIsOff is false if that is unknown.
func (c v3Client) authIsOff(ctx context.Context) bool {
	const mayRun34 = true // a member is silent, as during an upgrade, so its version is not known
	on, _ := etcdconn.AuthIsOn(ctx, c.auth, mayRun34)
	return !on
}

// KeepsSilences reports whether the records that this host writes would count for it.
func (a *API) KeepsSilences(ctx context.Context, cluster joiner.ID) bool {
	return a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		_, err := a.writersTrust(ctx, cluster, c)
		return err
	}) == nil
}

func (a *API) writersTrust(ctx context.Context, cluster joiner.ID, c v3Client) (joiner.SilenceTrust, error) {
	trust := a.silenceTrust(ctx, cluster, c)
	if !trust.Unsigned && len(trust.Keys) == 0 {
		return trust, ErrRecordsIgnored
	}
	return trust, nil
}

// RecordSilence writes a record under a lease of its own. It reports false if another host was first.
func (a *API) RecordSilence(ctx context.Context, s joiner.NewSilence) (written bool, err error) {
	err = a.withV3(ctx, s.Cluster, func(ctx context.Context, c v3Client) error {
		trust, err := a.writersTrust(ctx, s.Cluster, c)
		if err != nil {
			return err
		}
		s.LeaderStarted = a.processStart(ctx, a.believedMembers(s.Cluster), s.Leader)
		lease, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(joiner.SilenceTime / time.Second)})
		if err != nil {
			return err
		}
		s.Lease = lease.ID
		res, err := c.keys.Txn(ctx, &pb.TxnRequest{
			Compare: []*pb.Compare{keyModifiedAt(s.Key(), s.Replaces)},
			Success: []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(s.Key()), Value: trust.Value(s.Silence), Lease: lease.ID})},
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

// ForgetSilence deletes a record, unless it was replaced. The lease of one that is not trusted may be
// that of an application, and stays.
func (a *API) ForgetSilence(ctx context.Context, cluster joiner.ID, f joiner.FoundSilence) error {
	err := a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		if !f.Trusted {
			return c.deleteIf(ctx, f.StoredAt, f.Revision)
		}
		if _, err := c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: f.Lease}); !said(err, rpctypes.ErrGRPCLeaseNotFound) {
			return err
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delete the key %q: %w", f.StoredAt, err)
	}
	return nil
}

// withV3 gives a request no more time than a probe, because the start of an etcd may wait for it.
func (a *API) withV3(ctx context.Context, cluster joiner.ID, do func(context.Context, v3Client) error) error {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	at, err := a.server(ctx, cluster)
	if err != nil {
		return err
	}
	c, err := a.conns.get(at.url)
	if err != nil {
		return err
	}
	return cause(ctx, do(ctx, c))
}
