package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// defaultQuota is that of etcd.
	defaultQuota = 2 << 30
	// watchGrace is the least age of the revisions that a compaction discards while clients write. A watcher that is behind
	// the compaction has to read all its keys again.
	watchGrace = 5 * time.Second
	// maxWaitInRun is longer than the period of the timers, so that the first runs of all hosts overlap, and complete the work.
	maxWaitInRun = 75 * time.Second
	turnPoll     = 2 * time.Second
)

// spaceTask executes the rules of nospace_timer_rule.go.
type spaceTask struct {
	spaceFreer
	saver     *historySaver
	database  ownDatabase
	retention confload.Retention
	quota     int64 // for a member that reports none

	file       statedir.SpaceFile
	record     statedir.SpaceRecord
	measured   usage
	measuredAt time.Time
	calmSince  time.Time // see spaceFacts

	hasCompacted, hasAwaitedDeletion bool
	lackOfRoom                       error
}

func freeSpaceInTime(ctx context.Context, r *Run) error {
	return r.freeSpaceWith(ctx, confload.RetentionOf(r.Host.Options().Root, r.Host.Settings()))
}

func (r *Run) freeSpaceWith(ctx context.Context, retention confload.Retention) error {
	own := r.Host.Settings()
	file := statedir.SpaceFileOf(own.HistoryDir)

	// Without a snapshot, only an operator may discard the history.
	saver := &historySaver{Run: r, Job: r.Snapshots}
	saver.Consent = func(context.Context, output.Result, string) error { return saver.failure }
	t := &spaceTask{
		spaceFreer: spaceFreer{r, r.spaceAPI, r.observe, saver}, saver: saver, database: r.database(ctx),
		retention: retention, quota: cmp.Or(QuotaOf(own.EtcdConf), defaultQuota),
		file: file, record: file.Read(),
	}

	err := t.run(ctx, r.status())
	if r.DryRun {
		return err
	}

	if event := t.record.Unreported; event.Kind != "" && (r.hasHealed || len(r.status().Alarms()) == 0) {
		r.Host.RecordHealing(ctx, r.status().Cluster.ID, event)
		t.record.Unreported = healing.Event{}
	}
	return cmp.Or(err, file.Save(t.record))
}

// run takes steps until this host has nothing left to do, or has waited long enough for one run.
func (t *spaceTask) run(ctx context.Context, s joiner.Status) error {
	if slices.Equal(s.Alarms(), []string{joiner.AlarmNoSpace}) {
		s.Cluster.Members = t.api.WithQuotas(ctx, s.Cluster.Members)
	}

	for began := time.Now(); ; {
		db, isDue := fillOf(s, t.quota, t.retention)
		if !isDue || t.hasHealed {
			t.record = statedir.SpaceRecord{Unreported: t.record.Unreported}
			return nil
		}

		if !db.hasAlarm && !t.mayCompact(s) { // it would read the whole database in each run
			return nil
		}
		if failure := t.record.FailedCompaction; !db.hasAlarm && isRecent(failure, time.Now()) {
			return errTriesAgain(failure)
		}

		f, err := t.gather(ctx, s, db)
		if err != nil {
			return exit.NotNow(err)
		}

		step := f.next()
		waits := step == awaitCompaction || step == awaitTurn
		mayEndSoon := f.since(f.record.Due) < retryPause || (step == awaitTurn && !f.calmSince.IsZero())
		mayWait := time.Since(began) < maxWaitInRun && mayEndSoon && !t.DryRun
		if step == leaveAsItIs || (waits && !mayWait) {
			return t.whyStillFull(f, step)
		}

		if err := t.take(ctx, f, step); err != nil || t.DryRun {
			return classifyNoSpace(err)
		}
		if !db.hasAlarm {
			return t.whyStillFull(f, step)
		}

		if s, err = t.statusOf(ctx, s.Cluster.ID); err != nil {
			return classifyNoSpace(err)
		}
		t.hasHealed = step == clearTheAlarm || len(s.Alarms()) == 0 // the observation of the other tasks has the alarm
	}
}

func (t *spaceTask) mayCompact(s joiner.Status) bool {
	return t.Host.Settings().Policy.Snapshots && !t.hasCompacted && !t.divergence().Doubts(s.Self)
}

