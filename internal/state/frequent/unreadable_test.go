package frequent

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkingBucket has a ring of two snapshots with two segments each. It finds rot by its own checksums.
type checkingBucket struct {
	*large
	server *fakes3.Server
	before backup.Listing
}

func newCheckingBucket(t *testing.T) checkingBucket {
	server := fakes3.Start(t)
	s := newLarge(t, backup.BucketOfToken(server.Store(t, "token")))
	s.ring.Local = newLocalState(t)
	for _, between := range []func(){s.handOver, s.renewSnapshot, s.handOver, func() {}} {
		s.saveChanges(1)
		between()
	}
	return checkingBucket{s, server, s.listing()}
}

// rot fails the reads of a file, until that is overwritten.
func (b checkingBucket) rot(name string, fault fakes3.Fault) {
	var isOverwritten atomic.Bool
	b.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		isOfFile := strings.HasSuffix(r.URL.Path, name)
		if isOfFile && r.Method == http.MethodPut {
			isOverwritten.Store(true)
		}

		if isOfFile && r.Method == http.MethodGet && !isOverwritten.Load() {
			fault(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	})
}

// These are MinIO's answers for a small file that has rotted, and for a large one.
var (
	refuseRead = fakes3.Status(http.StatusServiceUnavailable, "SlowDownRead")
	breakOff   = func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		whole := httptest.NewRecorder()
		server.ServeHTTP(whole, r)
		w.Header().Set("Content-Length", strconv.Itoa(whole.Body.Len()))
		_, _ = w.Write(whole.Body.Next(whole.Body.Len() / 2)) // the client may be gone
	}
)

func TestUnreadableFileThatOthersReplaceLosesNothing(t *testing.T) {
	t.Parallel()
	for name, rot := range map[string]func(checkingBucket){
		"the newest snapshot":            func(b checkingBucket) { b.rot(b.before.Snapshots[1].Name, breakOff) },
		"the manifest of an old segment": func(b checkingBucket) { b.rot(backup.ManifestName(b.before.Segments[0].Name), refuseRead) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newCheckingBucket(t)
			rot(b)
			b.wantLatest()
		})
	}
}

func TestOperatorDecidesToLoseTheWritesOfAnUnreadableFile(t *testing.T) {
	t.Parallel()
	for name, rot := range map[string]func(b checkingBucket, segment string){
		"segment":  func(b checkingBucket, segment string) { b.rot(segment, breakOff) },
		"manifest": func(b checkingBucket, segment string) { b.rot(backup.ManifestName(segment), refuseRead) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newCheckingBucket(t)
			last := b.before.Segments[len(b.before.Segments)-1]
			rot(b, last.Name)

			_, err := b.restore(snapcatalog.Moment{})
			failure, _ := errors.AsType[*exit.Error](err)
			if exit.Code(err) != joiner.ExitNotNow {
				t.Fatalf("restore() = %v, want exit status %d", err, joiner.ExitNotNow)
			}
			if want := fmt.Sprint("--at=", last.After); !strings.Contains(failure.Hint.String(), want) {
				t.Errorf("the hint is %q, want %s", failure.Hint, want)
			}
			if _, err := b.restore(snapcatalog.Moment{Revision: last.After}); err != nil {
				t.Errorf("restore(%d) = %v, want success", last.After, err)
			}

			b.write(1)
			if _, err := b.ring.Advance(t.Context(), b); err != nil {
				t.Errorf("Advance() = %v, want success", err)
			}
			b.wantLatest()
		})
	}
}

func TestWriterKeepsASnapshotThatIsUnreadableOnceAfterAnOutage(t *testing.T) {
	t.Parallel()
	b := newCheckingBucket(t)
	b.ring.Local.RecordPause(b.now, errDown)
	b.rot(backup.ManifestName(b.before.Snapshots[1].Name), refuseRead)

	if outcome, err := b.ring.Advance(t.Context(), b); !backup.IsUnreadable(err) {
		t.Errorf("Advance() = %v, %v, want it to wait for the next tick", outcome, err)
	}
}

func TestChangesThatTheStoreDoesNotDeliverAreNotConfirmed(t *testing.T) {
	t.Parallel()
	segment := records.Segment.Name + ".age"
	for _, suffix := range []string{segment, segment + records.SegmentManifest.Name} {
		t.Run(suffix, func(t *testing.T) {
			b := newCheckingBucket(t)
			b.renewSnapshot() // the next changes begin a segment
			confirmed := func() time.Time {
				return must(Inspect(t.Context(), b.ring.Store, b.ring.Keys, b.ring.Timeline.ID)).Newest.Confirmed
			}
			before := confirmed()
			b.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
				if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, suffix) {
					fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
				} else {
					server.ServeHTTP(w, r)
				}
			})

			b.write(1)
			b.now = b.now.Add(time.Minute)
			if _, err := b.ring.Advance(t.Context(), b); !backup.IsUnreadable(err) || !confirmed().Equal(before) {
				t.Fatalf("Advance() = %v, and confirmed %s, want an unreadable file and %s", err, confirmed(), before)
			}

			b.tick(Snapshotted)
			b.wantLatest()
		})
	}
}

func TestOnlyOneByteOfANewSegmentIsReadBack(t *testing.T) {
	t.Parallel()
	b := newCheckingBucket(t)
	b.renewSnapshot()
	var ranges []string
	b.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodGet && backup.TimelineOfSegment(path.Base(r.URL.Path)) != "" {
			ranges = append(ranges, r.Header.Get("Range"))
		}
		server.ServeHTTP(w, r)
	})

	for range 3 {
		b.saveChanges(1)
	}
	if want := []string{"bytes=0-0"}; !slices.Equal(ranges, want) {
		t.Errorf("three ticks have read the ranges %q of their segment, want %q", ranges, want)
	}
}

func TestChangesAreSavedInAStoreThatRejectsRanges(t *testing.T) {
	t.Parallel()
	b := newCheckingBucket(t)
	b.renewSnapshot()
	b.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Header.Get("Range") != "" {
			fakes3.Status(http.StatusBadRequest, "InvalidArgument")(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	})

	b.saveChanges(1)
	b.wantLatest()
}
