package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// damage cuts the power of a host, which damages its data.
func (h *history) damage(s *server) {
	h.startComparisons()
	h.powerOffHost(s.url)
	s.disk.isDamaged = true
	h.boot(s.url, "boots with damaged data")
}

// corrupt gives a member a wrong value that no other member has, whether or not its etcd runs.
func (h *history) corrupt(s *server) {
	h.startComparisons()
	h.wrongValues++
	s.disk.keys.wrongValue = 2*h.wrongValues + h.event.at/60%2
	s.noteWrongQuorum()
}

// spread copies the wrong value of a member to the next one, as the raft snapshot of a leader does.
func (h *history) spread(s *server) {
	next := h.c.servers[(slices.Index(h.c.servers, s)+1)%len(h.c.servers)]
	next.disk.keys.wrongValue = s.disk.keys.wrongValue
	next.noteWrongQuorum()
}

// stallTimers leaves the hosts without maintain for its usual period, which is much shorter in a history.
func (h *history) stallTimers(*server) { h.c.timersResume = h.c.now.Add(time.Minute) }

// compareHashesNow is maintain --hashes=now.
func (h *history) compareHashesNow(s *server) {
	h.c.Go(func() { h.host(s.url).compareData(true) })
}

// makeLeader stands for an election that a member wins.
func (h *history) makeLeader(s *server) {
	if leader := h.c.leader(); leader != nil && s.isRunning() {
		leader.node.TransferLeader(s.id)
		leader.work()
	}
}

// bootOldDisk boots a host from what stands for a disk of an earlier deployment: it has the IDs of the member, and another timeline.
func (h *history) bootOldDisk(s *server) {
	h.powerOffHost(s.url)
	s.disk.isOldDisk, s.disk.keys.timeline = true, 2
	h.boot(s.url, "boots from a disk of an earlier deployment")
}

// takeMachineImages takes an image of each machine, for revertOthers.
func (h *history) takeMachineImages(*server) {
	h.machineImages = nil
	for _, s := range h.c.servers {
		image := s.stoppedCopy()
		image.isOld = false
		h.machineImages = append(h.machineImages, image)
	}
}

// revertOthers starts all machines but that of s from their images.
func (h *history) revertOthers(s *server) { h.replaceOthers(s, h.machineImages) }

// wipeOthers bootstraps the cluster again on all hosts but that of s, with the same IDs.
func (h *history) wipeOthers(s *server) {
	var fresh []*server
	for _, o := range h.c.servers {
		wiped := &server{c: h.c, cluster: o.cluster, id: o.id, name: o.name, url: o.url, disk: newDisk()}
		wiped.disk.bootstrap(h.c.origins[o.cluster])
		wiped.disk.keys.timeline = 1
		wiped.load()
		fresh = append(fresh, wiped)
	}
	h.replaceOthers(s, fresh)
}

// replaceOthers gives all hosts but that of good other disks, if these lack an acknowledged write that good has. Their
// etcd starts unchecked, as that of a machine whose memory is reverted too. No operator helps.
func (h *history) replaceOthers(good *server, disks []*server) {
	disks = filter.Drop(disks, func(s *server) bool { return s.url == good.url })
	lost := filter.Keep(h.client.acknowledged, func(n int) bool {
		hasIt := func(s *server) bool { return slices.Contains(s.disk.keys.writes, n) }
		return hasIt(good) && !slices.ContainsFunc(disks, hasIt)
	})
	if len(disks) == 0 || len(lost) == 0 {
		return
	}

	h.logf("only %s has the write %d", good.name, lost[0])
	h.c.lostWrite, h.c.inFlight, h.mayBeLost = lost[0], nil, true
	h.allowedEvents = []string{"kill", "boot", "cut", "reconnect", "freeze", "thaw", "crash", "damage"}
	for _, s := range disks {
		h.powerOffHost(s.url)
		h.c.dropServer(s.url)
		delete(h.c.hostRecords, s.url)
		h.c.servers = append(h.c.servers, s)
		if first, _ := s.disk.FirstIndex(); first == 1 { // a leader without a raft snapshot panics at a longer log
			_, err := s.disk.CreateSnapshot(s.disk.applied, &s.disk.conf, s.saveSnapshotContent())
			must(err)
		}
		s.boot()
	}
	slices.SortFunc(h.c.servers, func(a, b *server) int { return hostNumber(a.url) - hostNumber(b.url) })
	h.startComparisons()
}

