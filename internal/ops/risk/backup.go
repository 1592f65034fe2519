package risk

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// oldBackup reports a backup that is missing or too old.
func oldBackup(f Facts) []Risk {
	b := f.Backup.Backup()
	if !b.Kind.IsUpload() {
		return noRecentSnapshot(f)
	}
	hasOtherRisk := b.Error != "" || f.Backup.UploadsHaveEnded()
	isAwaited := b.Newest.IsZero() && !f.hadTimeToUpload()
	if !b.IsOverdue(f.Now) || hasOtherRisk || isAwaited {
		return nil
	}
	return aboutCluster(SnapshotOld, Soon, render.BackupText(b, f.Now),
		advice.Of("To see why, run on a member: `systemctl status %s %s %s`",
			snapshotTimer, snapshotService, maintainTimer).On(advice.AnyMember))
}

func (f Facts) hadTimeToUpload() bool {
	return slices.ContainsFunc(f.Status.Cluster.Members, func(m joiner.Member) bool {
		started := f.HealthSample[m.ID].Started
		return !started.IsZero() && f.Now.Sub(started.Add(-f.ClockAhead[m.ID])) > firstUpload
	})
}

// stoppedFrequent ignores the members that are down, whose reports are outdated.
func stoppedFrequent(f Facts) (all []Risk) {
	var unexplained []incident.Member
	for _, m := range f.Status.Cluster.Members {
		switch state := f.Backup.Hosts[m.ID].Frequent; {
		case !f.Status.IsHealthy(m):
		case state.Cause != "":
			all = append(all, aboutMember(m, FrequentStopped, Soon, describePause(incidentMember(m), state, f.Now),
				advice.Of("The timer tries again every minute. To try at once, run on that host: "+
					"`elastic-etcd snapshot save --frequent`").On(advice.ThoseHosts)))
		case state.Stopped:
			unexplained = append(unexplained, incidentMember(m))
		}
	}

	return append(all, aboutMembers(unexplained, FrequentStopped, Soon, "the frequent snapshots have stopped on "+joinNames(unexplained),
		advice.Of("To see why, run on that host: "+
			"`systemctl status elastic-etcd-frequent.timer elastic-etcd-frequent.service; elastic-etcd snapshot save --frequent`").On(advice.ThoseHosts))...)
}

func describePause(m incident.Member, state snapcatalog.FrequentState, now time.Time) string {
	if state.Saved.IsZero() {
		return fmt.Sprintf("the frequent snapshots fail on %s, so a restore would have the latest keys, but may have older users: %s", m, state.Cause)
	}
	return fmt.Sprintf("the frequent snapshots have stopped on %s, which has saved no write for %s: %s",
		m, render.RoughAge(now.Sub(state.Saved)), state.Cause)
}

// snapshotInterval returns the time between a host's frequent snapshots, or 0 if it is not known to save any.
func (f Facts) snapshotInterval(m joiner.Member) time.Duration {
	schedule, isOn, _ := snapring.ParseSchedule(f.setting(m, clusterconf.SnapshotEvery).Value)
	if !isOn {
		return 0
	}
	return schedule.Interval(m.Details.DBSize)
}

// budgetTooSmall is only advice, because the snapshots are compressed. shrunkWindow reports the actual loss.
func budgetTooSmall(f Facts) []Risk {
	var members []incident.Member
	var sizes string
	for _, m := range f.Status.Cluster.Members {
		budget, err := snapring.ParseBudget(f.setting(m, clusterconf.SnapshotBudget).Value)
		isTooSmall := err == nil && budget < m.Details.DBSize
		if isTooSmall && f.snapshotInterval(m) > 0 {
			members = append(members, incidentMember(m))
			sizes = fmt.Sprintf("%s, for a database of %s", format.Bytes(budget), format.Bytes(m.Details.DBSize))
		}
	}

	return aboutMembers(members, BudgetTooSmall, Advice,
		fmt.Sprintf("the snapshot budget on %s is too small for one uncompressed snapshot (%s), so only the newest frequent snapshots may be kept",
			joinNames(members), sizes),
		advice.Of("Set ELASTIC_ETCD_SNAPSHOT_BUDGET to many times the size of the database."))
}

// retentionTooShort is only advice, because gapsInWindow reports the actual loss.
func retentionTooShort(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool {
		kept := snapring.ParseRetention(f.setting(m, clusterconf.CompactionMode).Value, f.setting(m, clusterconf.CompactionRetention).Value)
		schedule, isOn, _ := snapring.ParseSchedule(f.setting(m, clusterconf.SnapshotEvery).Value)
		return isOn && schedule.IsRetentionTooShort(m.Details.DBSize, kept)
	})
	return aboutMembers(members, RetentionTooShort, Advice,
		"etcd on "+joinNames(members)+" may compact revisions before a frequent snapshot has them, which leaves gaps in the restore window",
		advice.Of("Keep auto-compaction-retention longer than snapshot-every, or at %d revisions or more.", snapring.MinRevisions))
}

func (f Facts) windowOf(m joiner.Member) snapring.Window {
	return f.Backup.WindowIn(f.Backup.Hosts[m.ID])
}

