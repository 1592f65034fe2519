package frequent

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// The promise is that a restore loses at most two minutes, or that status says why it would, and that each revision of the
// window comes back. No write may destroy a revision that neither age nor the budget has claimed, and each printed
// restore must bring the revision and the users that it promises.
const maxLoss = 2 * time.Minute

func TestPromiseHoldsForHours(t *testing.T) {
	t.Parallel()
	newStory(t, 1).play(plan{length: 4 * time.Hour, eventEvery: 8, restoreEvery: 1})
}

// TestPromiseHoldsWithASickStore has an event every few ticks, so that they overlap.
func TestPromiseHoldsWithASickStore(t *testing.T) {
	t.Parallel()
	for _, seed := range seedsOf("ELASTIC_ETCD_SICK_SEEDS", 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			newStory(t, seed).play(plan{length: 5 * time.Hour, eventEvery: 6, restoreEvery: 10, isStoreSick: true})
		})
	}
}

// seedsOf returns as many seeds as a variable says. The first has a busy store at the newest snapshot.
func seedsOf(variable string, count int) (seeds []uint64) {
	for i := range must(strconv.Atoi(cmp.Or(os.Getenv(variable), fmt.Sprint(count)))) {
		seeds = append(seeds, uint64(i+4))
	}
	return seeds
}

type plan struct {
	length time.Duration
	// These are in ticks. Restores are also tried after the ticks that follow an event.
	eventEvery, restoreEvery int
	calm                     time.Duration // before the first fault
	isStoreSick              bool
}

// story is the life of a cluster of two hosts that share a bucket. Its sizes are those of the manual's database of 100 MB,
// divided by 300.
type story struct {
	*large
	bucket  *memoryBucket
	standby Ring

	sick        *sickBucket
	storeErrors []error   // empty if the store never gets sick
	sickUntil   time.Time // includes the time that the writer may take to recover
	inventory   inventory

	minute  int
	planned map[int][]func() // by minute
	// revisions has the one of each tick.
	revisions []int64
	compacted int64

	lastEvent     int
	idleUntil     int // the minute in which clients write again
	lastConfirmed time.Time
	// wholeSince is the end of the last event that may cost history.
	wholeSince time.Time
	lateTicks  int // those that would lose too much, although the store works
}

const storyBudget = snapring.DefaultBudget / 300

func newStory(t *testing.T, seed uint64) *story {
	s := &story{bucket: newMemoryBucket(), planned: map[int][]func(){}}
	s.large = newLarge(t, s.bucket)
	s.bucket.clock = s.ring.clock
	for name := range s.bucket.written {
		s.bucket.written[name] = s.now
	}
	s.sick, s.inventory = newSickBucket(s.bucket, s.checkWrite), inventory{bucket: s.bucket}
	s.random = rand.New(rand.NewPCG(seed, 0))
	s.ring.Budget, s.ring.Local = storyBudget, newLocalState(t)
	s.standby = Ring{Member: s.ring.Member + 1, Local: newLocalState(t)}
	s.putNoise("/ballast", 330_000)
	s.wholeSince = s.now
	return s
}

func (s *story) play(p plan) {
	if p.isStoreSick {
		s.storeErrors = storeErrors(s.T)
	}

	var deck []event
	for s.minute = range int(p.length / time.Minute) {
		if s.minute >= s.idleUntil {
			s.write(1 + s.random.IntN(2))
		}
		if len(deck) == 0 {
			deck = s.shuffledEvents(s.minute >= int(p.calm/time.Minute))
		}
		if s.random.IntN(p.eventEvery) == 0 {
			s.Logf("minute %d: %s", s.minute, deck[0].name)
			s.after(0, deck[0].happen)
			deck = deck[1:]
		}
		for _, happen := range s.planned[s.minute] {
			s.lastEvent = s.minute
			happen()
		}

		s.runTimers()
		s.checkStatus()
		if isDue := s.minute%p.restoreEvery == 0 || s.minute-s.lastEvent < 3; isDue && !s.bucket.isDown {
			s.checkLatest()
			s.checkWindow()
		}
		if isDue := s.minute%p.restoreEvery == 0 || s.minute-s.lastEvent == 1; isDue && p.isStoreSick && !s.bucket.isDown {
			s.withSickStore(s.checkPrintedLines)
		}
		if s.Failed() {
			s.Fatalf("in minute %d, after the warnings %q", s.minute, s.warnings)
		}
	}

	s.Logf("%d of %d ticks were late", s.lateTicks, s.minute+1)
	if s.lateTicks*1000 >= s.minute {
		s.Error("that is 0.1 % or more")
	}
}

func (s *story) after(minutes int, happen func()) {
	s.planned[s.minute+minutes] = append(s.planned[s.minute+minutes], happen)
}

