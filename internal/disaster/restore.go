package disaster

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/backup"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/jump"
	"github.com/sttts/elastic-etcd/joiner"
)

// Restore founds a cluster on this host from a checked snapshot.
type Restore struct {
	Etcdutl  backup.Etcdutl
	File     *os.File
	Snapshot backup.Snapshot
	// Bump is how many revisions to skip. nil means past all that clients can have seen.
	Bump *int64
}

// Run decides whether the restore is safe, and carries it out. It returns the last plan.
func (r Restore) Run(ctx context.Context, w *host.Host) (plan joiner.Plan, err error) {
	p, found := &w.Settings.Policy, r.Snapshot
	p.Restore, p.Former = restoring(found), found.Listed
	if err := datadir.Room(p.DataDir, p.WALDir, found.Size); err != nil {
		return plan, notRestored(err)
	}
	former := formerClusters(w, found) // before the data is archived
	warnOfLostV2(w, found)
	if plan, err = w.Run(ctx, joiner.RunRestore); err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}
	w.Reporter.Log.Info(plan.Text)
	bump := r.bump()
	done, err := r.Etcdutl.Restore(ctx, r.File, *plan.Config, former, found.MemberIDs(), bump)
	if err != nil {
		return plan, notRestored(err)
	}
	warnOfRestored(w, done, bump, found.Revision)
	return joiner.Restored(*p, w.Last, plan), nil
}

func (r Restore) bump() int64 {
	if r.Bump != nil {
		return *r.Bump
	}
	return jump.Revision(r.Snapshot.Revision, time.Now()) - r.Snapshot.Revision
}

func restoring(found backup.Snapshot) *joiner.Restoring {
	r := &joiner.Restoring{File: found.File, Version: found.Etcd, Members: found.Hosts(), Token: "restored-" + strings.ToLower(rand.Text())}
	if found.Cluster != nil {
		r.Cluster = *found.Cluster
	}
	if len(found.Members) > 0 {
		r.Member = found.Members[0].ID
	}
	return r
}

// formerClusters returns the clusters that this restore leaves behind. A restore that failed
// has archived this host's data already.
func formerClusters(w *host.Host, found backup.Snapshot) []joiner.ID {
	d, _ := w.ReadDisk() // the decision reads it again, and says what is wrong
	if d.State == joiner.DiskFresh {
		var taken time.Time
		if found.Time != nil {
			taken = *found.Time // older archives have nothing to do with this disaster
		}
		d = datadir.LastArchive(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir, taken)
	}
	return w.Settings.Policy.Restore.LeavesBehind(d)
}

func notRestored(err error) *exit.Error {
	code := joiner.ExitNeedsHuman
	if exit.Temporary(err) || datadir.Passing(err) {
		code = joiner.ExitNotNow
	}
	return exit.With(code, fmt.Errorf("the snapshot is not restored: %w", err))
}

// warnOfLostV2 says what a restore does not bring back. This host's old data may name it.
func warnOfLostV2(w *host.Host, found backup.Snapshot) {
	d, _ := w.ReadDisk() // the decision reads it again, and says what is wrong
	if text := d.V2.NotInSnapshot(); text != "" {
		w.Reporter.Log.Warn(text)
	} else if d.State != joiner.DiskData && found.Etcd.HasV2() {
		w.Reporter.Log.Info("if the cluster had keys of the API v2, they are in no snapshot, and are not restored")
	}
}
