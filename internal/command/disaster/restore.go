package disaster

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// Restore bootstraps a new cluster on this host from a snapshot that has been verified.
type Restore struct {
	Etcdutl  backup.Etcdutl
	File     *os.File        // the open snapshot file
	Snapshot backup.Snapshot // what the verification found in it
	// Identities are the key files that decrypted the snapshot, and FormerSecretFile may have verified it. Commands that are
	// printed for the operator include them.
	Identities       []string
	FormerSecretFile string
	// Bump is the number of revisions to skip. If it is nil, the restore skips past every revision
	// that clients can have seen.
	Bump *int64
	// Replaces is the cluster that ran last, if that is known. Its members stay down even if the snapshot is older than it.
	Replaces joiner.ID
	// Confirm, if set, is called just before the restored data is renamed into place. An error discards the data.
	Confirm func(joiner.Plan) error
}

// Run decides whether the restore is safe, and performs it. It returns the last plan.
func (r Restore) Run(ctx context.Context, h *host.Host) (plan joiner.Plan, err error) {
	p, snap := &h.Settings.Policy, r.Snapshot
	p.Restore, p.Former = restorePolicy(snap), snap.Listed
	keys := joiner.SuccessionKeys(h.Settings.CAs.SuccessionKeys())
	p.Restore.Signs = len(keys) > 0
	for _, file := range r.Identities {
		p.Restore.Flags += "--identity=" + format.ShellWord(file) + " "
	}
	if r.FormerSecretFile != "" {
		p.Restore.Flags += "--former-secret-file=" + format.ShellWord(r.FormerSecretFile) + " "
	}
	if err := datadir.Room(p.DataDir, p.WALDir, snap.Size); err != nil {
		return plan, notRestored(err)
	}
	former := formerClusters(h, snap) // this reads the old data, so it must run before that is archived
	if r.Replaces != 0 && !slices.Contains(former, r.Replaces) {
		former = append(former, r.Replaces)
	}
	bump := r.bump(p.DataDir)
	warnOfLostV2(h, snap)
	if text := h.Settings.Next.Quota().Warning("the snapshot", snap.Size); text != "" {
		h.Reporter.Log.Warn(text)
	}
	r.warnOfAuth(h)
	if text := twoSecretsWarning(h.Settings); text != "" {
		h.Reporter.Log.Warn(text)
	}
	if plan, err = h.Run(ctx, joiner.RunRestore); err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}
	h.Reporter.Log.Info(plan.Text)
	warnOfNewerEtcd(h, snap)
	warnOfLongRevision(h, snap.Revision, bump)
	r.Etcdutl.Owner = h.Settings.Next.Owner()
	key, mark := joiner.RestoredFrom(former, snap.MemberIDs(), time.Now()) // a checked snapshot has members
	if succession, succeeds := joiner.SuccessionOf(*p, h.Last, plan.Cluster); succeeds {
		mark.Succession = keys.Sign(succession)
	}
	if r.Confirm != nil {
		r.Etcdutl.BeforePlace = func() error { return r.Confirm(plan) }
	}
	done, err := r.Etcdutl.Restore(ctx, r.File, *plan.Config, key, mark, bump)
	if err != nil {
		return plan, notRestored(err)
	}
	h.RecordEtcd()
	warnOfRestoredAlarms(h, done, bump, snap.Revision)
	return joiner.Restored(*p, h.Last, plan), nil
}

// restorePolicy describes the snapshot for the decision, and picks a random token for the new
// cluster.
func restorePolicy(snap backup.Snapshot) *joiner.Restoring {
	r := &joiner.Restoring{File: snap.File, Version: snap.Etcd, Members: snap.Hosts(), Token: "restored-" + strings.ToLower(rand.Text())}
	if snap.Cluster != nil {
		r.Cluster = *snap.Cluster
	}
	if len(snap.Members) > 0 {
		r.Member = snap.Members[0].ID
	}
	return r
}

// formerClusters returns the clusters that this restore leaves behind. If the data directory is empty, it reads the
// latest archive instead, because an earlier, failed restore may have archived the data already.
func formerClusters(h *host.Host, snap backup.Snapshot) []joiner.ID {
	d, _ := h.ReadDisk() // the decision reads it again, and reports any error
	if d.State == joiner.DiskFresh {
		d = datadir.LastArchive(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir, takenAt(snap))
	}
	return h.Settings.Policy.Restore.LeavesBehind(d)
}

// takenAt returns the time of a snapshot, or the zero time if it is unknown. Older archives and snapshots have nothing to
// do with this disaster.
func takenAt(snap backup.Snapshot) time.Time {
	if snap.Time == nil {
		return time.Time{}
	}
	return *snap.Time
}

// notRestored wraps the error of a failed restore, and attaches an exit code.
func notRestored(err error) *exit.Error {
	code := joiner.ExitNeedsHuman
	if exit.Temporary(err) || datadir.Passing(err) {
		code = joiner.ExitNotNow
	}
	return exit.With(code, fmt.Errorf("the snapshot was not restored: %w", err))
}