func soonIf(isUrgent bool) Urgency {
	if isUrgent {
		return Soon
	}
	return Advice
}

// shrunkWindow is only advice while the window reaches back to the last daily snapshot, because a database with many
// writes never gets a week from the default budget.
func shrunkWindow(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.windowOf(m).Shrunk })
	var longest time.Duration
	for _, m := range f.Status.Cluster.Members {
		if w := f.windowOf(m); w.Shrunk {
			longest = max(longest, f.Now.Sub(w.From))
		}
	}
	return aboutMembers(members, WindowShrunk, soonIf(longest < 24*time.Hour),
		fmt.Sprintf("the restore window has shrunk to %s on %s, because frequent snapshots were deleted before they were a week old", render.RoughAge(longest), joinNames(members)),
		advice.Of("%s Or free space on their disk, and check that nothing else deletes them. To see what remains, "+
			"run on that host: `elastic-etcd snapshot list`",
			f.setAdvice("In their configuration", "a larger ELASTIC_ETCD_SNAPSHOT_BUDGET")).On(advice.ThoseHosts))
}

// gapsInWindow reports only the gaps that no other host's snapshots fill, so it ignores the pause during one host's
// reboot. A gap is only advice unless revisions were lost within the last day, because an old gap cannot be closed.
func gapsInWindow(f Facts) []Risk {
	var lastGap, lastLoss time.Time
	members := f.membersWhere(func(m joiner.Member) bool { return !f.Backup.WindowBesideOthers(m.ID).LastGap.IsZero() })
	for _, m := range f.Status.Cluster.Members {
		if w := f.Backup.WindowBesideOthers(m.ID); !w.LastGap.IsZero() {
			lastGap = slices.MaxFunc([]time.Time{lastGap, w.LastGap}, time.Time.Compare)
			lastLoss = slices.MaxFunc([]time.Time{lastLoss, w.LastLoss}, time.Time.Compare)
		}
	}

	cause := "the snapshots had paused, or a clock was wrong"
	remedy := "Their moments can still be restored by revision."
	if !lastLoss.IsZero() {
		cause = "revisions were compacted before a snapshot had them, or their backup was deleted or damaged"
		remedy = "If maintain --nospace compacted them, look for its snapshot on the host where it ran. " +
			"Otherwise, let etcd keep its history for longer than snapshot-every, which for Kubernetes must be auto or below 5m, " +
			"and raise snapshot-budget."
	}

	return aboutMembers(members, WindowHasGaps, soonIf(f.Now.Sub(lastLoss) < 24*time.Hour),
		fmt.Sprintf("the restore window has gaps on %s, the last one %s ago: %s", joinNames(members), render.RoughAge(f.Now.Sub(lastGap)), cause),
		advice.Of("%s To see the gaps, run on that host: `elastic-etcd snapshot list`", remedy).On(advice.ThoseHosts))
}

// plainSnapshots reports unencrypted snapshots that remain on a host which encrypts its new ones. That is only advice
// for a week and a day, because a restore to a moment of the last week may still need them.
func plainSnapshots(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if r := f.Backup.Hosts[m.ID]; r.PlainDir != "" {
			all = append(all, aboutMember(m, PlainSnapshots, soonIf(f.Now.Sub(r.PlainUntil) > snapring.Retention+24*time.Hour),
				fmt.Sprintf("the host of %s encrypts its snapshots, but unencrypted ones remain in %s", incidentMember(m), r.PlainDir),
				advice.Of("Check that your private key decrypts the new ones. Then run on that host: "+
					"`elastic-etcd snapshot prune --unencrypted %s`", filepath.Join("/", r.PlainDir)).On(advice.ThoseHosts)))
		}
	}
	return all
}

// backupLacksAuth is only advice at first, because the timer may save a snapshot of a large database only once in an
// interval.
func backupLacksAuth(f Facts) []Risk {
	users := f.Backup.RestoredUsers()
	if !users.LosesAuth {
		return nil
	}
	return aboutCluster(BackupLacksAuth, soonIf(f.Now.Sub(users.From) > time.Hour),
		render.RestoredUsersText(users, f.Now)+", so every client that can connect could then read and write all keys",
		advice.Of("To save a snapshot with auth, run: `elastic-etcd snapshot save`"))
}

