package restore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/guard"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/abspath"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Prepared is what a restore has learned from the snapshot and from this host's old data, before that is archived.
type Prepared struct {
	Opened
	Host      *host.Host // has the policy of this restore; the caller of Prepare closes it
	Elections elections.Plan
	// Job is recorded while Run changes a host that has a configuration, or a unit that needs the guard.
	Job statedir.Job
	// Guard is the zero value unless a unit uses the data directory.
	Guard guard.Guard

	// Observation is the one with which Decide has ended.
	Observation joiner.Observation

	receipt datadir.Receipt
	old     snapcatalog.Data // what the restore replaces
	former  []joiner.ID      // the clusters that the restore leaves behind
	users   *revbump.Auth    // nil to keep those of the snapshot
	skipped int64            // the number of revisions to skip

	placed         snapcatalog.Timeline // that of the restored data, once this run has placed it
	hasChangedData bool
}

// Prepare writes nothing, so a run without --yes shows the warnings too. The hints add places to look for members.
func (op Opened) Prepare(h *host.Host, hints ...discovery.Hinter) (p *Prepared, err error) {
	old, _ := h.ReadDisk() // the decision reads it again, and reports any error
	s := h.Settings()
	if err := op.checkSecret(s); err != nil {
		return nil, err
	}
	if len(s.CAs) > 0 {
		op.stored = readStoredKeys(op.File, op.Snapshot.Size)
		op.record = op.restoredSettings(s, h.Log())
	}

	s.Policy = op.policy(s, old)
	p = &Prepared{Opened: op, receipt: op.receipt(s, old)}
	if s.Policy.Restore.OnNewHost && s.Cluster.File != "" {
		if err := op.checkClients(s, h.Log()); err != nil {
			return nil, err
		}
		if p.record, err = op.withoutRetiredKey(s); err != nil {
			return nil, err
		}
	}

	if !s.Policy.Restore.Repeated {
		if err := p.readData(s, old, h.Log()); err != nil {
			return nil, notRestored(err)
		}
	}

	if p.Host, err = h.With(s, h.Reporter(), hints...); err != nil {
		return nil, err
	}

	return p, nil
}

// policy returns the host's policy with this restore in it, and picks a random token for the new cluster.
func (op Opened) policy(s settings.Settings, old joiner.Disk) joiner.Policy {
	p := s.Policy
	snap := op.Snapshot
	p.Former = snap.Listed
	if p.Unit != "" && !p.HasSecret { // the other hosts of such a cluster may have no configuration
		p.NeedsUnitFlag = true
	}
	p.Restore = &joiner.Restoring{
		File:       snap.File,
		State:      snap.State.Describe(time.Now()),
		Version:    snap.Etcd,
		Cluster:    clusterOf(snap),
		Members:    snap.Hosts(),
		Token:      "restored-" + strings.ToLower(rand.Text()),
		Signs:      len(s.CAs.SuccessionKeys()) > 0,
		Flags:      op.flagsToRead(),
		OnNewHost:  isNewHost(old) && !datadir.HasData(op.UnitDataDir, ""),
		WasMember:  s.PeersFile().Read().Cluster != 0 || s.Policy.WhenEmpty || s.Config.HasHook(),
		SetupFlags: configuredBackupFlags(s),
		Repeated:   op.MayRepeat && repeats(op.digest(s), datadir.ReadReceipt(p.DataDir), old, time.Now()),
	}
	p.Restore.UnitDataDir, p.Restore.UnitStaysBlocked = op.UnitDataDir, op.UnitStaysBlocked
	if _, path := op.ChosenData(); path != snap.File {
		p.Restore.Path = path
	}
	if len(snap.Members) > 0 {
		p.Restore.Member = snap.Members[0].ID
	}

	if p.Restore.Repeated {
		p.Consents = false // nothing is prepared, so the data must stay even if etcd stops meanwhile
	}

	return p
}

func (p *Prepared) readData(s settings.Settings, old joiner.Disk, log *logrus.Logger) (err error) {
	if err := datadir.Room(s.Policy.DataDir, s.Policy.WALDir, p.Snapshot.Size); err != nil {
		return err
	}

	p.old = backup.OwnData(s.Policy, old)
	p.former = formerClusters(s.Policy, old, p.Snapshot)
	if p.Replaces != 0 && !slices.Contains(p.former, p.Replaces) {
		p.former = append(p.former, p.Replaces)
	}

	p.skipped = p.bump(s.Policy.DataDir)
	p.announceInheritance(s, log)
	p.warnOfChanges(log, s, old)
	if p.users, err = p.planUsers(log, s); err != nil {
		return err
	}

	p.Elections, err = p.planElections(log, s.Policy)
	return err
}

