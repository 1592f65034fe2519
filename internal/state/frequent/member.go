package frequent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// OwnDatabase is the Database of this host's member. It reads the state of auth and of compaction from the file, because
// etcd's API reports them only in some versions, or at the cost of a raft entry.
type OwnDatabase struct {
	Etcd       *etcdapi.OwnMember
	DataDir    string
	Recipients []age.Recipient
}

// State implements Database.
func (d OwnDatabase) State(ctx context.Context) (_ DatabaseState, err error) {
	auth, err := backup.BetweenCommits(d.DataDir, datadir.ReadAuth)
	if err != nil {
		return DatabaseState{}, err
	}

	state := DatabaseState{Size: d.Etcd.Status.DbSize, AuthRevision: auth.Revision, HasAuth: auth.On}
	state.Fingerprint = snapfile.Sum(fmt.Append(nil, auth.On, auth.Revision, d.Recipients))[:16]
	if state.Versions, err = backup.BetweenCommits(d.DataDir, readVersions); err != nil {
		return DatabaseState{}, err
	}

	state.Revision, err = d.Etcd.Revision(ctx)
	return state, err
}

func readVersions(dataDir string) (versions string, err error) {
	_, err = datadir.WithDatabase(dataDir, func(db *os.File, size int64) (err error) {
		versions, err = keyspace.Versions(db, size)
		return err
	})
	return versions, err
}

// commitTimeout is far above the 100 ms in which etcd writes its changes to the file.
const commitTimeout = 10 * time.Second

// Changes implements Database. Reading the file costs etcd nothing, whereas a watch that catches up delays its writes.
func (d OwnDatabase) Changes(ctx context.Context, after, until int64) (changes.Reading, error) {
	for start := time.Now(); ; sleep.For(ctx, 20*time.Millisecond) {
		found, err := backup.LiveView(ctx, d.DataDir).Read(after, until)
		switch {
		case err != nil || !found.IsBehind:
			return found, err
		case time.Since(start) > commitTimeout:
			return found, fmt.Errorf("etcd has not written revision %d to its database in %q", until, d.DataDir)
		}
	}
}

// Snapshot implements Database.
func (d OwnDatabase) Snapshot(ctx context.Context) (_ Stream, err error) {
	ctx, cancel := untilDefragmentation(ctx, d.DataDir)
	stream, err := d.Etcd.Snapshot(ctx)
	var compacted int64
	if err == nil {
		compacted, err = backup.BetweenCommits(d.DataDir, backup.ReadOldest)
	}
	if err != nil {
		cancel()
		return Stream{}, err
	}
	return Stream{WriterTo: verifiedStream{stream, stream.Size, cancel}, Size: stream.Size, Compacted: compacted, Close: cancel}, nil
}

var errDefragmenting = errors.New("etcd has begun a defragmentation")

// untilDefragmentation returns a context that ends when anyone starts to defragment the member. A defragmentation blocks the
// member's clients, and cannot finish while a snapshot is open.
func untilDefragmentation(ctx context.Context, dataDir string) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	// A defragmentation that was interrupted may have left its file behind.
	leftovers := defragmentationFiles(dataDir)
	isNew := func(name string) bool { return !slices.Contains(leftovers, name) }
	go func() {
		for ticks := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-ticks {
			if slices.ContainsFunc(defragmentationFiles(dataDir), isNew) {
				cancel(errDefragmenting)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

func defragmentationFiles(dataDir string) (names []string) {
	files, _ := os.ReadDir(filepath.Join(dataDir, "member", "snap")) // the database in it has just been read
	for _, f := range files {
		if strings.HasPrefix(f.Name(), "db.tmp") {
			names = append(names, f.Name())
		}
	}
	return names
}

// writeTimeout is shorter than for a daily snapshot, because the next attempt follows soon.
const writeTimeout = 30 * time.Second

// verifiedStream fails unless a snapshot ends with the SHA-256 of its pages. It calls giveUp if the destination hangs.
type verifiedStream struct {
	plain  io.WriterTo
	size   int64
	giveUp func()
}

func (s verifiedStream) WriteTo(w io.Writer) (int64, error) {
	check := &trailerCheck{hash: sha256.New(), remaining: s.size - sha256.Size}
	n, err := s.plain.WriteTo(io.MultiWriter(check, backup.TimeoutWriter{Writer: w, Limit: writeTimeout, GiveUp: s.giveUp}))
	if err == nil && !bytes.Equal(check.hash.Sum(nil), check.trailer) {
		err = errors.New("the data that etcd sent does not match its SHA-256")
	}
	return n, err
}

// trailerCheck hashes the pages of a snapshot, and collects what follows them.
type trailerCheck struct {
	hash      hash.Hash
	remaining int64 // bytes of pages
	trailer   []byte
}

func (c *trailerCheck) Write(b []byte) (int, error) {
	pages := min(int64(len(b)), c.remaining)
	c.hash.Write(b[:pages])
	c.remaining -= pages
	c.trailer = append(c.trailer, b[pages:]...)
	return len(b), nil
}
