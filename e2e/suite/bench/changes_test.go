package bench

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	ticks "github.com/sttts/elastic-etcd/internal/state/frequent"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const minutesOfAWeek = 60 * hoursOfAWeek

// BenchmarkChanges measures the saving of changes: 100 kB a minute that cannot be compressed, in a database that is
// compacted. The ticks are measured once the ring has the changes of a week, and the days and the weeks are calculated
// from them. It needs 6 GB of disk, and four times the size of the database.
func BenchmarkChanges(b *testing.B) {
	for name, megabytes := range map[string]int{"500 MB": 500, "2 GB": 2000} {
		b.Run(name, func(b *testing.B) {
			f := newFrequent(b, megabytes*keysPerMB, valueSize)
			f.name = name
			dir, bucket := f.openDirectory(), f.openBucket()
			f.measureSnapshots(dir, bucket)

			f.put(1)
			f.tick(dir, savedChanges)
			f.tick(bucket, savedChanges)
			f.saveMinutes(minutesOfAWeek/2, dir, bucket)
			f.saveMinutes(minutesOfAWeek/2, dir, bucket)

			f.measureTicks(dir)
			f.reportWeeks(bucket, f.measureTicks(bucket))
			f.measureWrites(bucket)
			f.measureTraffic(bucket)
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkChangesOfManyKeys measures the memory of a rebuild, which depends on the number of keys.
func BenchmarkChangesOfManyKeys(b *testing.B) {
	f := newFrequent(b, 1e6, 100)
	dir := f.openDirectory()
	f.tick(dir, "saved a")
	for range 20 {
		f.put(5000)
	}
	f.tick(dir, savedChanges)

	_, memory := f.waitWithMemory(f.start("snapshot", "check", "--identity="+f.keyFile, dir.store.Location("")))
	row(b, "memory of a rebuild with a million keys", fmt.Sprintf("%.0f MiB", memory), "")
	b.ReportMetric(0, "ns/op")
}

const savedChanges = "saved the changes"

// measureSnapshots saves the full snapshots that begin the chains.
func (f *frequent) measureSnapshots(dir, bucket *ringPlace) {
	used := f.processorTimeWithEtcd(func() { f.tick(dir, "saved a") })

	syscall.Sync() // the backups share the disk, and their dirty pages would slow down the writes that serve as the baseline
	alone := f.latenciesDuring(func() { time.Sleep(5 * time.Second) })
	var memory float64
	beside := f.latenciesDuring(func() { memory = f.tick(bucket, "saved a") })

	what := "a full frequent snapshot of " + f.name
	row(f.B, "processor time of "+what+", with etcd's", short(used), "")
	row(f.B, "memory of the upload of "+what, fmt.Sprintf("%.0f MiB", memory), "")
	row(f.B, "slowest write during "+what, short(slices.Max(beside)), short(slices.Max(alone))+" without one")
}

// measureTicks fills one segment, because a tick stores the whole of it again. It returns the average upload of a tick.
func (f *frequent) measureTicks(to *ringPlace) (bytes int64) {
	f.put(1)
	f.tick(to, savedChanges) // which checks the segments that it has not written itself

	var used []time.Duration
	var memory float64
	before := to.uploaded.Load()
	for range minutesPerSegment {
		f.put(keysPerMinute)
		used = append(used, f.processorTimeWithEtcd(func() { memory = max(memory, f.tick(to, savedChanges)) }))
	}

	row(f.B, fmt.Sprintf("processor time of a tick into %s, with %s and etcd's", to.name, f.name), short(mean(used)), fmt.Sprintf("%.0f MiB", memory))
	return (to.uploaded.Load() - before) / minutesPerSegment
}

// measureTraffic has the changes of 100 Kubernetes nodes. Its ticks take no minute each, so it adds the listings that the
// writer would make in a day.
func (f *frequent) measureTraffic(to *ringPlace) {
	const keys, count, minutesOfADay = keysPerMinute * 4 / 10, 4 * minutesPerSegment, minutesOfAWeek / 7
	run := func(minutes int) (down, up int64) {
		down, up = to.downloaded.Load(), to.uploaded.Load()
		for range minutes {
			f.put(keys)
			f.tick(to, savedChanges)
		}
		return to.downloaded.Load() - down, to.uploaded.Load() - up
	}

	run(minutesPerSegment)
	down, up := run(count)

	before := to.downloaded.Load()
	files, err := to.counted.ListRings(f.Context())
	f.must(err)
	listing := to.downloaded.Load() - before
	index := files[slices.IndexFunc(files, func(file backup.File) bool { return strings.HasSuffix(file.Name, ".segments.index") })]

	listings := int64(24 * time.Hour / ticks.ListingInterval(len(files)))
	row(f.B, "daily download for 40 kB of changes a minute", format.Bytes(down*minutesOfADay/count+listings*listing), "")
	row(f.B, "daily upload for them", format.Bytes(up*minutesOfADay/count+listings*index.Size), "")
}

// measureWrites compares the slowest write during each tick with that of an idle period of the same length.
func (f *frequent) measureWrites(to *ringPlace) {
	syscall.Sync()
	var r rounds
	for range 15 {
		f.put(keysPerMinute)
		var took time.Duration
		r.tool = append(r.tool, slices.Max(f.latenciesDuring(func() { took = timed(func() { f.tick(to, savedChanges) }) })))
		r.bare = append(r.bare, slices.Max(f.latenciesDuring(func() { time.Sleep(took) })))
	}
	r.report(f.B, "slowest write during a tick, with "+f.name, "an idle etcd")
}

// latest returns the only frequent snapshot of a place, with its changes.
func (f *frequent) latest(at *ringPlace) backup.Stored {
	l, err := backup.CatalogOf(at.store, nil).List(f.Context())
	f.must(err)
	if len(l.Snapshots) != 1 {
		f.Fatalf("%s has %d snapshots", at.name, len(l.Snapshots))
	}
	return l.Snapshots[0]
}

// reportWeeks applies the rules of the ring to the measured sizes, for four weeks.
func (f *frequent) reportWeeks(at *ringPlace, uploadPerTick int64) {
	measured := f.latest(at)
	if measured.Revision != f.host.Revision() {
		f.Fatalf("the last tick has saved only revision %d", measured.Revision)
	}

	const weeks, minutesOfADay = 4, minutesOfAWeek / 7
	ring := calculatedRing{snapshotSize: measured.Size, bytesPerMinute: measured.Changes.Size() / minutesOfAWeek}
	var windows []time.Duration
	var most int64
	for ring.minute < weeks*minutesOfAWeek {
		ring.advance()
		if isWarm := ring.minute > 2*minutesOfAWeek; isWarm {
			windows = append(windows, ring.window())
			most = max(most, snapring.TotalSize(ring.slots)+snapring.SizeOfSegments(ring.segments))
		}
	}

	ofTicks := uploadPerTick * minutesOfADay
	ofSnapshots := measured.Size * minutesOfADay / (ring.minute / ring.snapshots)
	row(f.B, "writes that a restore loses, with "+f.name, snapring.Schedule(0).Tick().String(), "")
	row(f.B, "shortest window without gaps, with "+f.name, fmt.Sprintf("%.1f days", slices.Min(windows).Hours()/24), "up to "+format.Bytes(most)+" stored")
	row(f.B, "daily upload, with "+f.name, format.Bytes(ofTicks+ofSnapshots), format.Bytes(ofSnapshots)+" of it for full snapshots")
}

// calculatedRing is a ring with the default budget, whose cluster has one revision a minute.
type calculatedRing struct {
	snapshotSize, bytesPerMinute int64

	minute, snapshots int64
	slots             []snapring.Slot
	segments          []snapring.Segment
}

// advance adds a segment, and a snapshot if one is due.
func (r *calculatedRing) advance() {
	const budget = snapring.DefaultBudget
	const minutes = minutesPerSegment
	r.segments = append(r.segments, snapring.Segment{After: r.minute, Revision: r.minute + minutes, Size: minutes * r.bytesPerMinute})
	r.minute += minutes
	now := time.Unix(60*r.minute, 0)

	isDue := true
	if r.slots = snapring.WithChanges(r.slots, r.segments); len(r.slots) > 0 {
		newest := &r.slots[len(r.slots)-1]
		newest.Until = now
		followers := snapring.Follow(r.segments, *newest)
		isDue = snapring.IsTooLong(followers, r.snapshotSize, now.Sub(newest.Since), budget)
	}

	demand := snapring.Demand{DatabaseSize: r.snapshotSize, Budget: budget, Now: now}
	r.slots = snapring.Shrink(r.slots, r.segments, demand, 1)
	if isDue {
		kept, _ := snapring.MakeRoom(r.slots, demand)
		r.slots = append(kept, snapring.Slot{Size: r.snapshotSize, From: r.minute, Revision: r.minute, Since: now, Until: now})
		r.snapshots++
	}

	surplus := snapring.SurplusSegments(r.segments, r.slots, budget, false)
	r.segments = slices.DeleteFunc(r.segments, func(s snapring.Segment) bool { return slices.Contains(surplus, s) })
}

// window returns the age of the oldest snapshot whose changes reach the present.
func (r *calculatedRing) window() time.Duration {
	for _, s := range snapring.WithChanges(r.slots, r.segments) {
		if s.Last() == r.minute {
			return time.Duration(r.minute-s.Revision) * time.Minute
		}
	}
	return 0
}
