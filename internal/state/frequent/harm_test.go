package frequent

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// intactFile is a snapshot or a segment that matches its manifest.
type intactFile struct {
	name     string
	size     int64
	snapshot backup.Manifest
	segment  snapring.Segment
}

// inventory knows which files of a ring are intact, whether or not the store delivers them. It does not read the
// indexes.
type inventory struct {
	bucket *memoryBucket
	// examined is by the name and the stamps. A value without a name stands for a file that is not intact.
	examined map[string]intactFile
}

func (s *story) intactFiles() (all []intactFile) {
	b, examined := s.inventory.bucket, map[string]intactFile{}
	for name, content := range b.files {
		_, isRotten := b.rotten[name]
		if isRotten || len(content) == 0 || backup.TimelineOfSlot(name)+backup.TimelineOfSegment(name) == "" {
			continue
		}

		key := name + " " + b.stamps[name] + " " + b.stamps[backup.ManifestName(name)]
		f, isKnown := s.inventory.examined[key]
		if !isKnown {
			f = s.examine(name, content)
		}
		if examined[key] = f; f.name != "" {
			all = append(all, f)
		}
	}
	s.inventory.examined = examined
	return all
}

func (s *story) examine(name string, content []byte) intactFile {
	file := backup.File{Name: name, Size: int64(len(content))}
	if backup.TimelineOfSlot(name) != "" {
		stored := must(backup.Catalog{}.Describe(s.Context(), s.bucket, file))
		if stored.IsFrequent() && stored.SHA256 == snapfile.Sum(content) {
			return intactFile{name: name, size: file.Size, snapshot: stored.Manifest}
		}
		return intactFile{}
	}

	stored := must(backup.Catalog{}.DescribeSegment(s.Context(), s.bucket, file))
	if stored.Damage == nil && stored.SHA256 == snapfile.Sum(content[:stored.Size]) {
		return intactFile{name: name, size: stored.Size, segment: stored.Segment}
	}
	return intactFile{}
}

type revisions struct{ first, last int64 }

// restorable returns what each snapshot can restore with its changes, in the order of their first revisions.
func restorable(files []intactFile) (all []revisions) {
	var segments []snapring.Segment
	for _, f := range files {
		segments = append(segments, f.segment)
	}
	slices.SortFunc(segments, snapring.CompareSegments)

	for _, f := range files {
		if m := f.snapshot; m.IsFrequent() {
			r := revisions{m.Oldest, m.Revision}
			if chain := snapring.Follow(segments, m.ChainStart()); len(chain) > 0 {
				r.last = chain[len(chain)-1].Revision
			}
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b revisions) int { return cmp.Compare(a.first, b.first) })
	return all
}

// lastLost returns the highest revision that only before has, or zero.
func lastLost(before, after []revisions) (lost int64) {
	for _, r := range before {
		for _, kept := range slices.Backward(after) {
			if kept.first <= r.last && r.last <= kept.last {
				r.last = kept.first - 1
			}
		}
		if r.last >= r.first {
			lost = max(lost, r.last)
		}
	}
	return lost
}

// checkWrite is the oracle for each write of a host: no file that a restore still needs is overwritten or deleted,
// except because of its age or the budget. It counts the file as gone, because the host may be killed before its next
// write.
func (s *story) checkWrite(name string, content []byte) {
	old := s.bucket.files[name]
	isData := backup.TimelineOfSlot(name)+backup.TimelineOfSegment(name) != ""
	if !isData || bytes.HasPrefix(content, old) {
		return
	}

	files := s.intactFiles()
	i := slices.IndexFunc(files, func(f intactFile) bool { return f.name == name })
	if i < 0 || bytes.HasPrefix(content, old[:files[i].size]) {
		return
	}

	lost := lastLost(restorable(files), restorable(slices.Delete(slices.Clone(files), i, i+1)))
	if lost == 0 {
		return
	}

	// A revision is saved by the tick after it was written, and was the current one until the next.
	hasExpired := s.now.Sub(s.times[lost]) > snapring.Retention-time.Minute
	if !hasExpired && !s.exceedsBudget(files) {
		s.Errorf("a host has destroyed %s, and with it revision %d, which is %s old", name, lost, s.now.Sub(s.times[lost]))
	}
}

// exceedsBudget leaves room for the next snapshot, which may be twice as large as the largest.
func (s *story) exceedsBudget(files []intactFile) bool {
	var total, largest int64
	for _, f := range files {
		total, largest = total+f.size, max(largest, f.size)
	}
	return total+2*largest > s.ring.Budget
}