// Run takes all remaining steps, and returns the last plan.
func (p *Prepared) Run(ctx context.Context) (joiner.Plan, error) {
	var job statedir.JobFile
	if p.Host.Settings().Cluster.File != "" || p.Guard.IsNeeded() {
		job = statedir.JobFileOf(p.Host.Options().Root)
	}

	undo, err := job.Begin(p.Job)
	if err != nil { // a full or broken system disk must not prevent a restore
		p.Host.Log().Debugf("status will not show whether this restore has finished: %v", err)
	}

	plan, err := p.run(ctx)
	p.hasChangedData = len(p.Host.CompletedSteps()) > 0 || plan.Step == joiner.StepEmit
	switch {
	case err == nil && plan.Reason == joiner.RestoreDone:
		_ = job.Finish(p.Job.Command()) // the next start of etcd tries again
		p.Guard.Lift(ctx)
	case !p.hasChangedData:
		// The restore was refused, or has failed before it touched the data, so nothing is left to complete.
		_ = undo()
		p.withdrawGuard(ctx)
	default:
		p.Guard.WarnOfBlock(advice.Rerun("remove the cause, and run this command again"))
	}

	return plan, err
}

// withdrawGuard reads the disk, because an archive that has failed may have moved the data all the same.
func (p *Prepared) withdrawGuard(ctx context.Context) {
	if d, err := p.Host.ReadDisk(); err == nil && d.State == p.Observation.Disk.State {
		p.Guard.Withdraw(ctx)
	}
}

func (p *Prepared) run(ctx context.Context) (joiner.Plan, error) {
	plan, err := p.Decide(ctx)
	if err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}

	downSince := time.Now() // Decide has found that no member runs
	built, err := p.Build(ctx, plan)
	if err != nil {
		return plan, err
	}
	defer built.Close()

	if err := built.Place(ctx); err != nil {
		return plan, err
	}

	plan = built.Confirm()

	p.Elections.AwaitQuietPeriod(ctx, downSince, p.Host.Log())
	return plan, nil
}

// Decide looks for running members, and archives the old data if the operator has consented. It returns a plan with
// joiner.StepEmit if the restore may continue. Any other plan is the result of the restore.
func (p *Prepared) Decide(ctx context.Context) (joiner.Plan, error) {
	plan, o, err := p.Host.Run(ctx, p.Guard.Before(joiner.RunRestore))
	p.Observation = o
	if plan.Reason == joiner.RestoreDone && p.Observation.Disk.NeverStarted { // the command is repeated, perhaps with another etcd
		p.completeEarlierRun(ctx)
	}
	return plan, err
}

// completeEarlierRun repeats the writes that accompany the data, in case the last run was interrupted.
func (p *Prepared) completeEarlierRun(ctx context.Context) {
	h := p.Host
	p.saveSettingsOrWarn(p.Observation.Disk.ClusterID)
	h.RecordEtcd(p.Observation)
	if h.Settings().Policy.Restore.OnNewHost {
		p.keepBackups(h.Settings(), h.Options().Root, h.Log())
	}

	if stored := datadir.ReadReceipt(h.Settings().Policy.DataDir).Timeline; stored != "" {
		fork := p.newFork(ctx, h.Settings(), snapcatalog.Restore{}, h.Log())
		if err := json.Unmarshal([]byte(stored), &fork.timeline); err == nil {
			fork.record(ctx, h.Settings().SigningKeys(), h.Log())
		}
	}
}

func (p *Prepared) saveSettingsOrWarn(restored joiner.ID) {
	if err := p.saveSettings(p.Host.Settings(), restored); err != nil {
		logrole.Warnf(p.Host.Log(), "etcd will start without the cluster's settings, "+
			"so run `elastic-etcd restart --if-changed` a minute later: %v", err)
	}
}

// Built is the data of the new cluster, in a temporary directory.
type Built struct {
	*Prepared
	plan   joiner.Plan
	fork   fork
	staged etcdutl.Staged
}

// Build takes the result of Decide. If it succeeds, the caller must call Close.
func (p *Prepared) Build(ctx context.Context, plan joiner.Plan) (Built, error) {
	s, log := p.Host.Settings(), p.Host.Log()
	logrole.Activity.In(log).Info(plan.Text)
	warnOfNewerEtcd(log, p.Observation.EtcdVersion, p.Snapshot)
	warnOfLongRevision(log, p.Snapshot.Revision, p.skipped)

	// The recovery marker is a key in the restored data that names the members which the restore leaves behind.
	key, mark := joiner.RestoredFrom(p.former, p.Snapshot.MemberIDs(), time.Now()) // a checked snapshot has members
	mark = mark.SparingUnrelated(s.Policy, p.Observation)
	facts := snapcatalog.Restore{Cluster: plan.Cluster, OldData: p.old}
	// If the restored cluster takes over a discovery token, the marker also gets the successor record: a signed
	// statement that this cluster replaces the one of the token.
	if succession, succeeds := joiner.SuccessionOf(s.Policy, p.Observation, plan.Cluster); succeeds {
		mark.Succession = joiner.SuccessionKeys(s.CAs.SuccessionKeys()).Sign(succession)
		facts.OfToken = []joiner.ID{succession.Of, p.Replaces}
	}

	fork := p.newFork(ctx, s, facts, log)
	timeline := []revbump.Edit{{Key: snapcatalog.TimelineKey, Value: string(fork.timeline.Value())}}
	command := commandlog.New(fmt.Sprintf("restore (to revision %d)", p.Snapshot.Revision)).Key()
	program := p.Program
	program.Edits = p.alarmEdits(p.quota(s), log)
	program.Edits.Keys = slices.Concat(timeline, p.Elections.Edits(), p.sizeEdits(s, plan.Cluster, log),
		p.settingsEdits(s, plan.Cluster, log), p.reportEdits(s, plan), []revbump.Edit{{Key: command.Name, Value: string(command.Value)}})
	program.Edits.Auth = p.users
	program.Owner = s.Next.Owner()
	program.Receipt = p.receipt
	program.Receipt.Timeline = string(fork.timeline.Value())
	staged, err := program.Build(ctx, p.File, *plan.Config, key, mark, p.skipped)
	if err != nil {
		return Built{}, notRestored(err)
	}

	return Built{Prepared: p, plan: plan, fork: fork, staged: staged}, nil
}

