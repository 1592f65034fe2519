package remoterestore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakering"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

const secondSegment = "frequent/" + fakering.Timeline + "-0002.changes.age"

// newGroupWithChanges lets the command read a ring in which /key has each revision as its value: up to 3 in a snapshot,
// 4 and 5 in one segment, and 6 in a second one.
func newGroupWithChanges(t *testing.T) (*lostGroup, backup.Bucket) {
	g := newLostGroup(t)
	store := backup.BucketOfToken(g.s3.Store(t, "other"))
	ring := fakering.New(t, backup.Destination{Store: store, Keys: g.command.Keys, Recipients: []age.Recipient{g.key.Recipient()}})
	fillsSegment := make([]byte, 1_000_000)
	rand.Read(fillsSegment)
	ring.Tick("/key=2", "/key=3")
	ring.Tick("/key=4", "/key=5"+string(fillsSegment))
	ring.Tick("/key=6")

	g.command.TempDir = t.TempDir()
	g.check(g.command.SetArgument(g.s3.Location("other").String()))
	return g, store
}

// wantHostToRead checks the data that the host finds with the request and its key alone.
func (g *lostGroup) wantHostToRead(revision int64) {
	g.Helper()
	snap := g.record().Snapshot
	source := sourceOf(must[backup.Bucket](g.T)(g.waiting.locate(g.Context(), snap)), snap)
	source.TempDir = g.TempDir()
	source.Identities = []age.Identity{must[age.Identity](g.T)(unwrapFileKey(snap.Key, g.waiting.identity))}
	g.check(source.Read(g.Context(), func(db *io.SectionReader, found snapfile.Snapshot) error {
		if found.Revision != revision || found.State.Time.IsZero() || *found.Cluster != fakekv.ClusterID {
			return fmt.Errorf("want revision %d, got %+v", revision, found)
		}

		var value string
		err := keyspace.EachRow(db, db.Size(), 0, revision, func(c keyspace.Change) error {
			kv, err := c.Decode()
			value = string(kv.GetValue())
			return err
		})
		if !strings.HasPrefix(value, fmt.Sprint(revision)) {
			return fmt.Errorf("revision %d has the value %.10q", revision, value)
		}
		return err
	}))
}

func (g *lostGroup) wantUploads(want int) {
	g.Helper()
	uploads, err := g.mailbox.Snapshots().Objects.Sub(rules.RebuiltDir).List(g.Context(), 10)
	if err != nil || len(uploads) != want {
		g.Errorf("want %d uploads, got %v, %v", want, uploads, err)
	}
}

func (g *lostGroup) wantPrinted(text string) {
	g.Helper()
	if !strings.Contains(g.terminal.String(), text) {
		g.Errorf("want %q in %s", text, &g.terminal)
	}
}

func TestHostGetsEachMomentOfTheChanges(t *testing.T) {
	for _, c := range []struct {
		at, revision int64
		uploads      int
	}{{0, 6, 1}, {5, 5, 1}, {4, 4, 1}, {3, 3, 0}, {2, 2, 0}} {
		t.Run(fmt.Sprint("at ", c.at), func(t *testing.T) {
			g, _ := newGroupWithChanges(t)
			g.command.Query.At.Revision = c.at
			g.request()
			g.wantHostToRead(c.revision)
			g.wantUploads(c.uploads)
			g.wantPrinted(fmt.Sprintf("Every write after revision %d,", c.revision))
			if showsUpload := strings.Contains(g.terminal.String(), "\nUpload "); showsUpload != (c.uploads > 0) {
				t.Errorf("the preview is %s", &g.terminal)
			}
		})
	}
}

func TestRepeatedCommandRecognizesARebuiltSnapshot(t *testing.T) {
	g, _ := newGroupWithChanges(t)
	g.request()
	r := g.record().Request
	for _, c := range []struct {
		argument   string
		at         int64
		wantsOther bool
	}{
		{"", 0, false}, {firstSlot, 0, false}, {g.s3.Location("other").String(), 0, false}, {"", 6, false},
		{secondSlot, 0, true}, {g.s3.Location("third").String(), 0, true}, {"", 5, true},
	} {
		again := Remote{Host: g.command.Host, Mailbox: g.mailbox}
		again.Query.At.Revision = c.at
		g.check(again.SetArgument(c.argument))
		if again.wantsOther(r) != c.wantsOther {
			t.Errorf("wrong answer for %+v", c)
		}
	}
}

