package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Forgetter is a discovery source that can delete registrations.
type Forgetter interface {
	// Forget deletes a registration.
	Forget(ctx context.Context, e joiner.Entry) error
	// Forgettable returns an error if Forget would refuse the registration. It deletes nothing.
	Forgettable(e joiner.Entry) error
}

// Do executes one step. It calls Prepare, Execute and RecordResult, which are separate because package start adds
// its own work between them.
func (w *World) Do(ctx context.Context, plan joiner.Plan) error {
	err := w.Prepare(ctx, plan)
	if err == nil {
		err = w.Execute(ctx, plan)
	}
	w.RecordResult(plan, err)
	return err
}

// Prepare precedes a step that adds this host, or removes a member in whose place it may join. It returns an error if
// this host's etcd version has changed since the decision, because joining with an unsuitable version would crash the
// other members. It runs the binary, and does not use the version that the host has cached for that file, because a
// wrapper script stays the same when the etcd that it starts is replaced. It may also update the
// bootstrap record on disk.
func (w *World) Prepare(ctx context.Context, plan joiner.Plan) error {
	if plan.Step != joiner.StepAdd && plan.Step != joiner.StepRemove {
		return nil
	}

	if plan.Step == joiner.StepAdd && plan.RecordRun {
		// This host joins a restored cluster, and may still have the bootstrap record of an initial member that never
		// ran. If its etcd then failed to start and no member answered, that record would let it bootstrap the former
		// cluster.
		if err := datadir.MarkSpent(w.host.settings.Policy.DataDir); err != nil {
			return recordWriteError(err)
		}
	}

	if v, _ := w.host.etcd.Run(ctx); v != w.seen.EtcdRelease {
		return fmt.Errorf("the etcd version of this host changed since the decision, from %s to %s", w.seen.EtcdRelease, v)
	}
	return nil
}

// RecordResult records the result of a step for -o json and for the decision history.
func (w *World) RecordResult(plan joiner.Plan, err error) {
	h := w.host
	if plan.Step.Lasting() {
		h.reporter.History.SaveResult(err)
	}
	if err == nil {
		h.completedSteps = append(h.completedSteps, plan)
	}
}

// Execute makes the change of a step.
func (w *World) Execute(ctx context.Context, plan joiner.Plan) error {
	h := w.host
	switch plan.Step {
	case joiner.StepRecord:
		return w.writeBootstrapRecord(plan)
	case joiner.StepArchive:
		return h.Archive(ctx, plan, w.seen)
	case joiner.StepRecover:
		return refuseUnlessTemporary(w.makeAlone(ctx), "if the data cannot be used, run elastic-etcd recover plan again without this host")
	case joiner.StepRegister:
		return w.register(ctx, *plan.Entry)
	case joiner.StepClaim:
		return h.api.Locks.Claim(ctx, plan.Cluster, plan.Lock)
	case joiner.StepRelease: // the lock, which would otherwise stay until its lease expires
		return h.api.Locks.Release(ctx, plan.Cluster, *plan.Lock)
	case joiner.StepForget: // the join record, a key without a lease that says that a host has begun to join
		return h.api.Locks.Forget(ctx, plan.Cluster, *plan.Lock)
	case joiner.StepSnapshot:
		w.snapshotBeforeRemoval(ctx, plan.Cluster)
		return nil
	case joiner.StepRemove:
		return w.remove(ctx, plan)
	case joiner.StepUpdate:
		return h.api.Membership.Update(ctx, plan.Cluster, *plan.Member, h.settings.Policy.PeerURLs, conditionsOf(plan))
	case joiner.StepAdd:
		return w.add(ctx, plan)
	case joiner.StepMoveLeader:
		return w.moveLeader(ctx, plan)
	case joiner.StepPromote:
		return h.api.Membership.Promote(ctx, plan.Cluster, *plan.Member, conditionsOf(plan))
	}

	return fmt.Errorf("step %q cannot be carried out", plan.Step)
}

