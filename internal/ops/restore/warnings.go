package restore

import (
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// warnOfChanges logs what a restore would change besides the keys.
func (op Opened) warnOfChanges(log logrus.FieldLogger, s settings.Settings, old joiner.Disk) {
	if op.Snapshot.IsRewound() {
		log.Info(describeRewind(op.Snapshot))
	}
	if after := op.Snapshot.ChangesAfter; after != 0 {
		log.Infof("the changes that were saved after the snapshot are added, from revision %d to %d", after+1, op.Snapshot.Revision)
	}
	warnOfLostV2(log, old, op.Snapshot)
	if text := op.quota(s).Warning("the snapshot", op.Snapshot.Size); text != "" {
		log.Warn(text)
	}
	if text := twoSecretsWarning(s); text != "" {
		log.Warn(text)
	}
}

// warnOfRestoredAlarms logs what to do about each alarm that was active in the restored snapshot. The parameter
// revision is the snapshot's revision, and bump is how far the restore raised it. The advice for NOSPACE names a
// revision to compact to, unless that revision is zero.
func warnOfRestoredAlarms(log logrus.FieldLogger, s settings.Settings, o joiner.Observation, done datadir.Finished, bump, revision int64) {
	if bump > 0 { // a bump has already compacted the history
		revision = 0
	} else {
		revision++ // the snapshot may already be compacted up to its own revision, so use the next one, which holds the recovery marker
	}
	access := admin.EtcdctlAccess(s, s.Policy.ClientURLHere(o), done.Auth)
	for _, kind := range done.Alarms {
		log.Warn(access.Alarm(kind, revision))
	}
}

// warnOfLostV2 warns that a restore does not bring back v2 data. If this host still has its old data directory, that
// directory shows whether the cluster had v2 keys.
func warnOfLostV2(log logrus.FieldLogger, d joiner.Disk, snap snapfile.Snapshot) {
	if text := d.V2.NotInSnapshot(); text != "" {
		log.Warn(text)
	} else if d.State != joiner.DiskData && snap.Etcd.HasV2() {
		log.Info("if the cluster had keys in the v2 API, they are not restored, because snapshots do not include them")
	}
}

// warnOfNewerEtcd warns that the restore also upgrades the cluster. An operator who restores in order to
// undo an upgrade would not expect that.
func warnOfNewerEtcd(log logrus.FieldLogger, etcd joiner.Version, snap snapfile.Snapshot) {
	if etcd.Known() && etcd.Minor > snap.Etcd.Minor {
		log.Warnf("the snapshot needs only etcd %s, and this host will start it with etcd %s, "+
			"which upgrades the cluster; to use %[1]s instead, install that etcd and restore again", snap.Etcd, etcd)
	}
}

// warnOfLongRevision warns if a bump gives the revision more digits than some clients can handle.
func warnOfLongRevision(log logrus.FieldLogger, revision, bump int64) {
	if revision < revbump.LongRevision && bump >= revbump.LongRevision-revision {
		logrole.Warn(log, advice.Warning{
			Text: fmt.Sprintf("the revision is raised by %d, and will have more than 14 digits, which clients that use lua-cjson, such as APISIX, round", bump),
			Hint: advice.Of("if you have such clients, check this host's clock, " +
				"restore again with --bump-revision=1000000000, and then restart all clients"),
		})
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