// warnOfLostV2 warns that a restore does not bring back v2 data. If this host still has its old data directory, that
// directory shows whether the cluster had v2 keys.
func warnOfLostV2(h *host.Host, snap backup.Snapshot) {
	d, _ := h.ReadDisk() // the decision reads it again, and reports any error
	if text := d.V2.NotInSnapshot(); text != "" {
		h.Reporter.Log.Warn(text)
	} else if d.State != joiner.DiskData && snap.Etcd.HasV2() {
		h.Reporter.Log.Info("if the cluster had keys in the v2 API, they are not restored, because snapshots do not include them")
	}
}

// warnOfNewerEtcd warns that the restore also upgrades the cluster. An operator who restores in order to
// undo an upgrade would not expect that.
func warnOfNewerEtcd(h *host.Host, snap backup.Snapshot) {
	if etcd := h.Last.EtcdVersion; etcd.Known() && etcd.Minor > snap.Etcd.Minor {
		h.Reporter.Log.Warnf("the snapshot is from etcd %s, and this host will start it with etcd %s, "+
			"which upgrades the cluster; to stay with %[1]s, install that etcd and restore again", snap.Etcd, etcd)
	}
}

// maxPlausible is far above any revision that etcd or a jump reaches, and leaves room for a jump that is exact in JSON.
const maxPlausible = 1 << 52

// bump returns the number of revisions to skip.
//
// The clock alone is not enough if the cluster was restored after this snapshot by an earlier release, which jumps
// further, or on a host whose clock was ahead. So the jump starts from the highest revision of which this host has
// evidence: in its data, in its archives, or in the name of a later snapshot in the same directory.
func (r Restore) bump(dataDir string) int64 {
	if r.Bump != nil {
		return *r.Bump
	}
	from, taken := r.Snapshot.Revision, takenAt(r.Snapshot)
	for _, seen := range append(revisionsBeside(r.Snapshot.File, taken), datadir.HighestRevision(dataDir, taken)) {
		if seen <= maxPlausible {
			from = max(from, seen)
		}
	}
	return revbump.Revision(from, time.Now()) - r.Snapshot.Revision
}

// revisionsBeside returns the revisions of the snapshots in the directory of file that were saved since the given time.
func revisionsBeside(file string, since time.Time) (revisions []int64) {
	entries, _ := os.ReadDir(filepath.Dir(file)) // a directory that cannot be listed has no evidence
	for _, entry := range entries {
		if name, valid := snapshot.Parse(entry.Name()); valid && !name.At.Before(since) {
			revisions = append(revisions, name.Revision)
		}
	}
	return revisions
}

// warnOfLongRevision warns if a bump gives the revision more digits than some clients can handle.
func warnOfLongRevision(h *host.Host, revision, bump int64) {
	if revision < revbump.LongRevision && bump >= revbump.LongRevision-revision {
		h.Reporter.Log.Warnf("the revision is raised by %d, and will have more than 14 digits, which clients that use lua-cjson, such as APISIX, round; "+
			"what to do: if you have such clients, check this host's clock, restore again with --bump-revision=1000000000, and then restart all clients", bump)
	}
}

// twoSecretsWarning returns a warning if the restored cluster would trust two secrets. A snapshot from before a
// rotation does not record that one of them was dropped, and there is no member left to ask.
func twoSecretsWarning(s settings.Settings) string {
	if len(s.CAs) < 2 {
		return ""
	}
	return fmt.Sprintf("%s has the secrets %s, and the restored cluster trusts both, "+
		"because a snapshot may be older than the record of dropped secrets: "+
		"if a rotation has dropped one of them, remove it from the file before etcd starts", s.SecretFile, s.CAs)
}

// RestoreOptions are the flags that determine which etcdutl a restore needs.
type RestoreOptions struct {
	Etcdutl  string // empty to search for it
	Bump     *int64 // see Restore.Bump
	HostRoot string
}

// OpenSnapshot checks etcdutl and the snapshot.
func (o RestoreOptions) OpenSnapshot(ctx context.Context, source backup.Source) (r Restore, err error) {
	if _, err = o.findEtcdutl(ctx, joiner.Version{}); err != nil { // fail early, before gigabytes are read
		return r, err
	}
	if r.File, r.Snapshot, err = source.Open(ctx); err != nil {
		return r, err
	}
	if r.Etcdutl, err = o.findEtcdutl(ctx, r.Snapshot.Etcd); err != nil {
		r.File.Close()
	}
	r.Etcdutl.Meter = source.Meter
	return r, err
}

// findEtcdutl returns an etcdutl that can restore data of the given etcd version. The version is zero
// if the snapshot has not been read yet. Without --etcdutl, it falls back to the etcdutl of an
// installed package if the etcdutl in PATH is missing or too old.
func (o RestoreOptions) findEtcdutl(ctx context.Context, data joiner.Version) (backup.Etcdutl, error) {
	find := func(path string) (backup.Etcdutl, error) {
		u, err := backup.FindEtcdutl(ctx, path, o.Bump == nil || *o.Bump > 0)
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