// gather reads the facts for the next step, and starts the times in the record.
func (t *spaceTask) gather(ctx context.Context, s joiner.Status, db fill) (f spaceFacts, err error) {
	s.Cluster.Members = slices.Clone(s.Cluster.Members)
	s.Cluster.MarkOutvoted(t.divergence().Outvotes)
	for i, m := range s.Cluster.Members {
		s.Cluster.Members[i].Details.DBQuota = cmp.Or(m.Details.DBQuota, db.quota)
	}

	f = spaceFacts{fill: db, status: s, keepsHistory: t.retention == confload.KeepsAll}
	f.mayCompact = t.mayCompact(s)
	if f.mayBeFreed, err = t.measure(db); err != nil {
		return f, fmt.Errorf("read what fills the database: %w", err)
	}
	f.usage, f.isDeleting = t.measured, t.measured.discarded > 0 && !t.hasAwaitedDeletion

	if db.hasAlarm && f.mayBeFreed && needsDefragmentation(s.Own()) {
		disk, err := t.readDisks(s, false)
		if err != nil {
			return f, err
		}
		t.lackOfRoom = disk.requireRoomForCopy(s.Cluster)
		f.hasRoom, f.calmSince = t.lackOfRoom == nil, t.observeCalm(ctx, s)
	}

	f.now = time.Now().UTC()
	t.record.Due = cmp.Or(t.record.Due, f.now)
	if !f.mayBeFreed {
		t.record.Due, t.record.Ready = time.Time{}, time.Time{}
	}
	f.record = t.record
	if f.next() == awaitTurn {
		t.record.Ready = cmp.Or(t.record.Ready, f.now)
	}
	return f, nil
}

// measure reports whether space can be freed. It reads the database, unless an earlier measurement still holds.
func (t *spaceTask) measure(db fill) (canBeFreed bool, err error) {
	now, err := t.database.extent()
	last := t.record.LiveKeys
	if err != nil || (db.isDescribedBy(last, now.revision) && !db.canBeFreed(last.Size)) {
		return false, err
	}

	if t.measuredAt.IsZero() || t.measured.extent != now {
		t.measuredAt, t.hasAwaitedDeletion = time.Now(), false
		if t.measured, err = t.database.usage(); err != nil {
			return false, err
		}
	}

	size := db.sizeWith(t.measured, t.measured.current)
	if !db.canBeFreed(size) {
		t.recordLiveKeys(db, size)
	}
	return db.canBeFreed(size), nil
}

func (t *spaceTask) recordLiveKeys(db fill, size int64) {
	t.record.LiveKeys = statedir.LiveKeys{Revision: t.measured.revision, InUse: db.inUse, Size: size, Time: time.Now().UTC()}
}

func (t *spaceTask) observeCalm(ctx context.Context, s joiner.Status) time.Time {
	isBlocked := func(m joiner.Member) bool { return t.api.Serves(ctx, s.Cluster.ID, m) != nil }
	t.calmSince = cmp.Or(t.calmSince, time.Now())
	if slices.ContainsFunc(otherRunningVoters(s, s.Self), isBlocked) {
		t.calmSince = time.Time{}
	}
	return t.calmSince
}

// take executes a step. It records a failed compaction or defragmentation instead of returning it, because another step may
// help all the same.
func (t *spaceTask) take(ctx context.Context, f spaceFacts, step spaceStep) (err error) {
	recordFailure := func(failure *statedir.Failure, err error) error {
		if err == nil || ctx.Err() != nil || t.DryRun {
			return err
		}
		*failure = statedir.Failure{Time: time.Now().UTC(), Cause: err.Error()}
		return nil
	}

	switch step {
	case compactHistory:
		return recordFailure(&t.record.FailedCompaction, t.compact(ctx, f))
	case awaitDeletion: // a defragmentation frees only what the member has deleted
		t.hasAwaitedDeletion = true
		return t.awaitCompaction(ctx, f.status.Cluster.ID, f.status.Own(), f.usage.compacted)
	case defragmentOwn:
		if err := checkSafeToDefragment(f.status, true); err != nil {
			return err
		}
		return recordFailure(&t.record.FailedDefragmentation, t.defragment(ctx, f))
	case clearTheAlarm:
		return t.clearAlarm(ctx, f.status)
	}

	sleep.For(ctx, turnPoll)
	return ctx.Err()
}