func TestUploadIsDeletedOnceTheRestoreEnds(t *testing.T) {
	for how, end := range map[string]func(*lostGroup){
		"done": func(g *lostGroup) {
			must[string](g.T)(g.command.conclude(g.Context(), rules.CommandPlan{Step: rules.CommandDone}, g.record().Request))
		},
		"withdrawn": func(g *lostGroup) { must[string](g.T)(g.command.Withdraw(g.Context())) },
		"failed": func(g *lostGroup) {
			plan := rules.CommandPlan{Step: rules.CommandFailed}
			g.wantError(g.command.execute(g.Context(), plan, rules.CommandView{}, g.record()), "to try again")
		},
	} {
		t.Run(how, func(t *testing.T) {
			g, _ := newGroupWithChanges(t)
			g.command.SnapshotBucket = g.s3.Location("other").String()
			g.check(g.command.SetArgument(firstSlot))
			g.request()
			g.wantHostToRead(6)
			end(g)
			g.wantUploads(0)
		})
	}
}

func TestUploadChangesNoListing(t *testing.T) {
	g, _ := newGroupWithChanges(t)
	g.request()
	l := must[backup.Listing](t)(backup.CatalogOf(g.mailbox.Snapshots(), g.command.Keys).List(t.Context()))
	if len(l.Snapshots) != 1 || len(l.Unusable) != 0 {
		t.Errorf("got %+v", l)
	}
}

func TestNoUploadWithoutConsent(t *testing.T) {
	g, _ := newGroupWithChanges(t)
	g.check(g.stepHost(rules.HostOffer))
	g.command.Consent = func(context.Context, output.Result, string) error { return errors.New("the operator says no") }
	g.wantError(g.stepCommand(), "says no")
	g.wantUploads(0)
}

func (g *lostGroup) damage(store backup.Bucket, name string) {
	content := must[bucket.Object](g.T)(store.Objects.Get(g.Context(), name, 1<<20)).Data
	content[len(content)-1] ^= 1
	g.check(store.Put(g.Context(), name, content))
}

func TestDamagedSegmentEndsTheChangesBeforeThePreview(t *testing.T) {
	g, store := newGroupWithChanges(t)
	g.damage(store, secondSegment)
	g.request()
	g.wantHostToRead(5)
	g.wantPrinted("Every write after revision 5,")
	g.wantPrinted("the writes of the revisions 6 to 6 cannot be restored")
}

func TestDamagedSegmentOfANamedSnapshotIsRefused(t *testing.T) {
	g, store := newGroupWithChanges(t)
	g.damage(store, secondSegment)
	g.check(g.command.SetArgument(store.Location(firstSlot)))
	g.check(g.stepHost(rules.HostOffer))
	g.wantError(g.stepCommand(), "--at=5")
}

func TestNoRequestIfThisMachineCannotRebuild(t *testing.T) {
	deny := func(method, name string) func(*lostGroup) {
		return func(g *lostGroup) {
			g.s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
				if strings.Contains(method, r.Method) && strings.HasSuffix(r.URL.Path, name) {
					fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
				} else {
					server.ServeHTTP(w, r)
				}
			})
		}
	}

	for want, hinder := range map[string]func(*lostGroup){
		"set TMPDIR":                      func(g *lostGroup) { g.command.TempDir = filepath.Join(g.TempDir(), "none") },
		"lose any write after revision 5": deny("GET", secondSegment),
		"with credentials that may write": deny("PUT POST", ".db.zst.age"),
	} {
		g, _ := newGroupWithChanges(t)
		g.check(g.stepHost(rules.HostOffer))
		hinder(g)
		g.wantError(g.stepCommand(), want)
		wantState(t, g.command, "")
	}
}
