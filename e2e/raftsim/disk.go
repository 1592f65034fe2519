package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

// disk is what remains when a server stops: its log, and the state that it has applied.
type disk struct {
	*etcd.Log
	conf       etcd.ConfState
	applied    uint64
	members    *etcd.Backend
	memberList *cachedMemberList
	keys       keys
	// recovery is the record of a recovery that an operator has begun.
	recovery *joiner.RecoveryRecord
	// departure is the record that a host writes when it leaves the cluster at a power-off.
	departure *joiner.Departure
	// restore is the marker of the restore that created this data.
	restore *joiner.RecoveryMarker
	dataFaults
}

func newDisk() *disk {
	return &disk{Log: etcd.NewLog(), members: etcd.NewBackend(), memberList: new(cachedMemberList)}
}

// cachedMemberList is the member list after a log entry that changed it. It is computed once and shared by all
// servers that apply the entry, because their logs are identical up to that point.
type cachedMemberList struct{ members []joiner.Member }

// keys is the data in the cluster: the writes of the client, and the keys that elastic-etcd stores.
type keys struct {
	writes         []int
	membershipLock *joiner.Lock // read-only, because snapshots share it
	pendingJoin    *joiner.Lock
	restartLock    *joiner.Lock
	downSince      []downSinceRecord // read-only too
	lockExpires    time.Time         // when the lease of membershipLock expires
	revision       int64
	marker         *joiner.RecoveryMarker  // the recovery marker
	restored       []joiner.RecoveryMarker // the markers that restores have written
	rollout        rolloutKeys
	size           []byte // the size that resize has set, signed
	wrongValue     int    // if not 0, one value is wrong; members with the same number have the same wrong value
	timeline       int    // stands for the timeline key
	verdict        []byte // the divergence.Verdict that the hosts share; read-only
	recoveries     int    // how often the cluster was recovered; only the checks read it
	alarm          bool   // joiner.AlarmRecovery is raised, so writes fail
}

func (k keys) clone() keys {
	k.writes = slices.Clip(k.writes) // the next write copies the slice
	return k
}

// excludedMembers returns the members that a recovery left behind.
func (k keys) excludedMembers() []joiner.ID {
	if k.marker == nil {
		return nil
	}
	return k.marker.Barred
}

// hasExcluded reports whether a marker on this server says that a recovery or a restore has left the given member of
// the given cluster behind.
func (s *server) hasExcluded(member, cluster joiner.ID) bool {
	mark := s.disk.keys.marker
	restored := s.disk.keys.restored
	if s.cluster == cluster {
		return mark != nil && mark.Bars(member)
	}
	return slices.ContainsFunc(restored, func(r joiner.RecoveryMarker) bool { return r.LeftByRestore(member, cluster) })
}

// snapshotContent is the content of a raft snapshot.
type snapshotContent struct {
	members *etcd.Backend
	listed  *cachedMemberList
	keys    keys
}
