// Package hostinfo maintains the host info: one etcd key per member, in which the member's host publishes its version
// and its state for the other hosts. Host info is not signed, so no safety rule depends on it, and its text must not be
// trusted.
package hostinfo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Prefix is the prefix of all host info keys. It is followed by the member ID.
var Prefix = records.HostInfo.Name

// Protocol is the version of the protocol for rolling operations that this elastic-etcd implements.
const Protocol = 1

// Info is the host info of one member. If a member has none, its maintenance timer has never run.
type Info struct {
	Version         string `json:"version"` // of elastic-etcd
	RolloutProtocol int    `json:"orders"`  // the host's Protocol
	// SegmentFormat is the latest format of saved changes that the host can restore. Only 964ff4a9 reads it.
	SegmentFormat int `json:"changes,omitempty"`
	// ReadsBridges means that it also restores the changes across a new user or member. Likewise.
	ReadsBridges bool `json:"bridges,omitempty"`
	// Restart lists the reasons why the host's etcd needs a restart. It is empty if none is needed, and nil if the host
	// does not know.
	Restart []string `json:"restart"`
	Size    int      `json:"size,omitempty"` // the cluster size in the host's configuration
	// BalancerName is the name of the group's load balancer. Use it only if it is in the members' certificates.
	BalancerName string                   `json:"balancer,omitempty"`
	Backup       snapcatalog.BackupReport `json:"backup,omitzero"`
	Host
}

// Host holds the facts for doctor that only a member's own host knows. A zero value means unknown. The values are
// coarse, because each change of the host info adds an entry to the raft log.
type Host struct {
	HeartbeatMillis uint32 `json:"heartbeat_ms,omitempty"`
	ElectionMillis  uint32 `json:"election_ms,omitempty"`
	DeclinesAuth    bool   `json:"declines_auth,omitempty"`
	NeverCompacts   bool   `json:"never_compacts,omitempty"`
	// SharesDisk reports that a running PostgreSQL has its data on a file system of etcd.
	SharesDisk     bool      `json:"shares_disk,omitempty"`
	DiskNearlyFull bool      `json:"disk_nearly_full,omitempty"`
	Snapshots      Snapshots `json:"snapshots,omitempty"`
	// LastSnapshot is zero while the last snapshot is recent, so that a daily snapshot does not change the host info.
	LastSnapshot time.Time `json:"last_snapshot,omitzero"`
	// Dependents are the running units that systemd stops with etcd, separated by commas.
	Dependents string `json:"dependents,omitempty"`
	// DroppedSecret is the ID of a secret that the cluster has dropped, but that is still in the secret file.
	DroppedSecret string `json:"dropped_secret,omitempty"`
	// LeftArchives counts the data directories that the host archived after its member left the cluster at a power-off.
	// ArchivesFillDisk reports that they take more space than is free.
	LeftArchives     int  `json:"left_archives,omitempty"`
	ArchivesFillDisk bool `json:"archives_fill_disk,omitempty"`
	// TooManyArchives reports that the host has archived its data so often lately that it would not do so again.
	TooManyArchives bool `json:"too_many_archives,omitempty"`
	// WALFiles counts the files of the member's log, from which a new host learns how much room it needs.
	WALFiles int `json:"wal_files,omitempty"`
}

// Snapshots says whether a host has a recent snapshot of its cluster, or why not.
type Snapshots string

// The states of the snapshots.
const (
	SnapshotRecent  Snapshots = "recent"
	SnapshotAwaited Snapshots = "awaited" // the timer or the member is new
	SnapshotOverdue Snapshots = "overdue" // although the timer is enabled
	SnapshotsOff    Snapshots = "off"     // the timer is not enabled
)

// Heartbeat returns etcd's heartbeat interval.
func (h Host) Heartbeat() time.Duration { return time.Duration(h.HeartbeatMillis) * time.Millisecond }

// ElectionTimeout returns etcd's election timeout.
func (h Host) ElectionTimeout() time.Duration {
	return time.Duration(h.ElectionMillis) * time.Millisecond
}

// These limits exist because any etcd client could have written the host info.
const (
	maxValue    = 4 << 10 // bytes
	maxText     = 200     // bytes
	maxReasons  = 8
	maxWALFiles = 1000
)

// Key returns the key of a member's host info.
func Key(member joiner.ID) string { return Prefix + member.String() }

// Value returns the host info in its stored form.
func (i Info) Value() []byte {
	value, _ := json.Marshal(i.truncated()) // cannot fail: it has only strings, numbers and a time that was parsed
	return value
}

// Parse decodes stored host info, and reports whether it is valid.
func Parse(value []byte) (n Info, valid bool) {
	if len(value) > maxValue || json.Unmarshal(value, &n) != nil {
		return Info{}, false
	}
	return n.truncated(), true
}

func (i Info) truncated() Info {
	i.Version, i.Dependents, i.DroppedSecret = shortened(i.Version), shortened(i.Dependents), shortened(i.DroppedSecret)
	i.Backup.Place, i.Backup.Error = shortened(i.Backup.Place), shortened(i.Backup.Error)
	i.Backup.PlainDir = shortened(i.Backup.PlainDir)
	i.WALFiles = min(max(i.WALFiles, 0), maxWALFiles)
	if i.Restart != nil {
		reasons := []string{}
		for _, reason := range i.Restart[:min(len(i.Restart), maxReasons)] {
			reasons = append(reasons, shortened(reason))
		}
		i.Restart = reasons
	}
	return i
}

func shortened(text string) string { return format.Truncate(text, maxText) }

// ReadAll returns all host info in a cluster by member ID. Some of these members may have been removed.
func ReadAll(ctx context.Context, store etcdapi.Store) (map[joiner.ID]Info, error) {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return nil, err
	}
	notes := map[joiner.ID]Info{}
	for _, k := range keys {
		member, err := joiner.ParseID(strings.TrimPrefix(k.Name, Prefix))
		if note, valid := Parse(k.Value); valid && err == nil {
			notes[member] = note
		}
	}
	return notes, nil
}

// Publish stores a member's host info if it has changed, and deletes the host info of removed members. If there is
// nothing to do, it makes one read request and no write. The function next receives the stored host info, or the zero
// value, and returns the new one.
func Publish(ctx context.Context, store etcdapi.Store, members []joiner.Member, self joiner.ID, next func(before Info) Info) error {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return err
	}

	var stored []byte
	if i := slices.IndexFunc(keys, func(k etcdapi.Key) bool { return k.Name == Key(self) }); i >= 0 {
		stored = keys[i].Value
	}

	before, _ := Parse(stored)
	var errs []error
	if value := next(before).Value(); !bytes.Equal(value, stored) {
		errs = append(errs, store.Put(ctx, etcdapi.Key{Name: Key(self), Value: value}))
	}

	for _, k := range keys {
		if !slices.ContainsFunc(members, func(m joiner.Member) bool { return Key(m.ID) == k.Name }) {
			errs = append(errs, store.Delete(ctx, k.Name))
		}
	}

	return errors.Join(errs...)
}

// Amend updates a member's host info. It never creates the key, because the key's existence shows that the maintenance
// timer runs.
func Amend(ctx context.Context, store etcdapi.Store, member joiner.ID, change func(*Info)) error {
	k, err := store.Get(ctx, Key(member))
	note, valid := Parse(k.Value)
	if err != nil || !valid {
		return err
	}
	before := note.Value()
	change(&note)
	if k.Value = note.Value(); !bytes.Equal(k.Value, before) {
		_, err = store.PutIf(ctx, k) // do not overwrite a newer value
	}
	return err
}
