package maintain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The timer frees a database that old revisions fill, as maintain --nospace does. Only the leader's host acts, because no
// lock can be stored during the alarm.

// These are percentages of the quota.
const (
	// earlyPercent leaves the rest for the writes until the next run has saved its snapshot.
	earlyPercent = 70
	// gainPercent is what a compaction before the alarm has to free to be worth a snapshot.
	gainPercent = 20
	// remeasurePercent is the change after which the current keys are read again.
	remeasurePercent = 5
)

// fill is the state of the leader's database.
type fill struct {
	hasAlarm           bool
	size, inUse, quota int64 // bytes
}

// fillOf returns whether this host may have to free the database. quota is for an etcd that reports none.
func fillOf(s joiner.Status, quota int64, retention confload.Retention) (f fill, isDue bool) {
	own, alarms := s.Own(), s.Alarms()
	f = fill{slices.Equal(alarms, []string{joiner.AlarmNoSpace}), own.Details.DBSize, own.Details.DBInUse, cmp.Or(own.Details.DBQuota, quota)}
	switch {
	case own.ID != s.Cluster.Leader || f.inUse == 0 || f.quota <= 0 || retention == confload.KeepsAll:
		return f, false
	case len(alarms) > 0:
		return f, f.hasAlarm
	}
	return f, retention == confload.DefaultRetention && f.inUse >= f.share(earlyPercent)
}

func (f fill) share(percent int64) int64 { return f.quota / 100 * percent }

// isDescribedBy reports whether an earlier measurement still holds. During the alarm, only a deletion raises the revision.
func (f fill) isDescribedBy(m statedir.LiveKeys, revision int64) bool {
	if f.hasAlarm {
		return m.Revision == revision
	}
	return m.Revision != 0 && max(f.inUse-m.InUse, m.InUse-f.inUse) < f.share(remeasurePercent)
}

// isOfOldRevisions is false if the current keys fill the database. What to do then is the operator's choice.
func (f fill) isOfOldRevisions(liveSize int64) bool {
	if f.hasAlarm {
		return liveSize < f.share(fullPercent)
	}
	return f.inUse-liveSize >= f.share(gainPercent)
}

// handoverPause is the time that another host gets to finish.
const handoverPause = 2 * time.Minute

// mayBeAnothersWork reports whether this member has just been defragmented. A host that frees the database hands the
// leadership to such a member before it defragments its own, and then clears the alarm.
func (f fill) mayBeAnothersWork(measured, now time.Time) bool {
	isDefragmented := f.size < f.share(fullPercent) && f.size-f.inUse < f.share(remeasurePercent)
	return f.hasAlarm && isDefragmented && now.Sub(measured).Abs() < handoverPause
}

// sizeInDatabase estimates what a key and its value take after a defragmentation. A row has a header and revisions. etcd
// fills a page to 90 % with whole rows, but with at least two.
func sizeInDatabase(bytes int64) int64 {
	const page = 4096
	row := bytes + 56
	if rows := page * 9 / 10 / row; rows >= 2 {
		return page / rows
	}
	return (2*row + page - 1) / page * page / 2
}

// defaultQuota is that of etcd.
const defaultQuota = 2 << 30

func freeSpaceInTime(ctx context.Context, r *Run) error {
	s, own := r.status(), r.Host.Settings()
	record := statedir.LiveKeysFileOf(own.HistoryDir)
	f, isDue := fillOf(s, cmp.Or(QuotaOf(own.EtcdConf), defaultQuota), confload.RetentionOf(r.Host.Options().Root, own))
	if !isDue || !own.Policy.Snapshots {
		if r.DryRun {
			return nil
		}
		return record.Delete()
	}

	// Without a snapshot, only an operator may discard the history.
	saver := &historySaver{Run: r, Job: r.Snapshots}
	saver.Consent = func(context.Context, output.Result, string) error { return saver.failure }
	freer := spaceFreer{r, r.spaceAPI, r.observe, saver}
	live, err := freer.measure(ctx, s.Cluster.ID, f, record.Read())
	if err != nil {
		return exit.NotNow(fmt.Errorf("read how much of the database the current keys take: %w", err))
	}

	if f.isOfOldRevisions(live.Size) && !f.mayBeAnothersWork(live.Time, time.Now()) {
		err = freer.freeUnasked(ctx, s, f, saver)
		if hasCompactedInVain := len(r.report.Largest) > 0; hasCompactedInVain || (err == nil && !f.hasAlarm) {
			live.Size = max(f.inUse, f.quota) // the estimate may be too low, and must not cause a snapshot in each run
		}
	}
	if r.DryRun {
		return err
	}
	return cmp.Or(err, record.Save(live))
}

// measure reads all current keys, unless the last measurement still holds.
func (f spaceFreer) measure(ctx context.Context, cluster joiner.ID, db fill, last statedir.LiveKeys) (statedir.LiveKeys, error) {
	revision, err := f.api.Revision(ctx, cluster)
	if err != nil || db.isDescribedBy(last, revision) {
		return last, err
	}

	ctx, cancel := context.WithTimeout(ctx, prefixScanTimeout)
	defer cancel()
	var size int64
	err = f.api.EachKey(ctx, cluster, func(_ string, bytes int64) { size += sizeInDatabase(bytes) })
	now := time.Now().UTC().Truncate(time.Second)
	return statedir.LiveKeys{Revision: revision, InUse: db.inUse, Size: size, Time: now}, err
}

// freeUnasked only compacts while the cluster accepts writes. etcd then reuses the pages, and the task "defrag" shrinks
// each file within its own limits.
func (f spaceFreer) freeUnasked(ctx context.Context, s joiner.Status, db fill, saver *historySaver) (err error) {
	event, size := healing.Event{Kind: healing.FreedSpace}, db.inUse
	if db.hasAlarm {
		for _, m := range s.Cluster.Members { // any member's file can raise it
			size = max(size, m.Details.DBSize)
		}
		err = f.freeSpace(ctx, false)
	} else {
		event.Kind = healing.CompactedEarly
		voters := filter.Keep(s.Cluster.Members, func(m joiner.Member) bool { return hasAnswered(m) && !m.Learner })
		err = f.compactAll(ctx, s.Cluster.ID, voters)
	}

	if err == nil && !f.DryRun {
		event.Cause = fmt.Sprintf("with its old revisions, the database took %s of its quota of %s",
			format.Bytes(size), format.Bytes(db.quota))
		event.Archive = cmp.Or(saver.saved.File, saver.Job.Directory())
		f.Host.RecordHealing(ctx, s.Cluster.ID, event)
		f.hasHealed = db.hasAlarm
	}
	saver.upload(ctx)
	return classifyNoSpace(err)
}
