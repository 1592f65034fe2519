package remoterestore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"filippo.io/age"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/joiner"
)

// sampleAt is a frequent.Database at a revision. Its snapshot has the revisions 1 and 2.
type sampleAt int64

func (sampleAt) Changes(context.Context, int64, int64) (changes.Reading, error) {
	return changes.Reading{}, errors.ErrUnsupported
}

func (s sampleAt) State(context.Context) (frequent.DatabaseState, error) {
	return frequent.DatabaseState{Revision: int64(s)}, nil
}

func (sampleAt) Snapshot(ctx context.Context) (_ frequent.Stream, err error) {
	const dir = "../../state/backup/testdata/"
	source := snapfile.Source{Path: dir + "etcd-20261226T110047Z-cdf818194e3a8c32-r2.db.age", TempDir: os.TempDir()}
	if source.Identities, err = snapfile.ReadIdentities([]string{dir + "identity.txt"}); err != nil {
		return frequent.Stream{}, err
	}
	var plain bytes.Buffer
	err = source.Read(ctx, func(db *io.SectionReader, _ snapfile.Snapshot) error {
		_, err := plain.ReadFrom(db)
		return err
	})
	return frequent.Stream{WriterTo: &plain, Close: func() {}}, err
}

const firstSlot, secondSlot = "frequent/0123456789abcdef-0001.db.zst.age", "frequent/0123456789abcdef-0002.db.zst.age"

// newGroupWithRing lets the command read a ring with a snapshot of each revision.
func newGroupWithRing(t *testing.T, revisions ...sampleAt) (*lostGroup, backup.Store) {
	g := newLostGroup(t)
	r := frequent.Ring{Budget: snapring.DefaultBudget, Member: 1,
		Store:      backup.BucketOfToken(g.s3.Store(t, "other")),
		Keys:       g.command.Keys,
		Recipients: []age.Recipient{g.key.Recipient()},
		Cluster:    joiner.Cluster{ID: 1},
		Timeline:   snapcatalog.Timeline{ID: "0123456789abcdef", Cluster: 1}}
	for _, db := range revisions {
		must[frequent.Outcome](t)(r.Advance(t.Context(), db))
	}
	g.command.TempDir = t.TempDir()
	g.check(g.command.SetArgument(g.s3.Location("other").String()))
	return g, r.Store
}

func TestRequestForAMoment(t *testing.T) {
	g, store := newGroupWithRing(t, 2)
	plain, later := g.command, g.command
	g.command.Query.At.Revision, later.Query.At.Revision = 1, 2
	g.request()
	r := g.record().Request
	if g.command.wantsOther(r) || !plain.wantsOther(r) || !later.wantsOther(r) {
		t.Error("the request does not record --at")
	}

	_, err := later.conclude(t.Context(), rules.CommandPlan{Step: rules.CommandDone}, r)
	g.wantError(err, "another moment")

	source := sourceOf(store, r.Snapshot)
	source.TempDir, source.Identities = t.TempDir(), []age.Identity{must[age.Identity](t)(unwrapFileKey(r.Snapshot.Key, g.waiting.identity))}
	f, found, err := source.Open(t.Context())
	g.check(err)
	defer f.Close()
	if found.Revision != 1 || !found.IsRewound() || found.Cluster == nil {
		t.Errorf("the host reads %+v", found)
	}
}

func TestOnlyDamageSkipsAFrequentSnapshot(t *testing.T) {
	g, store := newGroupWithRing(t, 1, 2)
	g.check(g.stepHost(rules.HostOffer))
	g.command.Identities = []age.Identity{must[*age.X25519Identity](t)(agekeys.NewClassic())}
	g.wantError(g.stepCommand(), "cannot decrypt the snapshot "+secondSlot)
	g.command.Identities = []age.Identity{g.key}

	content := must[bucket.Object](t)(store.(backup.Bucket).Objects.Get(t.Context(), secondSlot, 1<<20)).Data
	var isDenied atomic.Bool
	isDenied.Store(true)
	g.s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if isDenied.Load() && strings.HasSuffix(r.URL.Path, secondSlot) {
			fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	})

	g.wantError(g.stepCommand(), secondSlot)
	isDenied.Store(false)

	content[len(content)-1] ^= 1
	g.check(store.Put(t.Context(), secondSlot, content))
	g.request()
	if got := g.record().Snapshot.Name; got != firstSlot || !strings.Contains(g.terminal.String(), "choosing another snapshot") {
		t.Errorf("requested %s, and printed %s", got, &g.terminal)
	}
}
