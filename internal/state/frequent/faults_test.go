package frequent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

var errKilled = errors.New("the writer was killed")

// mortal is the store of a writer that is killed after so many writes. A kill at a read leaves the same files as one at
// the next write.
type mortal struct {
	backup.Store
	writes int
}

func (m *mortal) survives() bool {
	m.writes--
	return m.writes >= 0
}

func (m *mortal) Put(ctx context.Context, name string, content []byte) error {
	if !m.survives() {
		return errKilled
	}
	return m.Store.Put(ctx, name, content)
}

func (m *mortal) PutSnapshot(ctx context.Context, name string, c backup.Content) error {
	if !m.survives() {
		return errKilled
	}
	return m.Store.PutSnapshot(ctx, name, c)
}

func (m *mortal) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	if !m.survives() {
		return old, errKilled
	}
	return m.Store.PutVersioned(ctx, name, content, old)
}

func (m *mortal) Discard(ctx context.Context, name string) error {
	if !m.survives() {
		return errKilled
	}
	return m.Store.Discard(ctx, name)
}

func TestWriterIsKilledAtEachWrite(t *testing.T) {
	for name, prepare := range map[string]func(*large){
		"an append":               func(*large) {},
		"a takeover":              (*large).handOver,
		"a snapshot":              func(s *large) { s.now = s.now.Add(snapring.Retention) },
		"the end of a break":      func(s *large) { s.users, s.now = "second", s.now.Add(largeInterval) },
		"the expiry of a segment": func(s *large) { s.renewSnapshot() },
	} {
		t.Run(name, func(t *testing.T) {
			for writes, wasKilled := 0, true; wasKilled; writes++ {
				s := newLarge(t, newBucket(t))
				for range 3 {
					s.saveChanges(1)
					s.renewSnapshot()
				}
				s.saveChanges(1)
				prepare(s)
				saved := s.db.Revision()
				s.write(2)

				dying, store := s.ring, &mortal{s.ring.Store, writes}
				dying.Store = store
				_, _ = dying.Advance(t.Context(), s) // a kill leaves no error
				wasKilled = store.writes < 0
				if r, err := s.restore(snapcatalog.Moment{}); err != nil || r.Revision < saved {
					t.Errorf("after %d writes: got revision %d, %v, want at least %d", writes, r.Revision, err, saved)
				}

				s.write(1)
				must(s.ring.Advance(t.Context(), s))
				s.wantLatest()
			}
		})
	}
}

// harms are the ways to spoil one file. earlier is the ring of a tick before.
var harms = map[string]func(files, earlier map[string][]byte, name string){
	"damaged": func(files, _ map[string][]byte, name string) {
		files[name] = bytes.Clone(files[name])
		files[name][len(files[name])/2] ^= 1
	},
	"truncated": func(files, _ map[string][]byte, name string) { files[name] = files[name][:len(files[name])/2] },
	"emptied":   func(files, _ map[string][]byte, name string) { files[name] = nil },
	"removed":   func(files, _ map[string][]byte, name string) { delete(files, name) },
	"set back": func(files, earlier map[string][]byte, name string) {
		if content, existed := earlier[name]; existed {
			files[name] = content
		}
	},
	"swapped": func(files, _ map[string][]byte, name string) {
		for _, other := range slices.Sorted(maps.Keys(files)) {
			_, kind, _ := strings.Cut(name, ".")
			if other != name && strings.HasSuffix(other, "."+kind) {
				files[name], files[other] = files[other], files[name]
				return
			}
		}
	},
}

// newLongChain has two snapshots with two segments each, and returns the files from before the last tick.
func newLongChain(t *testing.T, store backup.Store) (s *large, earlier map[string][]byte) {
	s = newLarge(t, store)
	s.saveChanges(1)
	s.handOver()
	s.saveChanges(1)
	s.renewSnapshot()
	s.saveChanges(1)
	s.handOver()
	s.saveChanges(2)
	earlier = s.files()
	s.saveChanges(1)
	return s, earlier
}

