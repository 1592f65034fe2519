package frequent

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/joiner"
)

// large is a ring of a database with etcd's own storage, which claims to be large.
type large struct {
	*testing.T
	ring    Ring
	db      *mvccdb.DB
	users   string
	hasAuth bool
	etcd    string
	now     time.Time
	random  *rand.Rand
	// keys and times have the state of each revision, and when it was written.
	keys       map[int64]string
	times      map[int64]time.Time
	warnings   []string // of the writer
	reported   []string // the files that restores have found damaged
	formerKeys signed.Keys
}

// largeInterval is how often the schedule gives the database a snapshot, without its changes.
const largeInterval = 6 * time.Minute

// newLarge has a first snapshot, which outweighs the changes of a test.
func newLarge(t *testing.T, store backup.Store) *large {
	s := &large{T: t, ring: ringIn(store), db: mvccdb.New(t), users: "first", random: rand.New(rand.NewPCG(1, 2))}
	s.keys, s.times = map[int64]string{}, map[int64]time.Time{}
	s.now = time.Now().Add(-31 * 24 * time.Hour)
	s.ring.clock = func() time.Time { return s.now }
	s.ring.Warn = func(text string) { s.warnings = append(s.warnings, text) }

	ballast := make([]byte, 30_000)
	rand.NewChaCha8([32]byte{}).Read(ballast)
	s.db.Put("/ballast", string(ballast))
	s.record()
	s.write(3)
	s.tick(Snapshotted)
	return s
}

func newBucket(t *testing.T) backup.Store {
	return backup.BucketOfToken(fakes3.Start(t).Store(t, "token"))
}

func (s *large) State(context.Context) (DatabaseState, error) {
	state := DatabaseState{Revision: s.db.Revision(), Size: 100_000_000, Versions: s.etcd}
	state.Fingerprint, state.AuthRevision = s.users, uint64(len(s.users))
	if s.hasAuth { // that raises neither revision
		state.HasAuth, state.Fingerprint = true, s.users+" with auth"
	}
	return state, nil
}

func (s *large) Snapshot(context.Context) (Stream, error) {
	plain := s.db.Snapshot()
	compacted, err := backup.ReadOldest(s.db.DataDir)
	return Stream{WriterTo: bytes.NewReader(plain), Size: int64(len(plain)), Compacted: compacted, Close: func() {}}, err
}

func (s *large) Changes(ctx context.Context, after, until int64) (changes.Reading, error) {
	return OwnDatabase{DataDir: s.db.DataDir}.Changes(ctx, after, until)
}

func (s *large) write(revisions int) {
	for range revisions {
		s.db.WriteAtRandom(s.random)
		s.record()
	}
}

func (s *large) record() {
	revision := s.db.Revision()
	s.keys[revision], s.times[revision] = keysOf(s.db), s.now
}

func keysOf(db *mvccdb.DB) string { return snapfile.Sum([]byte(db.Keys())) }

// putNoise writes a value that does not compress.
func (s *large) putNoise(key string, size int) {
	value := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(s.random.Uint32()), byte(s.random.Uint32())}).Read(value)
	s.db.Put(key, string(value))
	s.record()
}

func (s *large) saveDaily() backup.Manifest {
	m, plain := s.ring.Describe(s.db.Revision(), s.now), must(s.Snapshot(s.Context()))
	m.Oldest, m.AuthRevision, m.HasAuth = plain.Compacted, must(s.State(s.Context())).AuthRevision, s.hasAuth
	must(0, s.ring.Write(s.Context(), &m, plain, plain.Size))
	must(0, s.ring.Commit(s.Context(), m))
	return m
}

// allKeys are those of an operator who has kept the former secrets.
func (s *large) allKeys() signed.Keys {
	keys := signed.Keys{}
	maps.Copy(keys, s.formerKeys)
	maps.Copy(keys, s.ring.Keys)
	return keys
}

func (s *large) catalog() backup.Catalog {
	c := catalogOf(s.ring.Store, s.allKeys())
	c.OnDamage = func(name string) {
		s.reported = append(s.reported, name)
		s.ring.Local.RecordDamage(name)
	}
	return c
}

