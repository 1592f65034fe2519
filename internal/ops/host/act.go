package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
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

// Do executes one step, and records it for -o json and for the decision history.
func (h *Host) Do(ctx context.Context, plan joiner.Plan) error {
	err := h.do(ctx, plan)
	if plan.Step.Lasting() {
		h.Reporter.History.SaveResult(err)
	}
	if err == nil {
		h.CompletedSteps = append(h.CompletedSteps, plan)
	}
	return err
}

func (h *Host) do(ctx context.Context, plan joiner.Plan) error {
	switch plan.Step {
	case joiner.StepRecord:
		return h.recordBootstrap(ctx, *plan.Entry)
	case joiner.StepArchive:
		return h.Archive(plan)
	case joiner.StepRecover:
		return refuseUnlessTemporary(h.makeAlone(ctx), "if the data cannot be used, run elastic-etcd recover plan again without this host")
	case joiner.StepRegister:
		return h.register(ctx, *plan.Entry)
	case joiner.StepClaim:
		return h.Locks.Claim(ctx, plan.Cluster, plan.Intent)
	case joiner.StepRelease:
		return h.Locks.Release(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepForget:
		return h.Locks.Forget(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepSnapshot:
		if err := h.fetchSettings(ctx, h.Last); err != nil { // they may have a recipient
			return err
		}
		h.snapshotBeforeRemoval(ctx, plan.Cluster)
		return nil
	case joiner.StepRemove:
		return h.remove(ctx, plan)
	case joiner.StepUpdate:
		return h.Membership.Update(ctx, plan.Cluster, *plan.Member, h.Settings.Policy.PeerURLs, conditionsOf(plan))
	case joiner.StepAdd:
		return h.add(ctx, plan)
	case joiner.StepMoveLeader:
		return h.moveLeader(ctx, plan)
	case joiner.StepPromote:
		return h.Membership.Promote(ctx, plan.Cluster, *plan.Member, conditionsOf(plan))
	}

	return fmt.Errorf("step %q cannot be carried out", plan.Step)
}

// TransferPause is how long a former leader keeps serving before it is allowed to stop, leave or be defragmented.
// During a leadership transfer, etcd drops the writes that followers forward, and delays lease renewals by an election
// timeout. Until the clients of the followers have retried, the former leader is the only member that serves without a
// pause.
const TransferPause = 1500 * time.Millisecond

// moveLeader returns after TransferPause, so the next decision is based on a new observation.
func (h *Host) moveLeader(ctx context.Context, plan joiner.Plan) error {
	h.Health().Annotate(h.Last, incident.Handover)
	if err := h.Membership.MoveLeader(ctx, plan.Cluster, *plan.Member); err != nil {
		return err
	}
	sleep.For(ctx, TransferPause)
	return nil
}

// add adds this host as a member. It rechecks the etcd version first, because joining with an unsuitable version would
// crash the other members.
func (h *Host) add(ctx context.Context, plan joiner.Plan) error {
	if plan.RecordRun {
		if err := datadir.MarkSpent(h.Settings.Policy.DataDir); err != nil {
			return recordWriteError(err)
		}
	}
	if err := h.prepareToJoin(ctx); err != nil {
		return err
	}

	return h.Membership.Add(ctx, plan.Cluster, h.Settings.Policy.PeerURLs, plan.Learner, conditionsOf(plan))
}

// prepareToJoin creates etcd's directories. It returns an error instead if this host's etcd version or the cluster's
// settings have changed since the decision. It bypasses the cache and runs the binary, because a wrapper script stays the
// same when the etcd that it starts is replaced.
func (h *Host) prepareToJoin(ctx context.Context) error {
	if v, _ := h.Etcd.Run(ctx); v != h.Last.EtcdRelease {
		return fmt.Errorf("the etcd version of this host changed since the decision, from %s to %s", h.Last.EtcdRelease, v)
	}
	if err := h.fetchSettings(ctx, h.Last); err != nil {
		return err
	}
	if err := h.archiveFormerProxy(); err != nil {
		return err
	}
	return makeDirs(h.Settings)
}

// remove removes a member, and then its registrations. It rechecks the etcd version first, because this host must be
// able to join in place of the removed member.
func (h *Host) remove(ctx context.Context, plan joiner.Plan) error {
	if err := h.prepareToJoin(ctx); err != nil {
		return err
	}

	if err := h.Membership.Remove(ctx, plan.Cluster, *plan.Member, conditionsOf(plan)); err != nil {
		return err
	}

	h.recordEviction(ctx, plan)

	f, ok := h.Sources.Founding.(Forgetter)
	if !ok {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	for _, e := range h.Last.Discovery.Gone(*plan.Member) {
		if err := f.Forget(ctx, e); err != nil {
			h.Reporter.Log.Warnf("the token still has the registration of the removed member: %v", err)
		}
	}

	return nil
}

// conditionsOf returns the preconditions of a membership change: the member list that the decision was based on, and
// this host's membership lock.
func conditionsOf(plan joiner.Plan) etcdapi.Under {
	return etcdapi.Under{Seen: plan.Seen, Intent: plan.Intent}
}

// register registers this host, and records that the service acknowledged it.
func (h *Host) register(ctx context.Context, e joiner.Entry) error {
	if err := h.archiveFormerProxy(); err != nil {
		return err
	}
	if err := h.Sources.Founding.Register(ctx, e); err != nil {
		return err
	}
	err := datadir.MarkRegistered(h.Settings.Policy.DataDir)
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
func (h *Host) snapshotBeforeRemoval(ctx context.Context, cluster joiner.ID) {
	h.lastSnapshot = snapshotAttempt{time.Now(), cluster}

	limit := snapshotTimeout
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2) // the removal needs time, too
	}

	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it takes longer than %s", limit.Round(time.Second)))
	defer cancel()

	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	h.WarnOfV2(ctx, s.Cluster, h.Last.Disk)

	keys := h.Store(cluster)
	err, finished := background.Start(func() error {
		return saveUnlessRecent(ctx, h.Snapshots, keys, h.Reporter.Log, h.Settings.Backup.BeforeRemoval(), s, cluster)
	}).Await(ctx)

	if !finished {
		err = context.Cause(ctx)
	}

	if err != nil {
		h.Reporter.Log.Warnf("removing the member without a snapshot, because none could be saved: %v", err)
	}
}

// saveUnlessRecent saves a snapshot of the cluster in s, unless its timeline has a recent one.
func saveUnlessRecent(ctx context.Context, api SnapshotSender, keys etcdapi.Store, log *logrus.Logger,
	to backup.Saver, s joiner.Status, cluster joiner.ID) error {
	timeline, _ := backup.ReadTimeline(ctx, keys, cluster) // no snapshot belongs to an unknown timeline
	last, _ := backup.Newest(ctx, backup.Directory(to.Dir), nil, timeline, time.Now())
	if time.Since(last.Time).Abs() < recentSnapshot {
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
// member has been unreachable. With a secret, the host trusts only those that are signed.
func trustedRecords(s settings.Settings) etcdapi.Records {
	if s.HasSecret() || s.CanSign() {
		return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Keys: s.CAs.DownSinceKeys()}}
	}
	return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Unsigned: s.TrustsUnsigned}, IfAuthIsOff: true}
}

// downSinceRetry is how long a run waits after a failed write of a down-since timestamp before it tries again. Each
// attempt adds entries to the raft log.
const downSinceRetry = 30 * time.Second

// KeepSilences writes and deletes the down-since timestamps of unreachable members. It implements
// joiner.SilenceKeeper. If it fails, the only effect is that a later command has to watch the member for the whole of
// --dead-after.
func (h *Host) KeepSilences(ctx context.Context, u joiner.SilenceUpkeep) {
	if time.Since(h.downSinceFailedAt) < downSinceRetry {
		return
	}

	var errs []error
	for _, f := range u.Delete {
		errs = append(errs, h.Client.ForgetSilence(ctx, u.Cluster, f))
	}

	for _, s := range u.Write {
		written, err := h.Client.RecordSilence(ctx, s)
		if !written && !errors.Is(err, etcdapi.ErrRecordsIgnored) {
			h.downSinceFailedAt = time.Now()
			errs = append(errs, err)
		}
	}

	if err := errors.Join(errs...); err != nil {
		h.downSinceFailedAt = time.Now()
		h.Reporter.Log.Debugf("the down-since timestamps of unreachable members are not up to date: %v", err)
	}
}
