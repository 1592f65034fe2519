package raftsim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// timer runs maintain on a host some times, beside whatever else runs there. As with the defaults,
// its pause is about -dead-after.
func (h *history) timer(s *server) {
	host, most := h.host(s.url), 4
	if h.group { // until well after an eviction is due
		most = 20
	}
	h.c.Go(func() {
		for runs := 0; runs < most && !h.ended && host.ctx.Err() == nil; runs++ {
			host.maintain()
			host.pause(deadAfter/2 + time.Duration(h.c.random.Int64N(int64(deadAfter))))
		}
	})
}

// outage kills a server while the timer runs on another.
func (h *history) outage(s *server) {
	h.end(s.url)
	h.timer(h.c.servers[(slices.Index(h.c.servers, s)+1)%len(h.c.servers)])
}

// misrecords each get a record that would count for a member, and make of it one that must not.
var misrecords = []func(s joiner.Silence, granted time.Time) downSinceRecord{
	func(s joiner.Silence, granted time.Time) downSinceRecord { // signed with another key
		return signDownSince(joiner.SilenceTrust{Keys: [][]byte{[]byte("a guess")}}, s, granted)
	},
	func(s joiner.Silence, granted time.Time) downSinceRecord { // not signed
		return signDownSince(joiner.SilenceTrust{}, s, granted)
	},
	func(s joiner.Silence, granted time.Time) downSinceRecord { // copied to an old lease
		stored := signDownSince(secret, s, granted)
		stored.Lease++
		return stored
	},
	func(s joiner.Silence, granted time.Time) downSinceRecord { // of an earlier outage
		s.Match--
		return signDownSince(secret, s, granted)
	},
	func(s joiner.Silence, granted time.Time) downSinceRecord { // of an earlier term
		s.Term--
		return signDownSince(secret, s, granted)
	},
	func(s joiner.Silence, granted time.Time) downSinceRecord { // from the snapshot that the cluster was restored from
		s.LeaderStarted -= time.Hour.Milliseconds()
		return signDownSince(secret, s, granted)
	},
}

// misrecord kills a server. At once the cluster has an old record of it, and a spare boots.
func (h *history) misrecord(s *server) {
	h.end(s.url)
	leader := h.c.leader()
	if leader == nil {
		return
	}
	wrong := misrecords[h.event.at/len(h.c.servers)%len(misrecords)]
	h.c.Go(func() {
		h.pause(tick) // for the last acknowledgement
		if !leader.isLeader() {
			return
		}
		stored := wrong(joiner.Silence{
			Cluster: leader.cluster, Member: joiner.ID(s.id), Leader: joiner.ID(leader.id), Term: leader.term(),
			LeaderStarted: leader.startedAt.UnixMilli(), Match: leader.progress()[s.id].match, Lease: 1 << 40,
		}, h.c.now.Add(-time.Hour))
		_ = h.actor.writeKeys(leader, requestTimeout, func(k *keys) error { k.putDownSince(stored); return nil })
	})
	h.spare(s)
}

// TestRecordShortens: the histories do remove members on the word of a record, so the rules judge that.
func TestRecordShortens(t *testing.T) {
	s := parsed(t, "seed=1 size=3 0s:outage:0 10s:spare:0 20s:reconnect:0")
	for ; s.seed <= seedsPerScript; s.seed++ {
		h := play(t, s, nil, nil)
		if len(h.faults()) > 0 {
			h.report(t)
		}
		if slices.ContainsFunc(h.log, func(line string) bool {
			return strings.Contains(line, ": remove ") && strings.Contains(line, "according to the cluster's down-since record")
		}) {
			return
		}
	}
	t.Error("no spare has removed a member by its record")
}
