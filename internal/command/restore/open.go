package restore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options are the flags that determine which etcdutl a restore needs.
type Options struct {
	Etcdutl  string // empty to search for it
	Bump     *int64 // see Restore.Bump
	HostRoot string
}

// OpenSnapshot checks etcdutl and the snapshot.
func (o Options) OpenSnapshot(ctx context.Context, source snapfile.Source) (r Restore, err error) {
	if _, err = o.findEtcdutl(ctx, joiner.Version{}); err != nil { // fail early, before gigabytes are read
		return r, err
	}
	whole := &beforeRewind{}
	source.BeforeRewind = whole.read
	if r.File, r.Snapshot, err = source.Open(ctx); err != nil {
		return r, err
	}
	if r.Etcdutl, err = o.findEtcdutl(ctx, r.Snapshot.Etcd); err != nil {
		r.File.Close()
	}
	r.whole, r.Etcdutl.Meter, r.Etcdutl.NoHash = *whole, source.Meter, r.Snapshot.IsRewound()
	return r, err
}

// findEtcdutl returns an etcdutl that can restore data of the given etcd version. The version is zero
// if the snapshot has not been read yet. Without --etcdutl, it falls back to the etcdutl of an
// installed package if the etcdutl in PATH is missing or too old.
func (o Options) findEtcdutl(ctx context.Context, data joiner.Version) (etcdutl.Program, error) {
	find := func(path string) (etcdutl.Program, error) {
		u, err := etcdutl.Find(ctx, path, o.Bump == nil || *o.Bump > 0)
		if err != nil {
			return u, err
		}
		return u, u.CheckVersion(data)
	}
	u, err := find(o.Etcdutl)
	if err == nil || o.Etcdutl != "" {
		return u, err
	}
	installed := etcdbin.Of(o.HostRoot, "").Installed()
	if packaged := cmp.Or(etcdbin.Etcdutl(installed, data), etcdbin.Etcdutl(installed, joiner.Version{})); packaged != "" {
		return find(packaged) // if all are too old, the error says so
	}
	return u, err
}

// beforeRewind is what a restore needs from the revisions that it drops. It is zero if it drops none.
type beforeRewind struct {
	timeline   catalog.Timeline // its key may have been written after the moment
	patroni    elections.Plan   // a node that joined after the moment may have the newest rows
	patroniErr error
}

func (b *beforeRewind) read(db *io.SectionReader, found snapfile.Snapshot) {
	var cluster joiner.ID
	if found.Cluster != nil {
		cluster = *found.Cluster
	}
	var scans sync.WaitGroup
	scans.Go(func() { b.timeline = backup.TimelineIn(db, db.Size(), cluster) })
	b.patroniErr = b.patroni.ReadOther(db, db.Size())
	scans.Wait()
}

func describeRewind(s snapfile.Snapshot) string {
	return fmt.Sprintf("a restore rewinds the keys from revision %d to %d. Users and permissions stay as in the snapshot, "+
		"and a key whose lease has ended in between expires after %d seconds", s.LastRevision, s.Revision, keyspace.RevivedLeaseTTL)
}