// startComparisons makes the hosts compare their keys from now on: at each start, and with the timer of maintain.
func (h *history) startComparisons() {
	if h.c.comparesData {
		return
	}

	h.c.comparesData = true
	h.c.Go(func() {
		for h.ctx.Err() == nil {
			h.pause(time.Duration(h.c.random.IntN(4000)) * time.Millisecond)
			s := h.c.randomServer()
			if s != nil && s.isRunning() && h.ctx.Err() == nil && h.c.now.After(h.c.timersResume) {
				h.c.Go(func() { h.stopIfOutvoted(s) })
			}
		}
	})
}

func (h *history) stopIfOutvoted(s *server) {
	if mustStop := h.host(s.url).compareData(false); mustStop {
		h.run(s.url, "stops its outvoted member", (*host).stopOutvoted)
	}
}

// helpWithBadDataAfter is how long the hosts have to repair themselves.
const helpWithBadDataAfter = 4 * time.Minute

// fixData stands for whatever an operator does about the data that no host has repaired. The disks get their true
// content back, so each write that is missing in the end was lost by a host.
func (h *history) fixData() {
	if !h.c.hasBadData() || h.c.now.Sub(h.c.lastEvent) < helpWithBadDataAfter {
		return
	}

	h.logf("the operator fixes the data")
	clear(h.c.hostRecords)
	for _, s := range h.c.servers {
		if s.hasBadData() && !s.isRunning() { // its waiting start may have read the data already
			h.powerOffHost(s.url)
		}
		s.disk.keys.verdict = nil
		if s.disk.isOldDisk {
			s.disk.keys.timeline = 0
		}
		s.disk.keys.wrongValue, s.disk.dataFaults = 0, dataFaults{hasDiverged: s.disk.hasDiverged || s.hasBadData()}
	}
	for i := range h.c.snapshots {
		h.c.snapshots[i].keys.wrongValue, h.c.snapshots[i].keys.verdict = 0, nil
	}
}

func (c *Cluster) hasBadData() bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool {
		return s.hasBadData() || s.isConfirmedOutvoted() || s.disk.otherHistory != ""
	})
}

func (h *history) hasLogged(text string) bool {
	return slices.ContainsFunc(h.log, func(line string) bool { return strings.Contains(line, text) })
}

// playChecked plays a script, and reports the rules that it breaks.
func playChecked(t *testing.T, s script) *history {
	t.Helper()
	h := play(t, s, nil, nil)
	if len(h.violations()) > 0 {
		h.report(t)
		t.FailNow()
	}
	return h
}

