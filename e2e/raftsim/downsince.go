package raftsim

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// secret has the key with which all hosts sign their down-since records.
var secret = joiner.DownRecordTrust{Keys: [][]byte{[]byte("the secret")}}

// downSinceRecord is a down-since record with the time at which its lease was granted. The lease ages from that time
// regardless of leader changes, as it does with etcd's lease checkpoints. Without checkpoints, a new leader restarts
// the lease, which only makes records look younger.
type downSinceRecord struct {
	joiner.StoredDownRecord
	granted time.Time
}

const downSinceTTLSeconds = int64(joiner.DownRecordTime / time.Second)

// addDownSince adds the down-since records, as the leader reports them (etcdapi, readDownSince).
func (h *host) addDownSince(c *joiner.Cluster) {
	leader := h.witnesses[c.ID][0]
	if leader.from == nil || leader.Member != c.Leader {
		return
	}
	c.LeaderStarted = leader.from.startedAt.UnixMilli()
	for _, s := range leader.from.disk.keys.downSince {
		s.Left = int64((joiner.DownRecordTime - h.c.now.Sub(s.granted)) / time.Second)
		c.DownRecords = append(c.DownRecords, secret.Read(s.StoredDownRecord))
	}
}

// KeepDownRecords implements joiner.DownRecordKeeper.
func (h *host) KeepDownRecords(_ context.Context, u joiner.DownRecordUpkeep) {
	defer h.c.syncTime()
	at := h.witnesses[u.Cluster]
	if len(at) == 0 || at[0].from == nil || !h.reaches(at[0].from) {
		return
	}

	for _, f := range u.Delete {
		_ = h.writeKeys(at[0].from, probeTimeout, func(k *keys) error {
			k.downSince = filter.Drop(k.downSince, func(s downSinceRecord) bool { return s.Revision == f.Revision })
			return nil
		})
	}

	for _, s := range u.Write {
		h.pause(time.Duration(h.c.random.IntN(300)) * time.Millisecond) // the member may be back by then
		s.LeaderStarted, s.Lease = at[0].from.startedAt.UnixMilli(), int64(h.c.newProposal(nil))+1
		stored := signDownSince(secret, s.DownRecord, h.c.now)
		_ = h.writeKeys(at[0].from, probeTimeout, func(k *keys) error {
			if k.downSinceRevision(stored.Key) == s.Replaces {
				k.putDownSince(stored)
			}
			return nil
		})
	}
}

// probeTimeout limits a request that writes or deletes a key, as in etcdapi.
const probeTimeout = 2 * time.Second

func signDownSince(signer joiner.DownRecordTrust, s joiner.DownRecord, granted time.Time) downSinceRecord {
	return downSinceRecord{joiner.StoredDownRecord{Key: s.Key(), Value: signer.Value(s), Lease: s.Lease, Granted: downSinceTTLSeconds}, granted}
}

// downSinceRevision returns the revision of a down-since record, or zero if there is none.
func (k *keys) downSinceRevision(key string) int64 {
	if i := slices.IndexFunc(k.downSince, func(s downSinceRecord) bool { return s.Key == key }); i >= 0 {
		return k.downSince[i].Revision
	}
	return 0
}

func (k *keys) putDownSince(s downSinceRecord) {
	k.revision++
	s.Revision = k.revision
	k.downSince = append(filter.Drop(k.downSince, func(o downSinceRecord) bool { return o.Key == s.Key }), s)
}

// maintain is one run of the maintenance timer. It updates the down-since records and the discovery token, and evicts
// the members that are due (internal/command/maintain, recordUnreachable and maintainGroup).
func (h *host) maintain() {
	h.beginRun()
	o, err := h.Observe(h.ctx)
	must(err)
	h.KeepDownRecords(h.ctx, o.DownRecordUpkeep())
	if o.Discovery.Token == token { // a host with a trouble may have another one
		h.writeHeartbeat(o)
		h.c.registry.update(joiner.UpdateToken(h.policy, o))
	}

	if len(joiner.DueForEviction(h.policy, o)) > 0 {
		h.policy.Own = []string{"evict-" + h.policy.Name}
		h.policy.OwnName = h.policy.Name
		h.command(30*time.Second, joiner.TryEviction)
	}
}
