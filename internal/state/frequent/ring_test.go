package frequent

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/joiner"
)

// counter is a Database whose snapshot is its revision, as text. It compacts every four revisions.
type counter struct {
	DatabaseState
	err error // of Snapshot
}

func (c *counter) State(context.Context) (DatabaseState, error) { return c.DatabaseState, nil }

func (*counter) Changes(context.Context, int64, int64) (changes.Reading, error) {
	return changes.Reading{}, errors.ErrUnsupported
}

func (c *counter) Snapshot(context.Context) (Stream, error) {
	return Stream{WriterTo: strings.NewReader(strconv.FormatInt(c.Revision, 10)), Compacted: c.Revision/4*4 - 4, Close: func() {}}, c.err
}

func ringIn(s backup.Store) Ring {
	to := []age.Recipient{sampleIdentities()[0].(*age.X25519Identity).Recipient()}
	d := backup.Destination{Store: s, Keys: newKeys, Recipients: to, Cluster: joiner.Cluster{ID: 1}}
	d.Timeline = snapcatalog.Timeline{ID: "0123456789abcdef", Cluster: 1}
	return Ring{Destination: d, Budget: snapring.DefaultBudget, Member: 1}
}

func wantOutcome(t *testing.T, r Ring, db Database, want Outcome) {
	t.Helper()
	if got, err := r.Advance(t.Context(), db); err != nil || got != want {
		t.Fatalf("member %s: got the outcome %d, %v, want %d", r.Member, got, err, want)
	}
}

func writeAndSave(t *testing.T, r Ring, db *counter, times int) {
	t.Helper()
	for range times {
		db.Revision++
		wantOutcome(t, r, db, Snapshotted)
	}
}

// savedRevision reads the snapshot that a restore would take for a revision, and passes over damaged ones as a restore does.
func savedRevision(ctx context.Context, c backup.Catalog, revision int64) int64 {
	choice, err := c.Choose(ctx, "", snapcatalog.Query{At: snapcatalog.Moment{Revision: revision}})
	if err != nil {
		return 0
	}
	stored := must(backup.ReadLimited(ctx, choice.Store, choice.Name, 1<<20))
	if snapfile.Sum(stored) != choice.SHA256 {
		return savedRevision(ctx, c.Without(choice.Stored), revision)
	}
	plain := must(zstd.NewReader(must(age.Decrypt(bytes.NewReader(stored), sampleIdentities()...)), zstd.WithDecoderConcurrency(1)))
	return must(strconv.ParseInt(string(must(io.ReadAll(plain))), 10, 64))
}

func wantRevisions(t *testing.T, r Ring, until int64) {
	t.Helper()
	for revision := int64(1); revision <= until; revision++ {
		if got := savedRevision(t.Context(), catalogOf(r.Store, r.Keys), revision); got < revision || got/4*4-4 > revision {
			t.Fatalf("revision %d leads to the snapshot of revision %d", revision, got)
		}
	}
}

func TestRing(t *testing.T) {
	server := fakes3.Start(t)
	server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodDelete {
			t.Errorf("a host deletes %s", r.URL)
		}
		server.ServeHTTP(w, r)
	})

	for _, s := range []backup.Store{backup.Directory(t.TempDir() + "/new"), backup.BucketOfToken(server.Store(t, "token"))} {
		r, db, ctx := ringIn(s), &counter{}, t.Context()
		count := func() int { return len(must(catalogOf(s, r.Keys).List(ctx)).Snapshots) }
		writeAndSave(t, r, db, 20)
		wantRevisions(t, r, 20)
		if count() > 8 {
			t.Errorf("%T has %d snapshots after four compactions", s, count())
		}

		idleSince := time.Now()
		wantOutcome(t, r, db, Checkpointed)
		if m := must(Inspect(ctx, s, r.Keys, r.Timeline.ID)).Newest; m.Revision != 20 || m.Confirmed.Before(idleSince) {
			t.Errorf("%T, idle: %+v", s, m)
		}
		db.Fingerprint = "a new user"
		wantOutcome(t, r, db, Snapshotted)

		r.Budget = 1
		writeAndSave(t, r, db, 1)
		if count() != 3 {
			t.Errorf("%T has %d snapshots without a budget", s, count())
		}
		db.Revision--
		if _, err := r.Advance(ctx, db); !errors.Is(err, backup.ErrWentBack) {
			t.Errorf("%T, after a rollback: %v", s, err)
		}
	}
}