// TestSelfRepair checks how many hosts repair themselves, and whether that leaves work for an operator.
func TestSelfRepair(t *testing.T) {
	for _, c := range []struct {
		name, script  string
		repairs       int
		needsOperator bool
	}{
		{"damage", "size=3 5s:damage:0", 1, false},
		{"with TLS", "size=3 tls 5s:damage:1", 1, false},
		{"with a token", "size=3 token founded 5s:damage:0", 1, false},
		{"in a group", "size=3 group founded tls 5s:damage:0", 1, false},
		{"one of four", "size=4 5s:damage:0", 1, false},
		{"two of five", "size=5 5s:damage:0 0s:damage:1", 2, false},
		{"the quorum returns later", "size=3 5s:kill:1 0s:damage:0 20s:boot:1", 1, false},
		{"a wrong value that a sample shows", "size=3 5s:corrupt:60", 1, false},
		{"a wrong value that only the hashes show", "size=5 5s:corrupt:0", 1, false},
		{"such a value on the leader", "size=3 3s:lead:0 2s:corrupt:0", 1, false},
		{"wrong values on two of five", "size=5 5s:corrupt:0 0s:corrupt:1", 2, false},
		{"damage beside a wrong value, on five", "size=5 5s:corrupt:61 0s:damage:0", 2, false},

		{"damage on one of two", "size=2 5s:damage:0", 0, true},
		{"a wrong value on one of two", "size=2 5s:corrupt:0", 0, true},
		{"damage on two of three", "size=3 5s:damage:0 0s:damage:1", 0, true},
		{"damage on two of four", "size=4 5s:damage:0 0s:damage:1", 0, true},
		{"wrong values on two of three", "size=3 5s:corrupt:0 0s:corrupt:1", 0, true},
		{"damage beside a wrong value", "size=3 5s:corrupt:61 0s:damage:0", 0, true},
		{"a disk of an earlier deployment", "size=3 0s:compare:0 40s:cut:0 0s:old-disk:0 30s:reconnect:0", 0, true},
		{"a second damage on the same day", "size=3 5s:damage:0 90s:damage:2", 1, true},
	} {
		for seed := range 4 {
			s := parsed(t, fmt.Sprintf("seed=%d brisk %s", seed, c.script))
			h := playChecked(t, s)
			repairs, needsOperator := len(h.c.repairedBy), h.hasLogged("the operator fixes")
			if repairs != c.repairs || needsOperator != c.needsOperator {
				t.Errorf("%s (%s): got %d repairs, operator needed: %t; want %d, %t",
					c.name, s, repairs, needsOperator, c.repairs, c.needsOperator)
			}
		}
	}
}

// besideBadData are the events of TestBadDataAtAnyMoment.
var besideBadData = []string{
	"damage", "damage", "damage", "corrupt", "corrupt", "corrupt", "kill", "boot", "freeze", "thaw", "cut", "split",
	"unlink", "reconnect", "crash", "hide", "reboot", "lose", "replace", "leave", "evict", "spare", "grow", "outage",
}

// TestBadDataAtAnyMoment damages data and changes values among other faults, at random times and at random steps of
// the hosts. ELASTIC_ETCD_HISTORIES and ELASTIC_ETCD_SEED apply as in TestHistories.
func TestBadDataAtAnyMoment(t *testing.T) {
	first, count := setting(t, "ELASTIC_ETCD_SEED", 0), setting(t, "ELASTIC_ETCD_HISTORIES", 200)
	repairs, unavoidable := 0, 0
	for seed := first; seed < first+count; seed++ {
		r := rand.New(rand.NewPCG(seed, 4))
		s := script{seed: seed, size: 2 + r.IntN(4), tls: r.IntN(2) == 0, lax: r.IntN(4) == 0, brisk: r.IntN(16) > 0}
		s.token = r.IntN(4) == 0
		s.bootstrapped = s.token
		for i := range 2 + r.IntN(4) {
			e := event{after: randomPause(r), what: besideBadData[r.IntN(len(besideBadData))], at: r.IntN(60 * 60)}
			if i == 0 {
				e.what = besideBadData[r.IntN(6)]
			} else if r.IntN(3) == 0 {
				e.after, e.step = 0, 1+r.IntN(20)
			}
			s.events = append(s.events, e)
		}

		h := playChecked(t, s.with(event{after: randomPause(r), what: "reconnect"}))
		repairs, unavoidable = repairs+len(h.c.repairedBy), unavoidable+len(h.c.unavoidable)
	}
	t.Logf("%d histories had %d repairs, %d of them beside a wrong quorum", count, repairs, unavoidable)
}

// secondTroubles are the events of TestSecondTrouble. Each of the first ones can pass a wrong value on.
var secondTroubles = []string{"spread", "spread", "lead", "lead", "damage", "lose", "lose", "replace", "reboot", "leave", "kill", "corrupt", "evict"}