func (s *large) tick(want Outcome) {
	s.Helper()
	s.now = s.now.Add(time.Minute)
	wantOutcome(s.T, s.ring, s, want)
}

// saveChanges compacts like Kubernetes, up to the revision of an earlier tick.
func (s *large) saveChanges(ticks int) {
	s.Helper()
	for range ticks {
		s.db.Compact(s.db.Revision() - 1)
		s.write(3)
		s.tick(SavedChanges)
	}
}

// handOver lets another member write, which begins its own segment.
func (s *large) handOver() {
	index := must(readIndex(s.Context(), s.ring.Store, s.ring.Timeline.ID))
	index.Claim.Member = 0
	must(0, index.write(s.Context()))
	s.ring.Member = s.ring.Member%joiner.ID(3) + 1
}

// renewSnapshot lets half a week pass, in which the cluster is idle.
func (s *large) renewSnapshot() {
	s.Helper()
	s.now = s.now.Add(84 * time.Hour)
	s.tick(Snapshotted)
}

// restored is what a reader has got.
type restored struct {
	snapfile.Snapshot
	log  string
	hash mvcc.KeyValueHash
}

// restore reads a moment as a command does. The result must be a state that the cluster has had, with its time.
func (s *large) restore(at snapcatalog.Moment) (r restored, err error) {
	s.Helper()
	var text strings.Builder
	log := logrus.New()
	log.SetOutput(&text)
	log.SetLevel(logrus.WarnLevel)
	source, err := s.catalog().Source(s.Context(), "", snapcatalog.Query{At: at}, log)
	if err != nil {
		return r, err
	}

	source.Identities, source.TempDir = sampleIdentities(), s.TempDir()
	file, found, err := source.Open(s.Context())
	if err != nil {
		return r, err
	}
	defer file.Close()

	size := must(file.Stat()).Size()
	if found.IsRewound() {
		size = must(source.Rewind(file, found))
	}

	db := mvccdb.FromSnapshot(s.T, must(io.ReadAll(io.NewSectionReader(file, 0, size))))
	defer db.Close()
	if got := keysOf(db); got != s.keys[found.Revision] {
		s.Errorf("revision %d has the keys %s, want %s", found.Revision, got, s.keys[found.Revision])
	}

	replaced, wasReplaced := s.times[found.Revision+1]
	if state := found.State; wasReplaced && !state.IsEarlier && state.Time.After(replaced.Add(time.Second)) {
		s.Errorf("revision %d is said to be from %s, but it was replaced at %s", found.Revision, state.Time, replaced)
	}

	return restored{found, text.String(), db.Hash()}, nil
}

func (s *large) wantLatest() {
	s.Helper()
	if r, err := s.restore(snapcatalog.Moment{}); err != nil || r.Revision != s.db.Revision() {
		s.Errorf("got revision %d, %v, want %d\n%s", r.Revision, err, s.db.Revision(), r.log)
	}
}

func (s *large) listing() backup.Listing {
	return must(s.catalog().List(s.Context()))
}

func (s *large) read(name string) []byte {
	return must(backup.ReadLimited(s.Context(), s.ring.Store, name, 1<<30))
}

// files returns the content of the ring.
func (s *large) files() map[string][]byte {
	files := map[string][]byte{}
	for _, f := range must(s.ring.Store.ListRings(s.Context())) {
		files[f.Name] = s.read(f.Name)
	}
	delete(files, "frequent/.lock")
	return files
}

// setFiles writes only those that differ, so that the others keep their stamps.
func (s *large) setFiles(files map[string][]byte) {
	current := s.files()
	for name := range current {
		if _, stays := files[name]; !stays {
			must(0, s.ring.Store.Delete(s.Context(), name))
		}
	}
	for name, content := range files {
		if before, exists := current[name]; !exists || !bytes.Equal(before, content) {
			putObject(s.T, s.ring.Store, name, content)
		}
	}
}