// runTimers runs the tick of each host, etcd's hourly compaction, and the daily snapshot.
func (s *story) runTimers() {
	s.now = s.now.Add(time.Minute)
	other := s.ring
	other.Member, other.Local = s.standby.Member, s.standby.Local
	for _, host := range []Ring{s.ring, other} {
		if host.Member == 0 {
			continue
		}
		host.Store = s.sick
		if _, err := host.Advance(s.Context(), s); err != nil && !s.bucket.isDown && !s.isSick() {
			s.Errorf("the tick has failed: %v", err)
		}
	}

	s.revisions = append(s.revisions, s.db.Revision())
	if s.minute%60 == 59 {
		s.compact(s.revisions[s.minute-59])
	}
	if s.minute%(24*60) == 100 && !s.bucket.isDown {
		s.saveDaily()
	}
}

func (s *story) compact(revision int64) {
	if revision > s.compacted {
		s.compacted = revision
		s.db.Compact(revision)
	}
}

// isExplained reports whether status names a cause, on any host.
func (s *story) isExplained(confirmed time.Time) bool {
	return slices.ContainsFunc([]LocalState{s.ring.Local, s.standby.Local}, func(l LocalState) bool {
		return snapcatalog.FrequentState{}.WithPause(l.Pause(), confirmed, s.now).Stopped
	})
}

// confirmed returns the time up to which status says that the writes are saved.
func (s *story) confirmed() time.Time {
	if found, err := Inspect(s.Context(), s.bucket, s.allKeys(), s.ring.Timeline.ID); err == nil { // the bucket may be down
		s.lastConfirmed = found.Newest.Confirmed
	}
	return s.lastConfirmed
}

func (s *story) checkStatus() {
	confirmed := s.confirmed()
	isLate := s.now.Sub(confirmed) > maxLoss
	if isLate && !s.isExplained(confirmed) {
		s.Errorf("nothing was saved for %s, and status names no cause", s.now.Sub(confirmed))
	}
	if isLate && !s.bucket.isDown && !s.isSick() {
		s.lateTicks++
	}
}

// checkLatest expects all that status has promised. Only the restore itself can know of rot, and must then say so.
func (s *story) checkLatest() {
	var r restored
	var err error
	s.withSickStore(func() { r, err = s.restore(snapcatalog.Moment{}) })
	if hasFoundRot := s.hasFoundRot(); hasFoundRot || (s.isSick() && exit.Code(err) == joiner.ExitNotNow) {
		return
	}
	if err != nil {
		s.Errorf("nothing can be restored: %v", err)
		return
	}

	if written, isLost := s.times[r.Revision+1]; isLost && s.confirmed().Sub(written) > time.Second {
		s.Errorf("revision %d is lost, which is %s old\n%s", r.Revision+1, s.now.Sub(written), r.log)
	}
	if want := s.db.Hash(); r.hash.Revision == want.Revision && r.hash.CompactRevision == want.CompactRevision && r.hash != want {
		s.Errorf("got the hash %+v, want %+v", r.hash, want)
	}
}

// withSickStore lets a check see the bucket as the hosts do.
func (s *story) withSickStore(check func()) {
	s.ring.Store = s.sick
	check()
	s.ring.Store = s.bucket
}

// hasFoundRot excuses a restore that has met a rotten file, but not for longer than the writer needs to learn of it.
func (s *story) hasFoundRot() bool {
	isOnlyUnreadable := func(name string) bool {
		_, isRotten := s.bucket.rotten[name]
		return !isRotten && (s.isSick() || s.sick.unreadable[name] != nil)
	}
	found := filter.Drop(s.reported, isOnlyUnreadable)
	s.reported = nil
	for _, name := range found {
		first, isRotten := s.bucket.rotten[name]
		s.bucket.rotten[name] = cmp.Or(first, s.now)
		if isOverdue := s.now.Sub(s.bucket.rotten[name]) > maxLoss; !isRotten || (isOverdue && s.bucket.upSince.Before(first)) {
			s.Errorf("%s is still called damaged", name)
		}
		s.mayLoseFor(maxLoss)
	}
	return len(found) > 0
}

func (s *story) checkWindow() {
	windows := snapcatalog.HistoryOf(s.listing().WithSubstitutes().ForRules().Entries, s.ring.Timeline).Windows()
	want := min(s.now.Sub(s.wholeSince), snapring.Retention) - maxLoss
	if last := windows[len(windows)-1]; s.now.Sub(last.From.Time) < want {
		s.Errorf("want %s without a gap, but at %s the windows are %v", want, s.now, windows)
	}

	status := must(Inspect(s.Context(), s.bucket, s.allKeys(), s.ring.Timeline.ID)).Window
	if s.now.Sub(status.From) < want || s.now.Sub(status.LastGap) < want {
		s.Errorf("want %s without a gap, but at %s status has %+v", want, s.now, status)
	}

	w := windows[s.random.IntN(len(windows))]
	revision := w.From.Revision + s.random.Int64N(w.Until.Revision-w.From.Revision+1)
	r, err := s.restore(snapcatalog.Moment{Revision: revision})
	if isExcused := s.hasFoundRot(); r.Revision != revision && !isExcused {
		s.Errorf("revision %d is promised, but got %d, %v", revision, r.Revision, err)
	}
}

