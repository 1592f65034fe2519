// Package restore implements the command restore, which bootstraps a new cluster from a snapshot, on this host or, through
// the bucket of a group, on one of its waiting hosts.
//
// Both take the same steps. Options.OpenSnapshot chooses, fetches and verifies the snapshot. Restore.Run prepares,
// installs and confirms the restore.
package restore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Restore bootstraps a new cluster on this host from a snapshot that has been verified.
type Restore struct {
	Etcdutl  etcdutl.Program
	File     *os.File          // the open snapshot file
	Snapshot snapfile.Snapshot // what the verification found in it
	// Identities are the key files that decrypted the snapshot, and FormerSecretFile may have verified it. Commands that are
	// printed for the operator include them.
	Identities       []string
	FormerSecretFile string
	// Bump is the number of revisions to skip. If it is nil, the restore skips past every revision
	// that clients can have seen.
	Bump *int64
	// AsIs leaves the keys of Patroni as they are in the snapshot.
	AsIs bool
	// Replaces is the cluster that ran last, if that is known. Its members stay down even if the snapshot is older than it.
	Replaces joiner.ID
	// Confirm, if set, is called just before the restored data is renamed into place. An error discards the data.
	Confirm func(joiner.Plan) error
	// OnAlarms, if set, gets the alarms that keep the restored cluster from accepting writes.
	OnAlarms func(kinds []string)

	whole beforeRewind
}

// Run decides whether the restore is safe, and performs it. It returns the last plan.
func (r Restore) Run(ctx context.Context, h *host.Host) (joiner.Plan, error) {
	prep, err := r.prepare(h)
	if err != nil {
		return joiner.Plan{}, notRestored(err)
	}
	plan, err := h.Run(ctx, joiner.RunRestore)                         // decides, and archives the old data
	if plan.Reason == joiner.RestoreDone && h.Last.Disk.NeverStarted { // the command is repeated, perhaps with another etcd
		h.RecordEtcd()
	}
	if err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}
	done, err := r.install(ctx, h, plan, prep)
	if err != nil {
		return plan, notRestored(err)
	}
	return r.confirm(h, plan, prep, done), nil
}

// preparation is what a restore learns from the snapshot and from this host's old data, before that is archived.
type preparation struct {
	receipt datadir.Receipt
	old     catalog.Data   // what the restore replaces
	former  []joiner.ID    // the clusters that the restore leaves behind
	bump    int64          // the number of revisions to skip
	patroni []revbump.Edit // they hold its elections
}

// prepare reads the snapshot and the old data, and warns of what the restore would change. It writes nothing, so a run
// without --yes shows the warnings too.
func (r Restore) prepare(h *host.Host) (prep preparation, err error) {
	p, snap := &h.Settings.Policy, r.Snapshot
	p.Restore, p.Former = restorePolicy(snap), snap.Listed
	p.Restore.Signs = len(h.Settings.CAs.SuccessionKeys()) > 0
	p.Restore.Flags = r.flagsToRead()
	old, _ := h.ReadDisk() // the decision reads it again, and reports any error
	prep.receipt = r.receipt(h.Settings, old)
	p.Restore.OnNewHost, p.Restore.SetupFlags = isNewHost(old), configuredBackupFlags(h.Settings.Bucket.Env)
	p.Restore.Repeated = r.Confirm == nil && repeats(prep.receipt.Request, datadir.ReadReceipt(p.DataDir), old, time.Now())
	if p.Restore.Repeated {
		p.Consents = false // nothing is prepared, so the data must stay even if etcd stops meanwhile
		return prep, nil
	}
	if err := datadir.Room(p.DataDir, p.WALDir, snap.Size); err != nil {
		return prep, err
	}
	prep.old, prep.former = oldData(*p, old), formerClusters(*p, old, snap)
	if r.Replaces != 0 && !slices.Contains(prep.former, r.Replaces) {
		prep.former = append(prep.former, r.Replaces)
	}
	prep.bump = r.bump(p.DataDir)

	if snap.IsRewound() {
		h.Reporter.Log.Info(describeRewind(snap))
	}
	warnOfLostV2(h.Reporter.Log, old, snap)
	if text := h.Settings.Next.Quota().Warning("the snapshot", snap.Size); text != "" {
		h.Reporter.Log.Warn(text)
	}
	r.warnOfAuth(h.Reporter.Log, h.Settings, h.Last)
	if text := twoSecretsWarning(h.Settings); text != "" {
		h.Reporter.Log.Warn(text)
	}
	prep.patroni, err = r.patroniEdits(h.Reporter.Log, p.DataDir)
	return prep, err
}

