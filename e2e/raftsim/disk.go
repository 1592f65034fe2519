package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

// disk is what survives the end of a server: its log, and all that it has applied.
type disk struct {
	*etcd.Log
	conf    etcd.ConfState
	applied uint64
	members *etcd.Backend
	listed  *listing
	keys    keys
	// recovery is the record of a recovery that an operator has begun.
	recovery *joiner.RecoveryRecord
	// departure is the record of a host that left at a power-off.
	departure *joiner.Departure
	// restore is the mark of the restore that made the disk.
	restore *joiner.Recovered
}

func newDisk() *disk {
	return &disk{Log: etcd.NewLog(), members: etcd.NewBackend(), listed: new(listing)}
}

// listing is the list of the members after an entry that changed it. It is made once, for all
// servers that apply this entry: their logs are the same up to there.
type listing struct{ members []joiner.Member }

// keys is the content of the cluster: the writes of the client, and what elastic-etcd
// stores.
type keys struct {
	writes     []int
	intent     *joiner.Intent // read-only, because snapshots share it
	begun      *joiner.Intent
	hold       *joiner.Intent
	silences   []silence // read-only, too
	expires    time.Time // the intent
	revision   int64
	mark       *joiner.Recovered
	restored   []joiner.Recovered // the marks of restores
	order      stored
	size       []byte // sealed
	recoveries int    // only the judge reads it
	alarm      bool   // joiner.RecoveryAlarm: no writes
}

func (k keys) clone() keys {
	k.writes = slices.Clip(k.writes) // the next write copies them
	return k
}

// bars returns the members that a recovery left behind.
func (k keys) bars() []joiner.ID {
	if k.mark == nil {
		return nil
	}
	return k.mark.Barred
}

// leavesBehind reports whether a mark in a server says so of a member of a cluster.
func (s *server) leavesBehind(member, cluster joiner.ID) bool {
	mark, restored := s.disk.keys.mark, s.disk.keys.restored
	if s.cluster == cluster {
		return mark != nil && mark.Bars(member)
	}
	return slices.ContainsFunc(restored, func(r joiner.Recovered) bool { return r.LeftByRestore(member, cluster) })
}

// image is the content of a snapshot.
type image struct {
	members *etcd.Backend
	listed  *listing
	keys    keys
}
