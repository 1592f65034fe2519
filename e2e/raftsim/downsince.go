package raftsim

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// secret is what all hosts sign their records of silence with.
var secret = joiner.SilenceTrust{Keys: [][]byte{[]byte("the secret")}}

// silence is a record with its lease. That ages from its grant, whoever leads, as with etcd's lease
// checkpoints. Without them a new leader starts it anew, which only makes records younger.
type silence struct {
	joiner.StoredSilence
	granted time.Time
}

const silenceSeconds = int64(joiner.SilenceTime / time.Second)

// addSilences adds the records as the leader tells them (etcdapi, readDownSince).
func (h *host) addSilences(c *joiner.Cluster) {
	leader := h.reporters[c.ID][0]
	if leader.from == nil || leader.Member != c.Leader {
		return
	}
	c.LeaderStarted = leader.from.since.UnixMilli()
	for _, s := range leader.from.disk.keys.silences {
		s.Left = int64((joiner.SilenceTime - h.c.now.Sub(s.granted)) / time.Second)
		c.Silences = append(c.Silences, secret.Read(s.StoredSilence))
	}
}

// KeepSilences implements joiner.SilenceKeeper.
func (h *host) KeepSilences(_ context.Context, u joiner.SilenceUpkeep) {
	defer h.c.follow()
	at := h.reporters[u.Cluster]
	if len(at) == 0 || at[0].from == nil || !h.reaches(at[0].from) {
		return
	}
	for _, f := range u.Delete {
		_ = h.apply(at[0].from, probeTimeout, func(k *keys) error {
			k.silences = slices.DeleteFunc(slices.Clone(k.silences), func(s silence) bool { return s.Revision == f.Revision })
			return nil
		})
	}
	for _, s := range u.Write {
		h.pause(time.Duration(h.c.random.IntN(300)) * time.Millisecond) // the member may be back by then
		s.LeaderStarted, s.Lease = at[0].from.since.UnixMilli(), int64(h.c.propose(nil))+1
		stored := storedSilence(secret, s.Silence, h.c.now)
		_ = h.apply(at[0].from, probeTimeout, func(k *keys) error {
			if k.silenceAt(stored.Key) == s.Replaces {
				k.putSilence(stored)
			}
			return nil
		})
	}
}

// probeTimeout bounds a request for a record (etcdapi).
const probeTimeout = 2 * time.Second

func storedSilence(signer joiner.SilenceTrust, s joiner.Silence, granted time.Time) silence {
	return silence{joiner.StoredSilence{Key: s.Key(), Value: signer.Value(s), Lease: s.Lease, Granted: silenceSeconds}, granted}
}

// silenceAt returns the revision of a key, or zero.
func (k *keys) silenceAt(key string) int64 {
	if i := slices.IndexFunc(k.silences, func(s silence) bool { return s.Key == key }); i >= 0 {
		return k.silences[i].Revision
	}
	return 0
}

func (k *keys) putSilence(s silence) {
	k.revision++
	s.Revision = k.revision
	k.silences = append(slices.DeleteFunc(slices.Clone(k.silences), func(o silence) bool { return o.Key == s.Key }), s)
}

// maintain is one run of the timer (internal/command/maintain, recordUnreachable and maintainGroup).
func (h *host) maintain() {
	h.begin()
	o, err := h.Observe(h.stop)
	must(err)
	h.KeepSilences(h.stop, o.SilenceUpkeep())
	h.c.registry.update(joiner.UpdateToken(h.policy, o))
	if len(joiner.DueForEviction(h.policy, o)) > 0 {
		h.policy.Own, h.policy.OwnName = []string{"evict-" + h.policy.Name}, h.policy.Name
		h.command(30*time.Second, joiner.TryEviction)
	}
}