func TestCheckpointsBetweenSnapshots(t *testing.T) {
	r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
	writeAndSave(t, r, db, 1)
	r.Schedule, db.Revision = snapring.Schedule(time.Hour), 2
	wantOutcome(t, r, db, Checkpointed)
	m := must(Inspect(t.Context(), r.Store, nil, r.Timeline.ID)).Newest
	if !m.Confirmed.Equal(m.Checkpoints[0].Time) {
		t.Errorf("a write that is not saved is confirmed: %+v", m)
	}

	r.Schedule = 0
	writeAndSave(t, r, db, 1)
	if m = must(Inspect(t.Context(), r.Store, nil, r.Timeline.ID)).Newest; len(m.Checkpoints) != 3 {
		t.Errorf("the next snapshot has the checkpoints %v", m.Checkpoints)
	}
}

func TestChangedUsersMatterOnlyToAFullRestore(t *testing.T) {
	r, db := ringIn(backup.Directory(t.TempDir())), &counter{AuthRevision: 1}
	writeAndSave(t, r, db, 1)
	db.DatabaseState = DatabaseState{Revision: 2, AuthRevision: 2, Fingerprint: "a new user"}
	writeAndSave(t, r, db, 1)

	for _, onlyKeys := range []bool{false, true} {
		c := must(catalogOf(r.Store, r.Keys).Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: 2}, OnlyKeys: onlyKeys}))
		if (len(c.Warnings) == 0) != onlyKeys {
			t.Errorf("only keys: %t, got the warnings %q", onlyKeys, c.Warnings)
		}
	}
}

func TestTakeover(t *testing.T) {
	dir, db := backup.Directory(t.TempDir()), &counter{}
	one, two := ringIn(dir), ringIn(dir)
	two.Member = 2
	writeAndSave(t, one, db, 1)
	wantOutcome(t, two, db, StoodBy)
	must(0, os.Chtimes(dir.Location(indexName(one.Timeline.ID)), time.Time{}, time.Now().Add(-2*time.Minute)))
	writeAndSave(t, two, db, 1)

	broken := &counter{DatabaseState{Revision: 3}, io.ErrUnexpectedEOF}
	for range 2 {
		wantOutcome(t, one, db, StoodBy)
		if _, err := two.Advance(t.Context(), broken); err == nil {
			t.Fatal("a failure is not reported")
		}
	}

	writeAndSave(t, one, db, 1)
	wantRevisions(t, one, 3)
}

// TestKillAtEachRequest lets no request of a tick through after the nth.
func TestKillAtEachRequest(t *testing.T) {
	server := fakes3.Start(t)
	r, db := ringIn(backup.BucketOfToken(server.Store(t, "token"))), &counter{}
	writeAndSave(t, r, db, 5)
	for n, finished := int32(0), false; !finished; n++ {
		var requests atomic.Int32
		server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			if count := requests.Add(1); count > n {
				fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
				return
			}
			server.ServeHTTP(w, r)
		})
		db.Revision++
		_, err := r.Advance(t.Context(), db)
		finished = err == nil
		server.SetFault(nil)
		wantRevisions(t, r, db.Revision-1)
		writeAndSave(t, r, db, 1)
	}

	wantRevisions(t, r, db.Revision)
}

func TestDamagedObjectCostsOneSnapshot(t *testing.T) {
	server, ctx := fakes3.Start(t), t.Context()
	for _, what := range []string{"index", "manifest", "signature", "snapshot"} {
		r, db := ringIn(backup.BucketOfToken(server.Store(t, what))), &counter{}
		writeAndSave(t, r, db, 10)
		newest := must(Inspect(ctx, r.Store, r.Keys, r.Timeline.ID)).Newest
		switch what {
		case "index":
			putObject(t, r.Store, indexName(r.Timeline.ID), []byte(`{"format":1,"slots":[{"name":"../token.json"}]}`))
		case "manifest":
			putObject(t, r.Store, newest.Name+backup.ManifestSuffix, []byte("{"))
		case "signature":
			putObject(t, r.Store, newest.Name+backup.ManifestSuffix, bytes.Replace(newest.Sign(r.Keys), []byte(`\":10,`), []byte(`\":99,`), 1))
		case "snapshot":
			putObject(t, r.Store, newest.Name, []byte("cut off"))
		}
		if got := savedRevision(ctx, catalogOf(r.Store, r.Keys), 0); got < 9 {
			t.Errorf("%s: the latest snapshot has revision %d", what, got)
		}
		must(r.Advance(ctx, db)) // replaces it, although the data is unchanged
		wantRevisions(t, r, 10)
		writeAndSave(t, r, db, 5)
		wantRevisions(t, r, 15)
	}
}

