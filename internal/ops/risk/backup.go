package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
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
		"To see why, run on a member: systemctl status "+snapshotTimer+" "+snapshotService+" "+maintainTimer)
}

func (f Facts) hadTimeToUpload() bool {
	return slices.ContainsFunc(f.Status.Cluster.Members, func(m joiner.Member) bool {
		started := f.Vitals[m.ID].Started
		return !started.IsZero() && f.Now.Sub(started.Add(-f.ClockAhead[m.ID])) > firstUpload
	})
}

// OfBackups returns the risks that will end the backups, or their encryption.
func OfBackups(s joiner.Status, b catalog.BackupFacts) []Risk {
	f := Facts{Status: s, Backup: b}
	return slices.Concat(unreadableBackups(f), lostUpload(f), lostEncryption(f), stoppedFrequent(f))
}

// stoppedFrequent ignores the members that are down, whose reports are outdated.
func stoppedFrequent(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.Backup.Hosts[m.ID].Frequent.Stopped && f.Status.Takes(m) })
	return aboutMembers(members, FrequentStopped, Soon, "the frequent snapshots have stopped on "+joinNames(members),
		"To see why, run on that host: systemctl status elastic-etcd-frequent.timer elastic-etcd-frequent.service; elastic-etcd snapshot save --frequent")
}

func unreadableBackups(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if r := f.Backup.Hosts[m.ID]; r.Error != "" {
			all = append(all, aboutMember(m, BackupUnreadable, Soon,
				fmt.Sprintf("the host of %s cannot read the snapshots in %s: %s", incidentMember(m), render.BackupPlace(r.Kind, r.Place), r.Error),
				"Fix the cause. To check the result, run on that host: elastic-etcd snapshot list"))
		}
	}
	return all
}

const forgetHistory = " If the whole cluster is meant to do without, delete the key " + backup.HistoryKey

// lostUpload is only advice while another host uploads.
func lostUpload(f Facts) []Risk {
	history, haveEnded := f.Backup.History, f.Backup.UploadsHaveEnded()
	members := f.membersWhere(func(m joiner.Member) bool {
		r := f.Backup.Hosts[m.ID]
		return history.LacksUpload(r) && (r.Scheduled || haveEnded)
	})
	urgency, variables := Advice, "ELASTIC_ETCD_SNAPSHOT_RUN"
	if haveEnded {
		urgency = Soon
	}
	if history.Upload == catalog.ToBucket {
		variables = "ELASTIC_ETCD_SNAPSHOT_RECIPIENT and, unless the token is in a bucket, ELASTIC_ETCD_SNAPSHOT_BUCKET. " +
			"Without an instance role, it also needs " + bucket.DefaultCredentialsFile
	}
	return aboutMembers(members, BackupSettingLost, urgency,
		fmt.Sprintf("the cluster has had a %s for uploading its snapshots, but none is configured on %s", history.Upload, joinNames(members)),
		"In that host's configuration, set "+variables+"."+forgetHistory)
}

func lostEncryption(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool {
		r := f.Backup.Hosts[m.ID]
		return f.Backup.History.Encrypted && r.Scheduled && !r.Encrypts
	})
	return aboutMembers(members, BackupSettingLost, Soon, "the cluster has had encrypted snapshots, but they are saved unencrypted on "+joinNames(members),
		"In that host's configuration, set ELASTIC_ETCD_SNAPSHOT_RECIPIENT."+forgetHistory)
}