type event struct {
	name   string
	happen func()
}

func (s *story) shuffledEvents(withFaults bool) []event {
	all := []event{
		{"an import", func() { s.putNoise("/import", 1+s.random.IntN(100_000)) }},
		{"a mass deletion", s.deleteMany},
		{"a compaction", s.compactSaved},
		{"three users", s.addUsers},
		{"auth enable without a later write", s.enableAuth},
		{"a member", s.addMember},
		{"the alarm NOSPACE", func() { s.ring.IsFull = !s.ring.IsFull }},
		{"a rotation", s.rotate},
		{"an upgrade", func() { s.etcd += "+" }},
		{"a reboot of the writer", s.reboot},
	}
	if withFaults {
		all = append(all, event{"a hasty compaction", s.compactAll}, event{"an outage", s.stopBucket},
			event{"a full budget", s.lowerBudget}, event{"rot", s.rot})
	}
	if withFaults && len(s.storeErrors) > 0 {
		sickness := []event{{"a burst", s.burst}, {"an unreadable object", s.loseObject}}
		ofIndexes := []event{{"a wrong bit", s.misspellIndex}, {"a lost index", s.loseIndex}}
		all = slices.Concat(all, slices.Repeat(sickness, 3), slices.Repeat(ofIndexes, 2))
	}

	s.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (s *story) deleteMany() {
	s.db.PutMany("/jobs/", 1000)
	s.record()
	s.db.DeletePrefix("/jobs/")
	s.record()
}

// compactSaved leaves five minutes, as Kubernetes does.
func (s *story) compactSaved() {
	if s.minute >= 5 {
		s.compact(s.revisions[s.minute-5])
	}
}

func (s *story) compactAll() {
	s.compact(s.db.Revision())
	s.mayLoseFor(largeInterval)
}

func (s *story) mayLoseFor(d time.Duration) {
	s.wholeSince = slices.MaxFunc([]time.Time{s.wholeSince, s.now.Add(d)}, time.Time.Compare)
}

func (s *story) addUsers() {
	for i := range 3 {
		s.after(1+i, func() { s.users += "+" })
	}
}

// enableAuth does so in an idle minute, so that two snapshots may have the same revision and other users.
func (s *story) enableAuth() {
	s.hasAuth, s.idleUntil = false, s.minute+5
	s.after(2, func() { s.hasAuth = true })
}

func (s *story) addMember() {
	s.ring.Cluster.Members = []joiner.Member{{ID: joiner.ID(s.minute)}}
}

func (s *story) rotate() {
	s.formerKeys = s.allKeys()
	next := signed.Keys{fmt.Sprintf("%08x", 100+s.minute): fmt.Append(nil, "key", s.minute)}
	s.ring.Keys = maps.Clone(s.ring.Keys)
	maps.Copy(s.ring.Keys, next)
	s.after(2, func() { s.formerKeys, s.ring.Keys = s.allKeys(), next })
}

// reboot stops the ticks of the first host, so that the other one takes over.
func (s *story) reboot() {
	if s.standby.Member == 0 {
		return
	}

	member := s.ring.Member
	s.ring.Member, s.standby.Member = s.standby.Member, 0
	s.ring.Local, s.standby.Local = s.standby.Local, s.ring.Local
	s.after(3, func() { s.standby.Member = member })
}

func (s *story) stopBucket() {
	minutes := 3 + s.random.IntN(10)
	s.bucket.isDown = true
	s.mayLoseFor(time.Duration(minutes)*time.Minute + largeInterval) // etcd may be compacted meanwhile
	s.after(minutes, func() {
		s.bucket.isDown, s.bucket.upSince = false, slices.MaxFunc([]time.Time{s.now, s.sickUntil}, time.Time.Compare)
	})
}

func (s *story) lowerBudget() {
	s.ring.Budget = storyBudget / 20
	s.mayLoseFor(20 * time.Minute)
	s.after(20, func() { s.ring.Budget = storyBudget })
}

func (s *story) rot() {
	if !s.bucket.isDown {
		s.bucket.rot(s.chooseFile())
		s.mayLoseFor(maxLoss)
	}
}

// chooseFile returns the newest snapshot, a recent segment, or any other of them.
func (s *story) chooseFile() string {
	l := s.listing()
	snapshots := filter.Keep(l.Snapshots, backup.Stored.IsFrequent)
	names := []string{snapshots[len(snapshots)-1].Name, snapshots[s.random.IntN(len(snapshots))].Name}
	if n := len(l.Segments); n > 0 {
		names = append(names, l.Segments[max(n-2, 0)].Name, l.Segments[s.random.IntN(n)].Name)
	}
	return names[s.random.IntN(len(names))]
}
