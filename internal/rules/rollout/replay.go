package rollout

import (
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Whoever can write to CurrentKey can replay an Order of the past. That makes no host act, because of the nonce. The types
// in this file ensure that it does not keep a host busy either. They remember only sessions with a valid signature, so only
// the operator's commands can make them grow.

// MaxWakeups is how often a host starts maintain for one session. Once is not enough, because systemd merges a start into
// a run that is under way, and that run may already have found that there is no Order.
const MaxWakeups = 2

// Wakeups counts how often a host has started maintain for each session. A host does that when it sees an Order, so
// that the coordinator need not wait for the timer.
type Wakeups map[string]int

// Due reports whether the host starts maintain for this value of CurrentKey, and for which session.
//
// One valid signature is enough. If the host requires another one too, maintain tells the coordinator so.
func (w Wakeups) Due(keys signed.Keys, cluster joiner.ID, stored []byte) (session string, due bool) {
	o, err := signed.VerifyJSON[Order](keys, records.Order.Kind, stored)
	if err != nil || o.Cluster != cluster {
		return "", false
	}
	return o.Session, w[o.Session] < MaxWakeups
}

// Heartbeats has the latest heartbeat of each session that a run of maintain has seen.
type Heartbeats map[string]int

// IsStale reports whether a value of CurrentKey is a valid Order that is no newer than one that was recorded.
func (h Heartbeats) IsStale(keys signed.Keys, stored []byte) bool {
	o, err := VerifyOrder(keys, stored)
	latest, known := h[o.Session]
	return err == nil && known && o.Heartbeat <= latest
}

// Record remembers the heartbeat of a valid Order.
func (h Heartbeats) Record(keys signed.Keys, stored []byte) {
	if o, err := VerifyOrder(keys, stored); err == nil {
		h[o.Session] = max(h[o.Session], o.Heartbeat)
	}
}
