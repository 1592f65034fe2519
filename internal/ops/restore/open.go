package restore

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options are what the operator has asked for, besides the snapshot.
type Options struct {
	Etcdutl  string // empty to search for it
	HostRoot string
	// Identities are the key files that decrypt the snapshot, and FormerSecretFile may verify it. Commands that are
	// printed for the operator include them.
	Identities       []string
	FormerSecretFile string
	// OtherFlags are further flags of the command that change its result. Printed commands include them too.
	OtherFlags []string
	// Bump is the number of revisions to skip. If it is nil, the restore skips past every revision
	// that clients can have seen.
	Bump *int64
	// AsIs leaves the keys of Patroni as they are in the snapshot.
	AsIs bool
	// Replaces is the cluster that ran last, if that is known. Its members stay down even if the snapshot is older than it.
	Replaces joiner.ID
	// MayRepeat accepts the data that the same command has restored a short while ago as the result.
	MayRepeat bool
	Newer     Newer
}

// Opened is a snapshot that has been verified and rewound, with an etcdutl that can restore it.
type Opened struct {
	// newestHeader tells which of several identities are still in use. It is nil if that is unknown.
	newestHeader []byte

	Options
	Program  etcdutl.Program
	File     *os.File          // the caller of Open closes it
	Snapshot snapfile.Snapshot // what the verification found in it
	// UnitDataDir is the unit's data directory if that is another one. The caller of Prepare sets it: see CompareDataDir.
	UnitDataDir string
	// UnitStaysBlocked is as in joiner.Restoring. The caller of Prepare sets it too.
	UnitStaysBlocked bool

	whole beforeRewind
	// Prepare sets these.
	stored storedKeys
	record clusterconf.Record // the settings of the restored cluster, without its ID
}

// Open checks etcdutl, and fetches, verifies and rewinds the snapshot.
func (o Options) Open(ctx context.Context, source snapfile.Source) (r Opened, err error) {
	if _, err = o.findEtcdutl(ctx, joiner.Version{}); err != nil { // fail early, before gigabytes are read
		return r, err
	}

	file, found, err := source.Open(ctx)
	if err != nil {
		return r, err
	}

	whole := Opened{Options: o, File: file, Snapshot: found}
	whole.Program, err = o.findEtcdutl(ctx, found.Etcd)
	whole.Program.Meter = source.Meter
	if err == nil {
		r, err = exit.RunInterruptibly(ctx, func() (Opened, error) { return whole.rewind(source) })
	}

	if err != nil {
		file.Close()
	}

	return r, err
}

// findEtcdutl returns an etcdutl that can restore data of the given etcd version. The version is zero
// if the snapshot has not been read yet. Without --etcdutl, it prefers the one in PATH and then that of a package to
// the built-in one, because they come with the host's etcd.
func (o Options) findEtcdutl(ctx context.Context, data joiner.Version) (etcdutl.Program, error) {
	find := func(path string) (etcdutl.Program, error) {
		u, err := etcdutl.Find(ctx, path, o.Bump == nil || *o.Bump > 0)
		if err != nil {
			return u, err
		}
		return u, u.CheckVersion(data)
	}

	if o.Etcdutl != "" {
		return find(o.Etcdutl)
	}

	paths := []string{"etcdutl"}
	if packaged := etcdbin.Etcdutl(etcdbin.Of(o.HostRoot, "").Installed(), data); packaged != "" {
		paths = append(paths, packaged)
	}

	for _, path := range paths {
		if u, err := find(path); err == nil {
			return u, nil
		}
	}

	u := etcdutl.BuiltIn()
	return u, u.CheckVersion(data)
}

// beforeRewind is what a restore needs from the revisions that it drops. It is zero if it drops none.
type beforeRewind struct {
	timeline   snapcatalog.Timeline // its key may have been written after the moment
	patroni    elections.Plan       // a node that joined after the moment may have the newest rows
	patroniErr error
	settings   []byte // the record of the cluster's settings, which are not data to go back on
}

// rewind removes the revisions after the chosen one from the file.
func (op Opened) rewind(source snapfile.Source) (_ Opened, err error) {
	// Neither a rewound nor a rebuilt database has the hash at its end that etcdutl would check.
	op.Program.NoHash = op.Snapshot.IsRewound() || op.Snapshot.IsRebuilt()
	if !op.Snapshot.IsRewound() {
		return op, nil
	}

	info, err := op.File.Stat()
	if err != nil {
		return op, exit.Unexpected(err)
	}
	defer source.Meter.Start(progress.Task{What: "rewinding the snapshot", Size: info.Size()})()

	var scans sync.WaitGroup
	scans.Go(func() { op.whole.timeline = backup.TimelineIn(op.File, info.Size(), clusterOf(op.Snapshot)) })
	scans.Go(func() { op.whole.settings = readStoredKeys(op.File, info.Size()).settings })
	op.whole.patroniErr = op.whole.patroni.ReadOther(op.File, info.Size())
	scans.Wait()
	op.Snapshot.Size, err = source.Rewind(op.File, op.Snapshot)
	return op, err
}

// clusterOf returns the cluster of a snapshot, or zero if the file was renamed.
func clusterOf(snap snapfile.Snapshot) joiner.ID {
	return *cmp.Or(snap.Cluster, new(joiner.ID))
}

func describeRewind(s snapfile.Snapshot) string {
	return fmt.Sprintf("a restore rewinds the keys from revision %d to %d, "+
		"and a key whose lease has ended in between expires after %d seconds", s.LastRevision, s.Revision, keyspace.RevivedLeaseTTL)
}
