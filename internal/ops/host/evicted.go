package host

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/joiner"
)

// evictedKey has the IDs of the last maxEvicted members that were removed as dead, separated by spaces. It is not
// signed, because it can only make a former member's host ask to join, as each reboot of that host does.
var evictedKey = records.Evicted.Name

const (
	maxEvicted = 16

	// optionalKeyTimeout limits a request without which the run can continue.
	optionalKeyTimeout = 2 * time.Second
	// recordTimeout is longer, because no later run writes the record of an eviction.
	recordTimeout = 10 * time.Second
)

// recordEviction records the removal of a member that may only be paused: see joiner.ShouldRejoin. The record matters
// only where systemd runs etcd, and not in a group, whose hosts always join again.
func (w *World) recordEviction(ctx context.Context, plan joiner.Plan) {
	h := w.host
	m := *plan.Member
	p := h.settings.Policy
	mayBePaused := m.Started() && !m.Health.Refused && plan.Reason != joiner.LeaveMember
	if !mayBePaused || p.Unit == "" || p.Group {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	if err := appendEvicted(ctx, h.Store(plan.Cluster), m.ID); err != nil {
		h.Log().Warnf("if the host of member %s comes back, you may have to start its etcd, because the removal as dead was not recorded: %v", m.ID, err)
	}
}

// appendEvicted adds a member to evictedKey. The caller must hold the membership lock, because the key is read and
// written in two requests.
func appendEvicted(ctx context.Context, store etcdapi.Store, member joiner.ID) error {
	key, err := store.Get(ctx, evictedKey)
	if err != nil {
		return err
	}
	ids := append(strings.Fields(string(key.Value)), member.String())
	ids = ids[max(len(ids)-maxEvicted, 0):]
	return store.Put(ctx, etcdapi.Key{Name: evictedKey, Value: []byte(strings.Join(ids, " "))})
}

// addEviction sets Observation.Evicted.
//
// A member that was only paused when it was removed as dead may still receive its removal afterwards. Its data then
// looks like that of a member that an operator has retired, which must not join again by itself.
func (sc *Scanner) addEviction(ctx context.Context, o *joiner.Observation) {
	d := o.Disk
	p := sc.settings.Policy
	looksRetired := (d.Removed || d.RemovalLogged) && !d.Running
	hasQuorum := slices.ContainsFunc(o.Clusters, func(c joiner.Cluster) bool { return c.ID == d.ClusterID })
	if !looksRetired || !hasQuorum || p.Unit == "" || p.Group {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
	defer cancel()
	key, _ := sc.host.Store(d.ClusterID).Get(ctx, evictedKey) // without the record, the host stays out
	o.Evicted = slices.Contains(strings.Fields(string(key.Value)), d.MemberID.String())
}
