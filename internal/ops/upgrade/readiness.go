package upgrade

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// prepareTimeout limits the load on the cluster if etcd saves no raft snapshot, as with a huge --snapshot-count.
const prepareTimeout = 2 * time.Minute

// Readiness publishes whether the next minor version of etcd could run on this member's data. The published result is
// called a statement (see rollout.Statement). In a group of hosts that a cloud creates and destroys, a new host reads
// the statements before it joins with the next version.
type Readiness struct {
	status joiner.Status
	policy joiner.Policy
	keys   signed.Keys
	store  etcdapi.Store
	v2Data func(context.Context, joiner.ID) joiner.V2Data
}

// ReadinessOn returns the Readiness of a host's member. It sends no request.
func ReadinessOn(h *host.Host, s joiner.Status) Readiness {
	return Readiness{status: s, policy: h.Settings().Policy, keys: h.Settings().SigningKeys(), store: h.Store(s.Cluster.ID), v2Data: h.API().Probes.V2Data}
}

func (r Readiness) nextVersion() joiner.Version { return etcdbin.NextMinor(r.status.Cluster.Version) }

// IsDue reports whether the cluster lacks a recent statement for this member. It makes at most one read request.
func (r Readiness) IsDue(ctx context.Context) bool {
	s, own := r.status, r.status.Own()
	isNeeded := r.policy.Group && r.nextVersion().NeedsReadiness() && releaseOf(own).Version == s.Cluster.Version
	canPublish := host.IsWritable(s) && s.Data == joiner.OwnMember && !s.Cluster.Downgrading
	if !isNeeded || !canPublish {
		return false
	}
	key, err := r.store.Get(ctx, rollout.ReadinessKey(own.ID))
	now := time.Now()
	return err == nil && rollout.VerifyStatement(r.keys, s.Cluster.ID, own, key.Value, now).IsDue(now)
}

// Publish checks this member's data, and stores the result in the cluster. If the member only lacks a raft snapshot,
// Publish first makes etcd save one. The result forcedSnapshot reports that it has tried to do so.
func (r Readiness) Publish(ctx context.Context) (forcedSnapshot bool, err error) {
	found, err := r.read(ctx)
	if err != nil {
		return false, err
	}
	if found != joiner.HasOldEntries {
		return false, r.write(ctx, found)
	}
	snapshotErr := addEntries(ctx, r.policy, r.store, prepareTimeout, r.nextVersion())
	if found, err = r.read(ctx); err == nil {
		err = r.write(ctx, found)
	}
	return true, errors.Join(snapshotErr, err)
}

// PublishIfReady publishes the statement of a member that has just joined, because the next new host may arrive
// before maintain first runs here. It does so only if the member is ready. The next run of maintain handles all other
// cases, and reports failures.
func PublishIfReady(ctx context.Context, h *host.Host, s joiner.Status) {
	r := ReadinessOn(h, s)
	if !r.IsDue(ctx) {
		return
	}
	found, err := r.read(ctx)
	if found == joiner.Ready {
		err = r.write(ctx, found)
	}
	if err != nil {
		h.Log().Debugf("publish the readiness for etcd %s: %v", r.nextVersion(), err)
	}
}

func (r Readiness) read(ctx context.Context) (joiner.Readiness, error) {
	p := r.policy
	log, err := datadir.ReadV2Replay(p.DataDir, p.WALDir)
	if err != nil {
		return "", fmt.Errorf("read the write-ahead log: %w", err)
	}

	var v2 joiner.V2Data
	if r.status.Cluster.MayHaveV2() {
		if v2 = datadir.ReadV2(p.DataDir, p.WALDir); v2.Unread != "" {
			return "", errors.New(v2.Unread)
		}
		v2.At = r.v2Data(ctx, r.status.Cluster.ID).At
	}

	return readinessOf(log, v2, r.nextVersion()), nil
}

// readinessOf evaluates a member's data. As in snapshotRemovesV2Reads, a raft snapshot gets rid of v2 quorum reads
// only if no member serves the v2 API.
func readinessOf(log datadir.V2Replay, v2 joiner.V2Data, to joiner.Version) joiner.Readiness {
	switch {
	case v2.Saved, log.Writes, log.Requests && v2.At != "":
		return joiner.HasV2Data
	case crashesOn(log, to):
		return joiner.HasOldEntries
	}
	return joiner.Ready
}

// write stores the statement under a lease, so that it disappears after its member has left.
func (r Readiness) write(ctx context.Context, found joiner.Readiness) error {
	own := r.status.Own()
	s := rollout.Statement{
		Cluster:   r.status.Cluster.ID,
		Member:    own.ID,
		Etcd:      own.Details.Version,
		Readiness: found,
		Checked:   time.Now().UTC().Truncate(time.Second),
	}
	lease, err := r.store.Grant(ctx, rollout.StatementTTL)
	if err != nil {
		return err
	}

	return r.store.Put(ctx, etcdapi.Key{Name: rollout.ReadinessKey(own.ID), Value: s.Sign(r.keys), Lease: lease})
}
