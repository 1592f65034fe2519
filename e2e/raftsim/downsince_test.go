package raftsim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// timer runs maintain several times on a host, alongside whatever else runs there. As with the default settings, the
// interval is about as long as --dead-after.
func (h *history) timer(s *server) {
	host, most := h.host(s.url), 4
	if h.group { // until well after an eviction is due
		most = 20
	}
	h.c.Go(func() {
		for runs := 0; runs < most && !h.faultsEnded && host.ctx.Err() == nil; runs++ {
			host.maintain()
			host.pause(deadAfter/2 + time.Duration(h.c.random.Int64N(int64(deadAfter))))
		}
	})
}

// outage kills a server while the timer runs on another.
func (h *history) outage(s *server) {
	h.stopEtcd(s.url)
	h.timer(h.c.servers[(slices.Index(h.c.servers, s)+1)%len(h.c.servers)])
}

// invalidRecords are functions that each turn a valid down-since record into one that hosts must ignore.
var invalidRecords = []func(s joiner.DownRecord, granted time.Time) downSinceRecord{
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // signed with another key
		return signDownSince(joiner.DownRecordTrust{Keys: [][]byte{[]byte("a guess")}}, s, granted)
	},
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // not signed
		return signDownSince(joiner.DownRecordTrust{}, s, granted)
	},
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // copied to an old lease
		stored := signDownSince(secret, s, granted)
		stored.Lease++
		return stored
	},
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // of an earlier outage
		s.Match--
		return signDownSince(secret, s, granted)
	},
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // of an earlier term
		s.Term--
		return signDownSince(secret, s, granted)
	},
	func(s joiner.DownRecord, granted time.Time) downSinceRecord { // from the snapshot that the cluster was restored from
		s.LeaderStarted -= time.Hour.Milliseconds()
		return signDownSince(secret, s, granted)
	},
}

// misrecord kills a server, immediately writes an invalid down-since record for it that looks old, and boots a spare
// host.
func (h *history) misrecord(s *server) {
	h.stopEtcd(s.url)
	leader := h.c.leader()
	if leader == nil {
		return
	}

	wrong := invalidRecords[h.event.at/len(h.c.servers)%len(invalidRecords)]
	h.c.Go(func() {
		h.pause(tick) // let the server's last acknowledgement reach the leader
		if !leader.isLeader() {
			return
		}
		stored := wrong(joiner.DownRecord{
			Cluster: leader.cluster, Member: joiner.ID(s.id), Leader: joiner.ID(leader.id), Term: leader.term(),
			LeaderStarted: leader.startedAt.UnixMilli(), Match: leader.progress()[s.id].match, Lease: 1 << 40,
		}, h.c.now.Add(-time.Hour))
		_ = h.actor.writeKeys(leader, requestTimeout, func(k *keys) error { k.putDownSince(stored); return nil })
	})

	h.spare(s)
}

// TestRemovalByDownSinceRecord checks that hosts in the histories really do remove members because of a down-since
// record. Otherwise the safety rules would never be checked for such a removal.
func TestRemovalByDownSinceRecord(t *testing.T) {
	s := parsed(t, "seed=1 size=3 0s:outage:0 10s:spare:0 20s:reconnect:0")
	for ; s.seed <= seedsPerScript; s.seed++ {
		h := play(t, s, nil, nil)
		if len(h.violations()) > 0 {
			h.report(t)
		}
		if slices.ContainsFunc(h.log, func(line string) bool {
			return strings.Contains(line, ": remove ") && strings.Contains(line, "according to the cluster's down-since record")
		}) {
			return
		}
	}

	t.Error("no spare host has removed a member because of a down-since record")
}