// The sample is never rewritten.
func TestRingOfFormat1(t *testing.T) {
	sample, ctx := backup.Directory("../backup/testdata/ring-1"), t.Context()
	r := ringIn(backup.BucketOfToken(fakes3.Start(t).Store(t, "token")))
	for _, f := range must(sample.List(ctx)) {
		putObject(t, r.Store, f.Name, must(os.ReadFile(sample.Location(f.Name))))
	}

	m := must(Inspect(ctx, r.Store, r.Keys, r.Timeline.ID)).Newest
	source := must(catalogOf(r.Store, r.Keys).Choose(ctx, "", snapcatalog.Query{At: snapcatalog.Moment{Time: m.Time.Add(time.Minute)}})).Source()
	source.Identities, source.TempDir = sampleIdentities(), t.TempDir()
	if got := must(source.Check(ctx)); got.Revision != 2 || *got.Cluster != 1 || len(m.Checkpoints) != 2 {
		t.Errorf("got %+v, with the checkpoints %v", got, m.Checkpoints)
	}

	writeAndSave(t, r, &counter{Revision: 2}, 1)
	if w := must(Inspect(ctx, r.Store, r.Keys, r.Timeline.ID)).Window; w.From.IsZero() || w.Shrunk {
		t.Errorf("the ring continues with %+v", w)
	}
}

func TestMomentThatIsNotCovered(t *testing.T) {
	r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
	writeAndSave(t, r, db, 2)
	r.Timeline.ID, db.Revision = backup.NewTimelineID(), 19
	writeAndSave(t, r, db, 1)
	_, err := catalogOf(r.Store, nil).Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: 2}, Own: r.Timeline, OwnIsRunning: true})
	wantExit(t, err, 78, "the nearest later moment is --at=16")
	wantExit(t, err, 78, "--timeline=0123456789abcdef")
}

func TestCompactionAsTheSnapshotBegins(t *testing.T) {
	r := ringIn(newDisk())
	if _, err := r.Advance(t.Context(), data{Revision: 5, Compacted: 6}); err == nil {
		t.Error("a snapshot that lacks its own revision is saved")
	}
}

func TestFailedSaveDeletesNothing(t *testing.T) {
	r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
	writeAndSave(t, r, db, 20)
	r.Budget = 1
	for range 5 {
		if _, err := r.Advance(t.Context(), &counter{DatabaseState{Revision: 21}, io.ErrUnexpectedEOF}); err == nil {
			t.Fatal("a failure is not reported")
		}
	}
	wantRevisions(t, r, 20)
}

func TestDiskThatStaysFull(t *testing.T) {
	d, db := newDisk(), &counter{}
	r := ringIn(d)
	writeAndSave(t, r, db, 30)
	d.fill(600)
	r.clock = func() time.Time { return time.Now().Add(time.Hour) }
	var warnings []string
	r.Warn = func(text string) { warnings = append(warnings, text) }
	writeAndSave(t, r, db, 1)
	if w := must(Inspect(t.Context(), d, nil, r.Timeline.ID)).Window; !w.Shrunk || len(warnings) != 1 {
		t.Errorf("the loss is reported as %+v, with the warnings %q", w, warnings)
	}
}

func TestSnapshotsThatOthersDeleteAreMissed(t *testing.T) {
	for _, s := range []backup.Store{backup.Directory(t.TempDir()), backup.BucketOfToken(fakes3.Start(t).Store(t, "token"))} {
		r, ctx := ringIn(s), t.Context()
		writeAndSave(t, r, &counter{}, 20)
		for _, slot := range must(readIndex(ctx, s, r.Timeline.ID)).Slots[:2] {
			must(0, s.Delete(ctx, slot.Name))
		}
		if w := must(Inspect(ctx, s, r.Keys, r.Timeline.ID)).Window; !w.Shrunk {
			t.Errorf("%T: got %+v", s, w)
		}
	}
}
