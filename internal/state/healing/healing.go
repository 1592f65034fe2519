// Package healing records what hosts have fixed without an operator, so that status, doctor and the metrics show it.
// Nothing is decided by these records, so they are not signed. Their texts are untrusted.
package healing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Kind is the code of the finding for an event.
type Kind string

// The kinds.
const (
	Repaired       Kind = "self-repaired"
	FreedSpace     Kind = "space-freed"
	CompactedEarly Kind = "compacted-early"
	Stopped        Kind = "stopped-beside-restore"
)

var kinds = []Kind{Repaired, FreedSpace, CompactedEarly, Stopped}

// Shown is for how long an event is a finding.
const Shown = 7 * 24 * time.Hour

// Event is the last one of its kind on a host. It is a stored format.
type Event struct {
	Kind   Kind      `json:"kind"`
	Time   time.Time `json:"time"`
	Member string    `json:"member"` // its name, because a repair changes its ID
	Cause  string    `json:"cause"`
	// Archive is where that host has kept what the cluster no longer has.
	Archive string `json:"archive"`
}

// Log is where the events are kept. The host has a copy, because its cluster may be out of reach.
type Log struct {
	Cluster etcdapi.Store // may be nil
	Dir     string        // on this host; may be ""
}

func (l Log) file(kind Kind) string { return filepath.Join(l.Dir, string(kind)+".json") }

// Add replaces the host's last event of the same kind, and deletes those that are no longer shown.
func (l Log) Add(ctx context.Context, e Event) (err error) {
	if l.Dir != "" {
		err = atomicfile.WriteJSON(l.file(e.Kind), e, 0o644)
	}

	value, _ := json.Marshal(e) // cannot fail
	key := etcdapi.Key{Name: records.Healed.Name + string(e.Kind) + "/" + e.Member, Value: value}
	if failed := l.Cluster.Put(ctx, key); failed != nil {
		return errors.Join(err, failed)
	}

	keys, _ := l.Cluster.List(ctx, records.Healed.Name) // the next event tidies up too
	for _, key := range keys {
		if old := parse(key.Value); e.Time.Sub(old.Time) > Shown {
			_ = l.Cluster.Delete(ctx, key.Name)
		}
	}
	return err
}

// Recent returns the events of the last week, the oldest first. It skips what cannot be read.
func (l Log) Recent(ctx context.Context, now time.Time) (all []Event) {
	if l.Cluster != nil {
		keys, _ := l.Cluster.List(ctx, records.Healed.Name)
		for _, key := range keys {
			all = append(all, parse(key.Value))
		}
	}
	if l.Dir != "" {
		for _, kind := range kinds {
			e, _ := atomicfile.ReadJSON[Event](l.file(kind))
			all = append(all, e)
		}
	}

	all = slices.DeleteFunc(all, func(e Event) bool { return !slices.Contains(kinds, e.Kind) || now.Sub(e.Time).Abs() > Shown })
	order := func(a, b Event) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Member, b.Member))
	}
	slices.SortFunc(all, order)
	return slices.CompactFunc(all, func(a, b Event) bool { return order(a, b) == 0 })
}

func parse(value []byte) (e Event) {
	if json.Unmarshal(value, &e) != nil {
		return Event{}
	}
	return e
}