// unreadableBackups ignores the members that are down, whose reports are outdated.
func unreadableBackups(f Facts) (all []Risk) {
	var withoutBucket []joiner.Member
	for _, m := range f.Status.Cluster.Members {
		switch r := f.Backup.Hosts[m.ID]; {
		case r.Error == "" || !f.Status.IsHealthy(m):
		case r.Kind == snapcatalog.ToBucket:
			withoutBucket = append(withoutBucket, m)
		default:
			all = append(all, aboutMember(m, BackupUnreadable, Soon, f.describeUnreadable(m), checkSnapshots))
		}
	}
	if len(withoutBucket) == 0 {
		return all
	}

	// This host's error is quoted if it has one, because the reader can look into it here.
	quoted := withoutBucket[max(0, slices.IndexFunc(withoutBucket, func(m joiner.Member) bool { return m.ID == f.Disk.MemberID }))]
	report := f.Backup.Hosts[quoted.ID]
	form := advice.Form{Verdict: "The backups have stopped", Effect: "Clients are not affected, but their new writes have no backup."}
	if len(withoutBucket) < len(f.Status.Cluster.Members) {
		form = advice.Form{Verdict: "The backups fail on " + f.names(withoutBucket...), Effect: "Clients are not affected."}
	}
	form.Cause = fmt.Sprintf("%s cannot read %s: %s", f.names(quoted), render.BackupPlace(report.Kind, report.Place),
		dialPrefix.ReplaceAllString(report.Error, "$1"))
	form.Steps = []advice.Advice{
		advice.Of("check that the bucket's server is up, that the hosts reach it, and that it accepts their keys. " +
			"The backups then resume by themselves."),
		advice.Of("meanwhile, to save a snapshot on this host's disk, run: `elastic-etcd snapshot save`").If(advice.AsStated),
	}

	r := troubleOf(BackupUnreadable, Soon, form)
	r.Members, r.Text = incidentMembers(withoutBucket), format.Join(withoutBucket, "; ", f.describeUnreadable)
	r.Further, r.Hides = Remedy{checkSnapshots}, []Code{FrequentStopped, UploadFails}
	return append(all, r)
}

// dialPrefix matches how Go's library begins the error of a connection. A host has reported the error as a text.
var dialPrefix = regexp.MustCompile(`dial tcp:? (\S+: )?(connect: )?`)

var checkSnapshots = advice.Of("Fix the cause. To check the result, run on that host: `elastic-etcd snapshot list`").On(advice.ThoseHosts)

func (f Facts) describeUnreadable(m joiner.Member) string {
	r := f.Backup.Hosts[m.ID]
	return fmt.Sprintf("the host of %s cannot read the snapshots in %s%s: %s",
		incidentMember(m), render.BackupPlace(r.Kind, r.Place), render.EffectIfUnreadable(r.Kind), r.Error)
}

// markStoppedBackups marks the findings on the backups as harmful if no healthy member's host saves any. A cluster that has
// never had a backup has lost nothing.
func (all Findings) markStoppedBackups(f Facts) {
	hasStopped := func(r Risk) bool {
		newest := f.Backup.Backup().Newest // which may be a frequent snapshot, of which SnapshotOld knows nothing
		isOld := r.Code == SnapshotOld && !newest.IsZero() && f.Now.Sub(newest) > 24*time.Hour
		return isOld || slices.Contains([]Code{BackupUnreadable, FrequentStopped, UploadFails}, r.Code)
	}
	stillSaves := func(m joiner.Member) bool {
		isStopped := func(r Risk) bool { return hasStopped(r) && r.concerns([]incident.Member{incidentMember(m)}) }
		return f.Status.IsHealthy(m) && !slices.ContainsFunc(all, isStopped)
	}

	if !slices.ContainsFunc(f.Status.Cluster.Members, stillSaves) {
		for i, r := range all {
			all[i].Harms = r.Harms || hasStopped(r)
		}
	}
}

var forgetHistory = " If the whole cluster is meant to do without, delete the key " + backup.HistoryKey

const uploadVariables = "ELASTIC_ETCD_SNAPSHOT_RECIPIENT to a public key from age-keygen and, unless the token is in a bucket, ELASTIC_ETCD_SNAPSHOT_BUCKET"

// lostUpload is only advice while another host uploads.
func lostUpload(f Facts) []Risk {
	history, haveEnded := f.Backup.History, f.Backup.UploadsHaveEnded()
	members := f.membersWhere(func(m joiner.Member) bool {
		r := f.Backup.Hosts[m.ID]
		return history.LacksUpload(r) && (r.Scheduled || haveEnded)
	})

	urgency := Advice
	remedy := Remedy{advice.Of("In that host's configuration, set ELASTIC_ETCD_SNAPSHOT_RUN.%s", forgetHistory)}
	if haveEnded {
		urgency = Soon
	}

	if history.Upload == snapcatalog.ToBucket {
		remedy = f.remedyFor(clusterconf.Bucket, advice.Of("%s Without an instance role, it also needs %s.%s",
			f.setAdvice("In that host's configuration", uploadVariables), bucket.DefaultCredentialsFile, forgetHistory))
	}

	return aboutMembers(members, BackupSettingLost, urgency,
		fmt.Sprintf("the cluster has had a %s for uploading its snapshots, but none is configured on %s", history.Upload, joinNames(members)),
		remedy...)
}

func lostEncryption(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool {
		r := f.Backup.Hosts[m.ID]
		return f.Backup.History.Encrypted && r.Scheduled && !r.Encrypts
	})
	return aboutMembers(members, BackupSettingLost, Soon, "the cluster has had encrypted snapshots, but they are saved unencrypted on "+joinNames(members),
		f.remedyFor(clusterconf.Recipient, advice.Of("%s%s",
			f.setAdvice("In that host's configuration", string(clusterconf.Recipient)), forgetHistory))...)
}
