package frequent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// data is a Database whose snapshot is its own JSON.
type data struct {
	Cluster             joiner.ID
	Revision, Compacted int64
	Users               uint64
}

func (data) Changes(context.Context, int64, int64) (changes.Reading, error) {
	return changes.Reading{}, errors.ErrUnsupported
}

func (d data) State(context.Context) (DatabaseState, error) {
	return DatabaseState{Revision: d.Revision, AuthRevision: d.Users, Fingerprint: fmt.Sprint(d.Users)}, nil
}

func (d data) Snapshot(context.Context) (Stream, error) {
	return Stream{WriterTo: bytes.NewReader(must(json.Marshal(d))), Compacted: d.Compacted, Close: func() {}}, nil
}

// version is the data from a true time onwards.
type version struct {
	data
	since time.Time
}

// site is one host, with the truth about its cluster.
type site struct {
	*testing.T
	random     *rand.Rand
	disk       *disk
	ring       Ring
	keys       *hosttest.Store
	copy       backup.KeyCopy
	clockError time.Duration

	data  data
	truth []version
	began time.Time // the first snapshot of the timeline
	log   []string

	report       snapcatalog.FrequentState // what the host publishes for status
	isOldRelease bool
	upgraded     time.Time // when the older release last ran
}

func newSite(t *testing.T, seed uint64) *site {
	s := &site{T: t, random: rand.New(rand.NewPCG(seed, 0)), disk: newDisk(), keys: &hosttest.New(t, 1).Keys}
	s.ring = Ring{Budget: snapring.DefaultBudget, Member: 1, clock: func() time.Time { return time.Now().Add(s.clockError) }}
	s.ring.Store = s.disk
	s.copy = backup.KeyCopy{Dir: t.TempDir(), DataDir: t.TempDir()}
	must(0, os.Mkdir(filepath.Join(s.copy.DataDir, "member"), 0o700))
	s.change(func(d *data) { *d = data{Cluster: 1, Revision: 2, Users: 1} })
	s.startTimeline()
	return s
}

func (s *site) fail(format string, args ...any) {
	s.Helper()
	s.Fatalf("%s, after:\n%s", fmt.Sprintf(format, args...), strings.Join(s.log[max(0, len(s.log)-12):], "\n"))
}

// pass advances the fake clock of synctest.
func pass(d time.Duration) { <-time.After(d) }

func (s *site) change(edit func(*data)) {
	pass(7300 * time.Millisecond)
	edit(&s.data)
	s.truth = append(s.truth, version{s.data, time.Now()})
}

func (s *site) write() { s.change(func(d *data) { d.Revision += 1 + s.random.Int64N(5) }) }

func (s *site) tick() {
	pass(45 * time.Second)
	s.ring.Timeline = must(s.copy.EnsureTimeline(s.Context(), s.keys, s.data.Cluster))
	s.ring.Cluster.ID = s.data.Cluster
	if _, err := s.ring.Advance(s.Context(), s.data); err != nil && !errors.Is(err, syscall.ENOSPC) {
		s.fail("a tick fails: %v", err)
	}
	if s.isOldRelease {
		s.keepOnlyOldFields()
	}
	found := must(Inspect(s.Context(), s.disk, nil, s.ring.Timeline.ID))
	s.report = s.report.After(s.ring.Timeline.ID, found.Newest.Confirmed, time.Now(), s.ring.Schedule.MaxAge(0)).WithWindow(found.Window, time.Now())
}

// keepOnlyOldFields leaves the ring as 36da1112 writes it, which records neither users nor losses.
func (s *site) keepOnlyOldFields() {
	index := must(readIndex(s.Context(), s.disk, s.ring.Timeline.ID))
	m := must(index.newest(s.Context(), nil))
	m.AuthRevision = 0
	m.AuthChanged = 0
	must(0, s.ring.Commit(s.Context(), m))
	old := ringIndex{Claim: index.Claim, store: s.disk, timeline: index.timeline}
	for _, slot := range index.Slots {
		old.Slots = append(old.Slots, snapring.Slot{Name: slot.Name, Size: slot.Size, From: slot.From, Revision: slot.Revision, Until: slot.Until})
	}
	must(0, old.write(s.Context()))
}