// TransferPause is how long a former leader keeps serving before it is allowed to stop, leave or be defragmented.
// During a leadership transfer, etcd drops the writes that followers forward, and delays lease renewals by an election
// timeout. Until the clients of the followers have retried, the former leader is the only member that serves without a
// pause.
const TransferPause = 1500 * time.Millisecond

// moveLeader returns after TransferPause, so the next decision is based on a new observation.
func (w *World) moveLeader(ctx context.Context, plan joiner.Plan) error {
	w.host.Health().Annotate(w.seen, incident.Handover)
	if err := w.host.api.Membership.MoveLeader(ctx, plan.Cluster, *plan.Member); err != nil {
		return err
	}
	sleep.For(ctx, TransferPause)
	return nil
}

// add adds this host as a member.
func (w *World) add(ctx context.Context, plan joiner.Plan) error {
	if err := w.prepareDirs(); err != nil {
		return err
	}
	h := w.host
	return h.api.Membership.Add(ctx, plan.Cluster, h.settings.Policy.PeerURLs, plan.Learner, conditionsOf(plan))
}

// prepareDirs makes sure that etcd can start in its directories, before the cluster is changed for it.
func (w *World) prepareDirs() error {
	h := w.host
	if err := ArchiveFormerProxy(h.settings.Policy, h.Log()); err != nil {
		return err
	}
	return MakeDirs(h.Settings())
}

// remove removes a member, and then its registrations.
func (w *World) remove(ctx context.Context, plan joiner.Plan) error {
	h := w.host
	if err := w.prepareDirs(); err != nil {
		return err
	}

	if err := h.api.Membership.Remove(ctx, plan.Cluster, *plan.Member, conditionsOf(plan)); err != nil {
		return err
	}

	w.recordEviction(ctx, plan)

	f, ok := h.api.Sources.Bootstrapping.(Forgetter)
	if !ok {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	for _, e := range w.seen.Discovery.Gone(*plan.Member) {
		if err := f.Forget(ctx, e); err != nil {
			h.Log().Warnf("the token still has the registration of the removed member: %v", err)
		}
	}

	return nil
}

// conditionsOf returns the preconditions of a membership change: the member list that the decision was based on, and
// this host's membership lock.
func conditionsOf(plan joiner.Plan) etcdapi.Under {
	return etcdapi.Under{Seen: plan.Seen, Lock: plan.Lock}
}

// register registers this host, and records that the service acknowledged it.
func (w *World) register(ctx context.Context, e joiner.Entry) error {
	h := w.host
	if err := ArchiveFormerProxy(h.settings.Policy, h.Log()); err != nil {
		return err
	}
	if err := h.api.Sources.Bootstrapping.Register(ctx, e); err != nil {
		return err
	}
	err := datadir.MarkRegistered(h.settings.Policy.DataDir)
	return recordWriteError(err)
}

const (
	// snapshotTimeout bounds a snapshot before a removal. It must stay below 15 s: after a longer gap between probes,
	// a dead member has to be watched again for the whole of --dead-after (see joiner.Ledger).
	snapshotTimeout = 10 * time.Second
	// recentSnapshot is the age up to which an existing snapshot is good enough. Without this rule, a removal that
	// keeps failing would replace all older snapshots.
	recentSnapshot = time.Hour
)

// snapshotAttempt is the last attempt of this run to save a snapshot before a removal.
type snapshotAttempt struct {
	at      time.Time
	cluster joiner.ID
}

func (a snapshotAttempt) isRecentFor(clusters []joiner.Cluster) bool {
	return time.Since(a.at) < recentSnapshot && slices.ContainsFunc(clusters, func(c joiner.Cluster) bool { return c.ID == a.cluster })
}

// snapshotBeforeRemoval tries to save a snapshot, and only warns if that fails, so that the removal
// proceeds. It saves in a goroutine, because a context cannot interrupt a write to a disk or a
// network file system that hangs.
func (w *World) snapshotBeforeRemoval(ctx context.Context, cluster joiner.ID) {
	h := w.host
	w.lastSnapshot = snapshotAttempt{time.Now(), cluster}

	limit := snapshotTimeout
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2) // the removal needs time, too
	}

	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it takes longer than %s", limit.Round(time.Second)))
	defer cancel()

	s, _ := joiner.StatusOf(h.settings.Policy, w.seen)
	s = h.WithDivergence(ctx, s)
	h.WarnOfV2(ctx, s.Cluster, w.seen.Disk)

	keys := h.Store(cluster)
	to := h.settings.Backup.BeforeRemoval()
	to.DataDir, to.LogToJoin = h.settings.Policy.DataDir, h.logToJoin(ctx, w.seen)
	reusableFor := recentSnapshot
	if d := w.seen.Disk; d.State == joiner.DiskFresh && d.Record != nil && d.Record.Repair != nil {
		reusableFor = 0 // this host's latest snapshot may have the very data that it has given up
	}
	err, finished := background.Start(func() error {
		return saveUnlessRecent(ctx, h.api.Snapshots, keys, h.Log(), to, s, cluster, reusableFor)
	}).Await(ctx)

	if !finished {
		err = context.Cause(ctx)
	}

	if err != nil {
		h.Log().Warnf("removing the member without a snapshot, because none could be saved: %v", err)
	}
}