func TestEachFileIsHarmed(t *testing.T) {
	for _, store := range []backup.Store{backup.Directory(t.TempDir()), newBucket(t)} {
		s, earlier := newLongChain(t, store)
		intact := s.files()
		for harm, apply := range harms {
			for name := range intact {
				files := maps.Clone(intact)
				apply(files, earlier, name)
				s.setFiles(files)

				// restore checks the keys and their time.
				r, err := s.restore(snapcatalog.Moment{})
				if isSilentLoss := err == nil && r.Revision < s.db.Revision() && r.log == ""; isSilentLoss {
					t.Errorf("%s is %s: revision %d is restored without a warning", store.Location(name), harm, r.Revision)
				}
				if err != nil && harm != "swapped" { // only that spoils both snapshots
					t.Errorf("%s is %s: %v", store.Location(name), harm, err)
				}

				s.setFiles(intact)
			}
		}
	}
}

// TestWriterMendsEachHarm expects the next ticks to save the latest revision, without relying on the file.
func TestWriterMendsEachHarm(t *testing.T) {
	s, earlier := newLongChain(t, newBucket(t))
	s.write(1)
	s.now = s.now.Add(largeInterval)
	intact := s.files()
	for harm, apply := range harms {
		for name := range intact {
			files := maps.Clone(intact)
			apply(files, earlier, name)
			s.setFiles(files)

			if _, err := s.ring.Advance(t.Context(), s); err != nil {
				t.Errorf("%s is %s: %v", name, harm, err)
			}
			if r, err := s.restore(snapcatalog.Moment{}); err != nil || r.Revision != s.db.Revision() {
				t.Errorf("%s is %s: got revision %d, %v\n%s", name, harm, r.Revision, err, r.log)
			}

			s.setFiles(intact)
		}
	}
}

func TestDamagedSnapshotLosesNothingWithinAChain(t *testing.T) {
	s, _ := newLongChain(t, newBucket(t))
	files := s.files()
	harms["damaged"](files, nil, s.listing().Snapshots[1].Name)
	s.setFiles(files)
	s.wantLatest()
}

func TestNamedSnapshotWithADamagedSegment(t *testing.T) {
	s, _ := newLongChain(t, backup.Directory(t.TempDir()))
	l, files := s.listing(), s.files()
	last := l.Segments[len(l.Segments)-1]
	harms["damaged"](files, nil, last.Name)
	s.setFiles(files)

	source := must(catalogOf(s.ring.Store, nil).Source(t.Context(), l.Snapshots[1].Name, snapcatalog.Query{}, logrus.New()))
	source.Identities = sampleIdentities()
	_, err := source.Check(t.Context())
	wantExit(t, err, 78, fmt.Sprint("--at=", last.After))
}

func TestStatusShowsTheLossOfAnOldSegment(t *testing.T) {
	s, _ := newLongChain(t, newBucket(t))
	files := s.files()
	harms["damaged"](files, nil, s.listing().Segments[0].Name)
	s.setFiles(files)

	s.saveChanges(1)
	if w := must(Inspect(t.Context(), s.ring.Store, s.ring.Keys, s.ring.Timeline.ID)).Window; w.LastLoss.IsZero() {
		t.Errorf("got %+v", w)
	}
}

func TestTruncatedSnapshotIsNamed(t *testing.T) {
	r, db := ringIn(backup.Directory(t.TempDir())), &counter{Revision: 10}
	writeAndSave(t, r, db, 2)
	newest := must(catalogOf(r.Store, nil).Choose(t.Context(), "", snapcatalog.Query{}))
	must(0, os.Truncate(newest.Location(), 10))

	warnings := strings.Join(must(catalogOf(r.Store, nil).Choose(t.Context(), "", snapcatalog.Query{})).Warnings, "\n")
	for _, want := range []string{newest.Name, "revisions 12 to 12"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("the warnings lack %q: %s", want, warnings)
		}
	}
}

func TestOnlySnapshotIsReplacedIfItIsDamaged(t *testing.T) {
	s := newLarge(t, newBucket(t))
	files := s.files()
	harms["damaged"](files, nil, s.listing().Snapshots[0].Name)
	s.setFiles(files)

	s.write(1)
	s.tick(Snapshotted)
	s.wantLatest()
}