// olderHostWrites lets a host that has yet to be upgraded take the ring over for a while.
func (s *site) olderHostWrites() {
	s.isOldRelease = true
	s.work()
	s.compact()
	s.work()
	s.isOldRelease = false
	s.upgraded = time.Now()
}

func (s *site) startTimeline() {
	s.tick()
	s.began = time.Now()
}

func (s *site) work() {
	for range 1 + s.random.IntN(4) {
		if s.random.IntN(4) > 0 {
			s.write()
		}
		s.tick()
	}
}

func (s *site) compact() { s.data.Compacted = s.data.Revision }

func (s *site) wrongClock() {
	offsets := []time.Duration{10 * time.Minute, time.Hour, 30 * time.Hour, 400 * 24 * time.Hour}
	s.clockError = offsets[s.random.IntN(len(offsets))] * time.Duration(2*s.random.IntN(2)-1)
	s.log[len(s.log)-1] += " by " + s.clockError.String()
	s.work()
	s.clockError = 0
	s.tick()
	s.write()
}

func (s *site) briefFullDisk() {
	before, capacity := s.windows(), s.disk.capacity
	s.disk.fill(300) // a few of the oldest snapshots would make room
	s.work()
	s.disk.capacity = capacity
	if after := s.windows(); after[0].From != before[0].From {
		s.fail("the history began at %v, and now begins at %v", before[0].From, after[0].From)
	}
}

func (s *site) longFullDisk() {
	capacity := s.disk.capacity
	s.disk.fill(300)
	for range 20 {
		pass(time.Minute)
		s.write()
		s.tick()
	}
	s.disk.capacity = capacity
}

// stopTimer compacts meanwhile, so that no snapshot has the checkpoints on both sides of the pause.
func (s *site) stopTimer() {
	s.change(func(d *data) { d.Revision++ })
	if s.random.IntN(2) == 0 {
		s.compact()
	}
	pass(time.Hour)
	s.write()
}

func (s *site) deleteOurKeys() {
	before := s.ring.Timeline.ID
	must(0, s.keys.Delete(s.Context(), snapcatalog.TimelineKey))
	s.write()
	if s.tick(); s.ring.Timeline.ID != before {
		s.fail("the timeline has changed")
	}
}

// olderHostSaves writes a daily snapshot without a manifest.
func (s *site) olderHostSaves() {
	s.write()
	s.disk.files[snapdir.Name{At: time.Now(), Cluster: s.data.Cluster, Revision: s.data.Revision}.String()] = must(json.Marshal(s.data))
	s.wantLatest(s.data)
}

func (s *site) restore() {
	windows := s.windows()
	base, _ := s.read(snapcatalog.Query{Own: s.ring.Timeline, At: snapcatalog.Moment{Time: windows[len(windows)-1].From.Time}})
	pass(10 * time.Second)
	old := snapcatalog.Data{Timeline: s.ring.Timeline, Revision: s.data.Revision}
	s.ring.Timeline = snapcatalog.Restore{
		ID: backup.NewTimelineID(), Cluster: s.data.Cluster + 1, Snapshot: snapcatalog.Data{Timeline: old.Timeline, Revision: base.Revision},
		OldData: old, Known: s.listing(), Now: time.Now(),
	}.Timeline()
	s.ring.Cluster.ID = s.ring.Timeline.Cluster
	must(0, backup.RecordFork(s.Context(), s.disk, nil, s.ring.Timeline))
	must(0, s.keys.Put(s.Context(), etcdapi.Key{Name: snapcatalog.TimelineKey, Value: s.ring.Timeline.Value()}))
	s.change(func(d *data) {
		*d = data{Cluster: d.Cluster + 1, Revision: d.Revision + 1000, Compacted: d.Revision + 1000, Users: base.Users}
	})

	base.Users = 0
	s.wantLatest(base)
	for _, q := range s.queries(snapcatalog.Moment{Time: time.Now()}) {
		if c, err := catalogOf(s.disk, nil).Choose(s.Context(), "", q); err == nil {
			s.fail("the minute after a restore leads to the replaced revision %d", c.At.Revision)
		}
	}

	s.startTimeline()
}