// saveUnlessRecent saves a snapshot of the cluster in s, unless its timeline has a recent one.
func saveUnlessRecent(ctx context.Context, api SnapshotSender, keys etcdapi.Store, log *logrus.Logger,
	to backup.Saver, s joiner.Status, cluster joiner.ID, recent time.Duration) error {
	timeline, _ := backup.ReadTimeline(ctx, keys, cluster) // after an error, no snapshot matches, so one is saved
	last, _ := backup.Newest(ctx, backup.Directory(to.Dir), nil, timeline, time.Now())
	if time.Since(last.Time).Abs() < recent {
		log.Infof("no new snapshot: %s is less than an hour old", last.Location())
		return nil
	}

	if s.Cluster.ID != cluster {
		return errors.New("no quorum of the cluster answers")
	}

	if history, _ := backup.ReadHistory(ctx, keys); history.Encrypted && len(to.Recipients) == 0 {
		return backup.ErrLacksRecipient
	}

	saved, err := to.Save(ctx, api, s, log)
	if err == nil {
		log.Infof("saved %s (%s)", saved.File, format.Bytes(saved.Size))
	}

	return err
}

// trustedRecords returns which down-since timestamps this host trusts. These are keys in etcd that record since when a
// member has been unreachable. With a secret, the host trusts only those that are signed. Without one, it
// trusts unsigned ones if the operator has asked for that, or if auth is off, because anyone who can write a key can
// then remove members directly.
func trustedRecords(s settings.Settings) etcdapi.Records {
	if s.HasSecret() || s.CanSign() {
		return etcdapi.Records{Keys: s.CAs.DownSinceKeys()}
	}
	return etcdapi.Records{Unsigned: s.TrustsUnsigned, IfAuthIsOff: true}
}

// downSinceRetry is how long a run waits after a failed write of a down-since timestamp before it tries again. Each
// attempt adds entries to the raft log.
const downSinceRetry = 30 * time.Second

// KeepDownRecords writes and deletes the down-since timestamps of unreachable members. It implements
// joiner.DownRecordKeeper. If it fails, the only effect is that a later command has to watch the member for the whole of
// --dead-after.
func (w *World) KeepDownRecords(ctx context.Context, u joiner.DownRecordUpkeep) {
	h := w.host
	if time.Since(h.downSinceFailedAt) < downSinceRetry {
		return
	}

	var errs []error
	for _, f := range u.Delete {
		errs = append(errs, h.api.Client.ForgetDownRecord(ctx, u.Cluster, f))
	}

	for _, s := range u.Write {
		written, err := h.api.Client.RecordDownRecord(ctx, s)
		if !written && !errors.Is(err, etcdapi.ErrRecordsIgnored) { // a host writes none that it would not trust
			h.downSinceFailedAt = time.Now()
			errs = append(errs, err)
		}
	}

	if err := errors.Join(errs...); err != nil {
		h.downSinceFailedAt = time.Now()
		h.Log().Debugf("the down-since timestamps of unreachable members are not up to date: %v", err)
	}
}