// compact only frees pages, which etcd then reuses. Before the alarm, the task "defrag" shrinks each file within its own limits.
func (t *spaceTask) compact(ctx context.Context, f spaceFacts) error {
	cluster := f.status.Cluster.ID
	if err := t.checkRoomToCompact(f.status); err != nil {
		return err
	}

	revision, err := t.saver.keep(ctx, cluster, f.usage.revision)
	if err != nil {
		return err
	}
	t.saver.queueUpload()

	if !f.hasAlarm && !t.DryRun {
		sleep.For(ctx, watchGrace-time.Since(t.measuredAt))
	}
	if err := t.compactAt(ctx, cluster, []joiner.Member{f.status.Own()}, revision); err != nil {
		return err
	}

	event := healing.Event{Kind: healing.CompactedEarly, Archive: cmp.Or(t.saver.saved.File, t.saver.Job.Directory())}
	if f.hasAlarm {
		event.Kind = healing.FreedSpace
	}
	event.Cause = fmt.Sprintf("old revisions took %s of the quota of %s", format.Bytes(f.usage.old), format.Bytes(f.quota))
	if largest := f.usage.writers.describeLargest(); largest != "" {
		event.Cause += ", mostly of keys that begin with " + largest
	}

	t.hasCompacted = true
	t.record = statedir.SpaceRecord{Due: t.record.Due, Unreported: event}
	if !f.hasAlarm {
		t.record.Due = time.Time{}
	}
	if !t.DryRun {
		_ = t.file.Save(t.record) // the run may wait for long before it saves the record again, and reports a failure
	}
	return nil
}

func (t *spaceTask) defragment(ctx context.Context, f spaceFacts) error {
	after, err := t.defragmentMember(ctx, f.status, f.status.Own(), "this host's")
	if err != nil {
		return err
	}

	own := after.Own()
	own.Details.DBQuota = f.quota
	switch {
	case needsDefragmentation(own): // the prediction was too low, and must not block the member in each run
		t.recordLiveKeys(f.fill, f.quota)
	case t.record.Unreported.Kind == "" && f.usage.compacted < f.usage.revision: // otherwise whoever has just compacted knows more
		t.record.Unreported = healing.Event{Kind: healing.FreedSpace, Cause: fmt.Sprintf("unused space took %s of the quota of %s",
			format.Bytes(f.size-own.Details.DBSize), format.Bytes(f.quota))}
	}
	return nil
}

// whyStillFull returns the result of a run that ends with this step. A failure makes each run fail until it is repeated, so that
// the unit stays in the failed state.
func (t *spaceTask) whyStillFull(f spaceFacts, step spaceStep) error {
	needsCompaction := f.mayBeFreed && f.needsCompaction(f.usage) && !t.hasCompacted
	switch {
	case needsCompaction && isRecent(t.record.FailedCompaction, time.Now()):
		return errTriesAgain(t.record.FailedCompaction)
	case !f.hasAlarm || !f.mayBeFreed:
		return nil
	case step == awaitCompaction:
		return exit.NotNow(errors.New("the database is full, and this host is waiting for another one to compact it"))
	case step == awaitTurn && f.calmSince.IsZero():
		return exit.NotNow(errors.New("the database is full, and this host does not defragment its member while another one answers no read"))
	case step == awaitTurn:
		return exit.NotNow(fmt.Errorf("the database is full, and this host defragments its member after %s", namesOf(membersBefore(f.status))))
	case !needsDefragmentation(f.status.Own()) || needsCompaction:
		return nil
	case isRecent(t.record.FailedDefragmentation, time.Now()):
		return errTriesAgain(t.record.FailedDefragmentation)
	}
	return t.lackOfRoom
}

func errTriesAgain(failure statedir.Failure) error {
	return exit.Refused(fmt.Errorf("%s; this host tries again at %s", failure.Cause,
		failure.Time.Add(retryPause).Local().Format(time.TimeOnly))).
		WithHintf("remove the cause, and to try again at once, run: `elastic-etcd maintain --nospace`")
}