var events = []struct {
	name   string
	weight int
	do     func(*site)
}{
	{"writes", 10, (*site).work},
	{"compaction", 30, func(s *site) { s.compact(); s.write() }},
	{"compaction of unsaved writes", 1, func(s *site) { s.write(); s.write(); s.compact() }},
	{"change of users", 10, func(s *site) { s.change(func(d *data) { d.Users++ }) }},
	{"idle hours", 40, func(s *site) { pass(time.Duration(1+s.random.IntN(20)) * time.Hour) }},
	{"stopped timer", 1, (*site).stopTimer},
	{"wrong clock", 4, (*site).wrongClock},
	{"brief full disk", 4, (*site).briefFullDisk},
	{"long full disk", 1, (*site).longFullDisk},
	{"small budget", 1, func(s *site) { s.ring.Budget = 500; s.work(); s.ring.Budget = snapring.DefaultBudget }},
	{"deletion of our keys", 4, (*site).deleteOurKeys},
	{"snapshot of an older release", 4, (*site).olderHostSaves},
	{"ring of an older release", 1, (*site).olderHostWrites},
	{"restore", 1, (*site).restore},
}

func (s *site) listing() snapcatalog.Listing {
	return must(catalogOf(s.disk, nil).List(s.Context())).ForRules()
}

// windows returns what snapshot list offers for the current timeline.
func (s *site) windows() []snapcatalog.Window {
	return snapcatalog.HistoryOf(s.listing().Entries, s.ring.Timeline).Windows()
}

// queries returns those of a running member's host, of one that was stopped for a restore, and of the operator's machine.
func (s *site) queries(m snapcatalog.Moment) []snapcatalog.Query {
	return []snapcatalog.Query{{At: m, Own: s.ring.Timeline, OwnIsRunning: true}, {At: m, Own: s.ring.Timeline}, {At: m}}
}

var decoder = must(zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)))

// read returns the data that a command gets.
func (s *site) read(q snapcatalog.Query) (d data, c backup.Choice) {
	c, err := catalogOf(s.disk, nil).Choose(s.Context(), "", q)
	if err != nil {
		s.fail("%v is refused: %v", q.At, err)
	}

	content := s.disk.files[c.Name]
	if c.IsFrequent() {
		content = must(decoder.DecodeAll(content, nil))
	}

	must(0, json.Unmarshal(content, &d))
	revision := cmp.Or(c.At.Revision, d.Revision)
	if revision < d.Compacted || revision > d.Revision {
		s.fail("%v leads to revision %d in %s, which has %+v", q.At, revision, c.Name, d)
	}

	d.Revision = revision
	return d, c
}

func (s *site) wantLatest(want data) {
	for _, q := range s.queries(snapcatalog.Moment{}) {
		if got, _ := s.read(q); got.Revision != want.Revision || got.Users != cmp.Or(want.Users, got.Users) {
			s.fail("the latest data is %+v, and not %+v", want, got)
		}
	}
}

