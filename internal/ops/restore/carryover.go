package restore

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// alarmEdits returns the edits that drop the alarms whose cause is gone. CORRUPT means that members differ, and the restored
// cluster has only one.
func (op Opened) alarmEdits(quota joiner.Quota, log *logrus.Logger) revbump.Edits {
	edits := revbump.Edits{DropCorrupt: true, DropNoSpace: hasRoom(quota, op.Snapshot.Size)}
	for _, a := range keyspace.Alarms(op.File, op.Snapshot.Size) {
		// A snapshot from the middle of a recovery has the RecoveryAlarm, which blocks writes but means no corruption.
		switch member := joiner.ID(a.MemberID); {
		case a.Alarm == pb.AlarmType_CORRUPT && member != joiner.RecoveryAlarm:
			log.Warnf("clearing the alarm CORRUPT of the former member %s; if the snapshot was saved from that member, "+
				"its data may be wrong: check your keys, or restore a snapshot from another host", member)
		case a.Alarm == pb.AlarmType_NOSPACE && edits.DropNoSpace:
			log.Infof("clearing the alarm NOSPACE of the former member %s, because the snapshot has %d bytes, and %s", member, op.Snapshot.Size, quota)
		}
	}
	return edits
}

// hasRoom reports whether a database is certainly well below the quota. etcd raises NOSPACE before a write would exceed the
// quota, so a full database is slightly smaller than that.
func hasRoom(quota joiner.Quota, size int64) bool {
	return !quota.Assumed && !quota.ReachedBy(size+size/10)
}

// BlockingAlarms returns the alarms that remain in the data, and NOSPACE if etcd will raise it at the first write.
func (b Built) BlockingAlarms() []string {
	remaining, noSpace := b.staged.Alarms, pb.AlarmType_NOSPACE.String()
	if b.quota(b.Host.Settings()).ReachedBy(b.Snapshot.Size) && !slices.Contains(remaining, noSpace) {
		return append(slices.Clip(remaining), noSpace)
	}
	return remaining
}

// sizeEdits returns the edit that signs the size that resize has stored for the restored cluster, which has another ID.
func (op Opened) sizeEdits(s settings.Settings, restored joiner.ID, log *logrus.Logger) []revbump.Edit {
	keys := s.SigningKeys()
	if len(keys) == 0 {
		return nil
	}

	if err := op.stored.err; err != nil {
		logrole.Warnf(log, "the stored cluster size and settings cannot be read, "+
			"so run `elastic-etcd resize` and config set again if you had used them: %v", err)
	}

	if op.stored.size == nil {
		return nil
	}

	size := rollout.VerifySize(op.verifyingKeys(s), cmp.Or(clusterOf(op.Snapshot), rollout.AnyCluster), op.stored.size)
	if size.Size == 0 {
		logrole.Warnf(log, "the cluster size in the snapshot is ignored, "+
			"so run `elastic-etcd resize` again if you need it: %s", size.SizeIgnored)
		return nil
	}

	log.Infof("the cluster keeps the size %d, which elastic-etcd resize had set", size.Size)
	return []revbump.Edit{{Key: joiner.SizeKey, Value: string(rollout.SignSize(keys, restored, size.Size))}}
}

// planElections returns the plan that keeps Patroni from promoting a stale node, and logs it.
func (op Opened) planElections(log *logrus.Logger, p joiner.Policy) (elections.Plan, error) {
	plan := op.whole.patroni
	plan.NoUnit = p.Unit == ""
	if len(op.Newer.Patroni.Existed) > 0 { // a backup that was not read must not count as data without the nodes
		plan.AddOther(op.Newer.Patroni)
	}

	info, err := op.File.Stat()
	if err == nil {
		err = cmp.Or(plan.Read(op.File, info.Size()), op.whole.patroniErr)
	}

	if op.AsIs {
		if len(plan.Edits()) > 0 {
			log.Warn("with --as-is, Patroni gets its old keys back, so it may promote a stale node and erase newer rows")
		}
		return elections.Plan{}, nil
	}

	if err != nil {
		return plan, fmt.Errorf("look for the keys of Patroni: %w; to restore without protecting Patroni, pass --as-is", err)
	}

	err = plan.ReadReplaced(p.DataDir, takenAt(op.Snapshot))
	if err != nil && len(plan.Edits()) > 0 {
		log.Warnf("this host's old data cannot be read (%v), so nodes that joined Patroni after the snapshot may be unknown: start those first", err)
	}

	for _, warning := range plan.Warnings() {
		logrole.Warn(log, warning)
	}

	return plan, nil
}

// maxPlausible is far above any revision that etcd or a jump reaches, and leaves room for a jump that is exact in JSON.
const maxPlausible = 1 << 52

// bump returns the number of revisions to skip.
//
// The clock alone is not enough if the cluster was restored after this snapshot by an earlier release, which jumps
// further, or on a host whose clock was ahead. So the jump starts from the highest revision of which this host has
// evidence: in its data, in its archives, or in the name of a later snapshot in the same directory.
func (op Opened) bump(dataDir string) int64 {
	from, taken := max(op.Snapshot.Revision, op.Snapshot.LastRevision), takenAt(op.Snapshot)
	switch {
	case op.Bump == nil:
	case *op.Bump == 0:
		return 0
	default: // clients have also seen the revisions that were rewound
		return max(*op.Bump, *op.Bump+from-op.Snapshot.Revision)
	}

	for _, seen := range append(revisionsBeside(op.Snapshot.File, taken), datadir.HighestRevision(dataDir, taken)) {
		if seen <= maxPlausible {
			from = max(from, seen)
		}
	}

	return revbump.Revision(from, time.Now()) - op.Snapshot.Revision
}

// revisionsBeside returns the revisions of the snapshots in the directory of file that were saved since the given time.
func revisionsBeside(file string, since time.Time) (revisions []int64) {
	entries, _ := os.ReadDir(backup.DirectoryOf(file)) // a directory that cannot be listed has no evidence
	for _, entry := range entries {
		if name, valid := snapdir.Parse(entry.Name()); valid && !name.At.Before(since) {
			revisions = append(revisions, name.Revision)
		}
	}
	return revisions
}
