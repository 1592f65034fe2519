package rollout

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// ConfirmTimeout is how long a host that is ready to stop etcd waits for the coordinator's next heartbeat. The
// coordinator normally answers immediately (see Coordinator.OwesHeartbeat), but older releases write a heartbeat only
// once in each HeartbeatInterval.
const ConfirmTimeout = HeartbeatInterval + time.Second

// PermitCheck decides whether a host's permit is still valid, from the time it is granted until the host stops etcd.
// Once etcd has stopped, the host finishes its step, whatever happens to the coordinator.
//
// If the coordinator is killed, its Order stays in the cluster until the lease expires, so the presence of the Order
// proves nothing. A host that is ready to stop etcd therefore reads the Order, renews its own report, and stops etcd
// only if the coordinator rewrites the Order after that.
type PermitCheck struct {
	// Order is the Order that granted the permit.
	Order Order
	// UnchangedFor is how long the Order has had no new heartbeat while a quorum was answering.
	UnchangedFor time.Duration
}

// IsRevoked reports whether the host must abandon its permit, given the current value of CurrentKey.
func (u PermitCheck) IsRevoked(keys signed.Keys, stored []byte) bool {
	now, err := VerifyOrder(keys, stored)
	samePermit := err == nil && now.Serial == u.Order.Serial && now.Permit == u.Order.Permit
	return !samePermit || u.UnchangedFor > OrderTTL
}

// IsConfirmed reports whether the host is allowed to stop etcd. It compares two values of CurrentKey. The host read the
// first when it was ready to stop, and the second at most ConfirmTimeout later.
func (u PermitCheck) IsConfirmed(keys signed.Keys, first, second []byte) bool {
	if u.IsRevoked(keys, first) || u.IsRevoked(keys, second) {
		return false
	}
	before, _ := VerifyOrder(keys, first) // Revoked has verified both
	after, _ := VerifyOrder(keys, second)
	return after.Heartbeat > before.Heartbeat
}

// OwesHeartbeat reports whether the acting host has renewed its report, and so may be waiting for a heartbeat. The
// argument is that host's report at the previous poll.
func (c Coordinator) OwesHeartbeat(before Report) bool {
	now := c.Report(c.Order.Permit.Member)
	return now.State == Acting && now != before
}