// wantStateAt accepts the data of the last checkpoint before a time, but none that is later. Other users need a warning.
func (s *site) wantStateAt(t time.Time) {
	got, c := s.read(s.queries(snapcatalog.Moment{Time: t})[s.random.IntN(3)])
	hasExpired := time.Since(t) > snapring.Retention
	isWarned := len(c.Warnings) > 0 && (hasExpired || s.has("small budget") || s.has("long full disk") || s.has("wrong clock"))
	mayHaveOtherUsers := isWarned || t.Before(s.upgraded)
	if s.random.IntN(4) == 0 {
		s.wantRevision(got.Revision, t)
	}

	for _, v := range slices.Backward(s.truth) {
		hasItsUsers := v.Users == got.Users || mayHaveOtherUsers
		if !v.since.After(t) && v.Revision == got.Revision && hasItsUsers {
			return
		}
		if t.Sub(v.since) > 150*time.Second {
			s.fail("%s leads to %+v in %s, but since %s the data was %+v", t, got, c.Name, v.since, v.data)
		}
	}

	s.fail("%s is before the first write", t)
}

// wantRevision checks that --at also takes the revision of a time, and that snapshot log reaches it.
func (s *site) wantRevision(revision int64, t time.Time) {
	q := s.queries(snapcatalog.Moment{Revision: revision})[0]
	if got, _ := s.read(q); got.Revision != revision {
		s.fail("revision %d leads to %+v", revision, got)
	}
	lineage, _ := snapcatalog.LineageOf(s.listing(), q)
	if e, until, _ := lineage.Next(revision); until < revision {
		s.fail("the log of revision %d ends at %d in %s", revision, until, e.Location)
	}
	if last := lineage.Times().Last(snapcatalog.Moment{Time: t}); last != 0 && last < revision {
		s.fail("%s has revision %d, but the log until then ends at %d", t, revision, last)
	}
}

func (s *site) has(event string) bool {
	return slices.ContainsFunc(s.log, func(line string) bool { return strings.Contains(line, event) })
}

func (s *site) check() {
	s.wantLatest(s.data)
	windows := s.windows()
	for _, w := range windows {
		moments := []time.Time{w.From.Time, w.Until.Time}
		for range 3 {
			moments = append(moments, s.truth[s.random.IntN(len(s.truth))].since.Truncate(time.Second))
		}
		for _, t := range moments {
			isOffered := !t.Before(w.From.Time) && !t.After(w.Until.Time)
			if isOffered && time.Until(t) < time.Second {
				s.wantStateAt(t)
			}
		}
	}

	reported := s.report.Window
	retention := snapring.Retention
	if time.Since(s.upgraded) < retention { // the older release has erased any record of a loss, so only that of a day shows
		retention -= 24 * time.Hour
	}

	promised := slices.MaxFunc([]time.Time{s.began, time.Now().Add(-retention)}, time.Time.Compare)
	isComplete := len(windows) > 0 && windows[len(windows)-1].From.Time.Sub(promised) < 2*time.Minute
	isReported := reported.Shrunk || !reported.LastGap.IsZero()
	hadTrouble := slices.ContainsFunc([]string{"small budget", "long full disk", "wrong clock", "unsaved", "stopped timer"}, s.has)
	if (!isComplete && !isReported) || (isReported && !hadTrouble) {
		s.fail("the windows are %v, and status reports %+v", windows, reported)
	}
}

// TestWeeks plays three weeks for each seed. ELASTIC_ETCD_WEEKS sets the number of seeds.
func TestWeeks(t *testing.T) {
	seeds := must(strconv.ParseUint(cmp.Or(os.Getenv("ELASTIC_ETCD_WEEKS"), "12"), 10, 64))
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newSite(t, seed).play(21 * 24 * time.Hour) })
		})
	}
}

func (s *site) play(period time.Duration) {
	var possible []int
	for i, e := range events {
		if isRoutine := e.weight >= 10; isRoutine || s.random.IntN(3) > 0 {
			possible = append(possible, slices.Repeat([]int{i}, e.weight)...)
		}
	}

	for start := time.Now(); time.Since(start) < period; {
		e := events[possible[s.random.IntN(len(possible))]]
		s.log = append(s.log, fmt.Sprintf("%s, at revision %d: %s", time.Now().Format(time.DateTime), s.data.Revision, e.name))
		e.do(s)
		s.tick()
		if e.weight < 10 || s.random.IntN(5) == 0 {
			s.check()
		}
	}
}
