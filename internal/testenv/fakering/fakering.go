// Package fakering saves the keys of a fakekv.Server as those of a large database are saved: as one frequent snapshot,
// and the changes after it.
package fakering

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/joiner"
)

// Timeline is that of every Ring.
const Timeline = "0123456789abcdef"

// Ring is a cluster with its ring: the frequent snapshots and changes of one timeline, of which the newest overwrite
// the oldest.
type Ring struct {
	frequent.Ring
	Etcd *fakekv.Server
	t    *testing.T
}

// New returns an empty ring. The destination needs only its store, its keys and its recipients.
func New(t *testing.T, to backup.Destination) *Ring {
	to.Cluster = joiner.Cluster{ID: fakekv.ClusterID}
	to.Timeline = snapcatalog.Timeline{ID: Timeline, Cluster: fakekv.ClusterID}
	ring := frequent.Ring{Destination: to, Budget: snapring.DefaultBudget, Member: 1}
	return &Ring{ring, fakekv.Start(t), t}
}

// Tick commits one revision for each write, in the form of fakekv.Server.Write, and saves them.
func (r *Ring) Tick(writes ...string) {
	r.t.Helper()
	for _, write := range writes {
		r.Etcd.Write(write)
	}

	dir := r.t.TempDir()
	r.Etcd.Flush(dir)
	db, err := os.ReadFile(filepath.Join(dir, "member", "snap", "db"))
	if err != nil {
		r.t.Fatal(err)
	}

	if outcome, err := r.Advance(r.t.Context(), database(db)); err != nil || outcome == frequent.StoodBy {
		r.t.Fatalf("the tick has the outcome %d: %v", outcome, err)
	}
}

// database implements frequent.Database.
type database []byte

func (d database) State(context.Context) (frequent.DatabaseState, error) {
	const claimedSize = 500 << 20
	last, err := keyspace.Last(bytes.NewReader(d), int64(len(d)))
	return frequent.DatabaseState{Revision: last, Size: claimedSize}, err
}

func (d database) Snapshot(context.Context) (frequent.Stream, error) {
	hash := sha256.Sum256(d)
	plain := bytes.NewReader(append(bytes.Clone(d), hash[:]...))
	return frequent.Stream{WriterTo: plain, Size: plain.Size(), Close: func() {}}, nil
}

func (d database) Changes(_ context.Context, after, until int64) (changes.Reading, error) {
	return changes.ViewOf(io.NewSectionReader(bytes.NewReader(d), 0, int64(len(d)))).Read(after, until)
}