// Close deletes the data, unless it was placed.
func (b Built) Close() { b.staged.Close() }

// Place renames the data into place, and records its timeline beside the snapshots.
func (b Built) Place(ctx context.Context) error {
	b.saveSettingsOrWarn(b.plan.Cluster) // first, so that no start has the data without them
	if err := b.staged.Place(); err != nil {
		return notRestored(err)
	}
	b.placed = b.fork.timeline
	b.fork.record(ctx, b.Host.Settings().SigningKeys(), b.Host.Log())
	return nil
}

// Confirm records the restore on this host, and returns the plan that tells the operator what is left to do.
func (b Built) Confirm() joiner.Plan {
	h := b.Host
	h.RecordEtcd(b.Observation)
	warnOfRestoredAlarms(h.Log(), h.Settings(), b.Observation, b.staged.Finished, b.skipped, b.Snapshot.Revision)
	policy := h.Settings().Policy
	if policy.Restore.OnNewHost {
		policy.Restore = new(*policy.Restore)
		policy.Restore.SetupFlags += b.keepBackups(h.Settings(), h.Options().Root, h.Log())
	}
	return joiner.Restored(policy, b.Observation, b.plan)
}

// ChosenData returns the arguments of restore that select the same data at any later time. The operator's own arguments
// may have a relative time, or a directory that gets newer snapshots.
func (op Opened) ChosenData() (flags []string, place string) {
	if args := op.Snapshot.Args; len(args) > 0 {
		return slices.Clone(args[:len(args)-1]), args[len(args)-1]
	}
	if op.Snapshot.LastRevision != 0 { // of a stream
		flags = []string{fmt.Sprint("--at=", op.Snapshot.Revision)}
	}
	return flags, abspath.IfExists(op.Snapshot.File)
}

// flagsToRead returns the flags with which a printed command restores the same data, each followed by a space.
func (op Opened) flagsToRead() string {
	flags, _ := op.ChosenData()
	for _, file := range op.Identities {
		flags = append(flags, "--identity="+abspath.IfExists(file))
	}
	if op.FormerSecretFile != "" {
		flags = append(flags, "--former-secret-file="+abspath.IfExists(op.FormerSecretFile))
	}
	return format.Join(append(flags, op.OtherFlags...), "", func(flag string) string { return format.ShellWord(flag) + " " })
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
	err = fmt.Errorf("the snapshot was not restored: %w", err)
	if errors.Is(err, syscall.ENOSPC) {
		refusal := joiner.Plan{Step: joiner.StepRefuse, Reason: joiner.DataNoSpace, Exit: code, Text: err.Error()}
		return exit.OfPlanWithReason(refusal).WithHint(advice.FreeDiskSpace())
	}
	return exit.With(code, err)
}

// repeatWindow is how long the same command counts as a repetition. Someone who runs it later wants to go back to the
// snapshot again, and must not be told that this has succeeded.
const repeatWindow = time.Hour

// receipt returns what this restore records with its data. The parameter d is the old data.
func (op Opened) receipt(s settings.Settings, d joiner.Disk) datadir.Receipt {
	receipt := datadir.Receipt{Request: op.digest(s), Revision: op.Snapshot.Revision, Unrelated: s.Policy.Unrelated}
	for _, m := range s.Policy.FormerMembers(d) {
		receipt.Members = append(receipt.Members, joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return receipt
}

// digest identifies the snapshot, the moment, and all settings with which the restored data would differ.
func (op Opened) digest(s settings.Settings) string {
	p := s.Policy
	sum := sha256.New()
	fmt.Fprintln(sum, op.Snapshot.Checksum, op.Snapshot.Revision, op.AsIs, clusterOf(op.Snapshot),
		p.Name, p.PeerURLs, p.Group, p.Unrelated, s.Sources.Bootstrap.Token, s.CAs.String(), op.quota(s).Bytes)
	if op.Bump != nil {
		fmt.Fprintln(sum, *op.Bump)
	}
	if op.Newer.SnapshotUsers {
		fmt.Fprintln(sum, SnapshotUsersFlag)
	}
	if op.FormerSecretFile != "" {
		fmt.Fprintln(sum, op.verifyingKeys(s).IDs())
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