// install builds the data of the new cluster beside the data directory, and renames it into place.
func (r Restore) install(ctx context.Context, h *host.Host, plan joiner.Plan, prep preparation) (datadir.Finished, error) {
	h.Reporter.Log.Info(plan.Text)
	warnOfNewerEtcd(h.Reporter.Log, h.Last.EtcdVersion, r.Snapshot)
	warnOfLongRevision(h.Reporter.Log, r.Snapshot.Revision, prep.bump)

	key, mark := joiner.RestoredFrom(prep.former, r.Snapshot.MemberIDs(), time.Now()) // a checked snapshot has members
	facts := catalog.Restore{Cluster: plan.Cluster, OldData: prep.old}
	if succession, succeeds := joiner.SuccessionOf(h.Settings.Policy, h.Last, plan.Cluster); succeeds {
		mark.Succession = joiner.SuccessionKeys(h.Settings.CAs.SuccessionKeys()).Sign(succession)
		facts.OfToken = []joiner.ID{succession.Of, r.Replaces}
	}
	fork := r.newFork(ctx, h.Settings, facts, h.Reporter.Log)
	r.Etcdutl.Edits.Keys = append(r.Etcdutl.Edits.Keys, revbump.Edit{Key: catalog.TimelineKey, Value: string(fork.timeline.Value())})
	r.Etcdutl.Edits.Keys = append(r.Etcdutl.Edits.Keys, prep.patroni...)
	r.clearAlarms(h.Settings.Next.Quota(), h.Reporter.Log)
	r.keepSize(h.Settings.CAs.RolloutKeys(), plan.Cluster, h.Reporter.Log)
	r.Etcdutl.Owner, r.Etcdutl.Receipt = h.Settings.Next.Owner(), prep.receipt
	if r.Confirm != nil {
		r.Etcdutl.BeforePlace = func() error { return r.Confirm(plan) }
	}
	done, err := r.Etcdutl.Restore(ctx, r.File, *plan.Config, key, mark, prep.bump)
	if err == nil {
		fork.record(ctx, h.Settings.CAs.RolloutKeys(), h.Reporter.Log)
	}
	return done, err
}

// confirm records the restore on this host, and returns the plan that tells the operator what is left to do.
func (r Restore) confirm(h *host.Host, plan joiner.Plan, prep preparation, done datadir.Finished) joiner.Plan {
	h.RecordEtcd()
	if r.OnAlarms != nil {
		r.OnAlarms(blockingAlarms(done.Alarms, h.Settings.Next.Quota(), r.Snapshot.Size))
	}
	warnOfRestoredAlarms(h.Reporter.Log, h.Settings, h.Last, done, prep.bump, r.Snapshot.Revision)
	if restoring := h.Settings.Policy.Restore; restoring.OnNewHost {
		restoring.SetupFlags += r.keepBackups(h.Settings, h.Root, h.Reporter.Log)
	}
	return joiner.Restored(h.Settings.Policy, h.Last, plan)
}

// flagsToRead returns the flags with which a printed command can read the snapshot, each followed by a space.
func (r Restore) flagsToRead() (flags string) {
	if r.Snapshot.LastRevision != 0 {
		flags = fmt.Sprintf("--at=%d ", r.Snapshot.Revision)
	}
	for _, file := range r.Identities {
		flags += "--identity=" + format.ShellWord(file) + " "
	}
	if r.FormerSecretFile != "" {
		flags += "--former-secret-file=" + format.ShellWord(r.FormerSecretFile) + " "
	}
	return flags
}

// restorePolicy describes the snapshot for the decision, and picks a random token for the new
// cluster.
func restorePolicy(snap snapfile.Snapshot) *joiner.Restoring {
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
func formerClusters(p joiner.Policy, d joiner.Disk, snap snapfile.Snapshot) []joiner.ID {
	if d.State == joiner.DiskFresh {
		d = datadir.LastArchive(p.DataDir, p.WALDir, takenAt(snap))
	}
	return p.Restore.LeavesBehind(d)
}

// takenAt returns the time of a snapshot, or the zero time if it is unknown. Older archives and snapshots have nothing to
// do with this disaster.
func takenAt(snap snapfile.Snapshot) time.Time {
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

// repeatWindow is how long the same command counts as a repetition. Someone who runs it later wants to go back to the
// snapshot again, and must not be told that this has succeeded.
const repeatWindow = time.Hour

// receipt returns what this restore records with its data. The parameter d is the old data.
func (r Restore) receipt(s settings.Settings, d joiner.Disk) datadir.Receipt {
	receipt := datadir.Receipt{Request: r.digest(s), Revision: r.Snapshot.Revision, Unrelated: s.Policy.Unrelated}
	for _, m := range s.Policy.FormerMembers(d) {
		receipt.Members = append(receipt.Members, joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return receipt
}

// digest identifies the snapshot, the moment, and all settings with which the restored data would differ.
func (r Restore) digest(s settings.Settings) string {
	p, sum := s.Policy, sha256.New()
	fmt.Fprintln(sum, r.Snapshot.Checksum, r.Snapshot.Revision, r.AsIs, p.Restore.Cluster,
		p.Name, p.PeerURLs, p.Group, p.Unrelated, s.Sources.Bootstrap.Token, s.CAs.String(), s.Next.Quota().Bytes)
	if r.Bump != nil {
		fmt.Fprintln(sum, *r.Bump)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// repeats reports whether the data d, which has the receipt stored, is the result of the same command a short while ago.
// If etcd has run on it and was stopped, the operator wants to go back to the snapshot once more.
func repeats(request string, stored datadir.Receipt, d joiner.Disk, now time.Time) bool {
	isCurrent := d.NeverStarted || d.Running
	return stored.Request == request && isCurrent && now.Sub(d.Restore.Time).Abs() < repeatWindow
}

// isNewHost reports whether a data directory has no trace of an earlier member.
func isNewHost(d joiner.Disk) bool {
	isEmpty := d.State == joiner.DiskFresh || d.NeverStarted
	return isEmpty && len(d.Archives) == 0 && d.Record == nil
}