// TestSecondTrouble gives one member a wrong value, which in half of the histories only the hashes show. While the hosts find
// that out and heal it, more goes wrong. ELASTIC_ETCD_HISTORIES and ELASTIC_ETCD_SEED apply as in TestHistories.
func TestSecondTrouble(t *testing.T) {
	first, count := setting(t, "ELASTIC_ETCD_SEED", 0), setting(t, "ELASTIC_ETCD_HISTORIES", 200)
	known := uint64(0)
	for seed := first; seed < first+count; seed++ {
		r := rand.New(rand.NewPCG(seed, 5))
		s := script{seed: seed, size: 3 + 2*(r.IntN(4)/3), tls: r.IntN(2) == 0, brisk: true}
		wrong := r.IntN(2) * 60
		s.events = append(s.events, event{after: 5 * time.Second, what: "corrupt", at: wrong})
		if r.IntN(3) > 0 { // the trouble comes between the comparison and the next run of the timers
			s.events = append(s.events, event{what: "stall"}, event{what: "hashes", at: 2}, event{after: 2 * time.Second, what: "thaw"})
		}
		for range 1 + r.IntN(4) {
			e := event{after: time.Duration(r.IntN(6000)) * time.Millisecond, what: secondTroubles[r.IntN(len(secondTroubles))], at: r.IntN(3)}
			if e.what == "spread" {
				e.at = wrong
			}
			s.events = append(s.events, e)
		}

		if h := playChecked(t, s.with(event{after: randomPause(r), what: "reconnect"})); len(h.c.knownWrong) > 0 {
			known++
		}
	}
	if known < count/2 {
		t.Errorf("the hosts have found the wrong value in %d of %d histories, want at least half", known, count)
	}
}

// electAgain raises the term, which machines with earlier images then reach a second time.
const electAgain = "0s:kill:0 0s:kill:1 0s:kill:2 0s:boot:0 0s:boot:1 0s:boot:2 "

// TestOnlyGoodDisk wipes or reverts all hosts but one. That one is down, cut off or running meanwhile, and starts again
// before or after the log of the others has overtaken its own.
func TestOnlyGoodDisk(t *testing.T) {
	forks := 0
	for _, loss := range []string{"revert-others", "wipe-others"} {
		for _, meanwhile := range []string{
			"0s:kill:0 0s:%s:0 3s:boot:0 30s:boot:0",
			"0s:kill:0 0s:%s:0 30s:boot:0",
			"0s:cut:0 0s:%s:0 3s:reconnect:0 12s:kill:0 0s:boot:0 20s:boot:0",
			"0s:cut:0 0s:%s:0 3s:reconnect:0 40s:thaw:0",
			"0s:%s:0 15s:kill:0 0s:boot:0",
			electAgain + "12s:kill:0 0s:%s:0 40s:boot:0",
			"0s:compare:0 40s:kill:0 0s:%s:0 30s:damage:0",
		} {
			for seed := range 8 {
				events := fmt.Sprintf(meanwhile, loss)
				s := parsed(t, fmt.Sprintf("seed=%d size=%d 2s:images:0 8s:thaw:0 %s", seed, 2+seed%4, events))
				h := playChecked(t, s)
				if len(h.c.unavoidable) > 0 {
					t.Errorf("%s: got the losses %q, want none", s, h.c.unavoidable)
				}
				if h.c.lostWrite != 0 {
					forks++
				}
			}
		}
	}
	if forks < 60 {
		t.Errorf("the others have lost a write in %d histories, want at least 60", forks)
	}
}

// TestLimitsOfSelfRepair shows the two ways in which a sound member is outvoted: see checkSelfRepair. Its data is then
// only in the archive.
func TestLimitsOfSelfRepair(t *testing.T) {
	for want, events := range map[string]string{
		"a quorum has the same wrong value": "5s:corrupt:0 0s:spread:0",
		"reverted machines have reused a term": "2s:images:0 " + electAgain +
			"12s:cut:0 0s:revert-others:0 5s:reconnect:0 60s:thaw:0",
	} {
		var got []string
		for seed := 0; seed < 20 && len(got) == 0; seed++ {
			got = playChecked(t, parsed(t, fmt.Sprintf("seed=%d size=3 %s", seed, events))).c.unavoidable
		}
		if !slices.Contains(got, want) {
			t.Errorf("%s: got the losses %q, want %q", events, got, want)
		}
	}
}
