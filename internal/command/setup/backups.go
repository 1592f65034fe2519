package setup

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// historyTimeout is short, because status and doctor give the same warning later.
const historyTimeout = 5 * time.Second

// readBackupHistory asks the cluster of this host's member. It returns the zero value if that fails.
func readBackupHistory(ctx context.Context, s settings.Settings) (history catalog.BackupHistory) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	h, err := openQuietly(s)
	if err != nil {
		return history
	}
	defer h.Close()
	if o, err := h.Observe(ctx); err == nil {
		history, _ = backup.ReadHistory(ctx, h.Store(o.Disk.ClusterID))
	}
	return history
}

// lostBackupWarning returns "" unless this host lacks settings with which the cluster's snapshots have been saved. The
// values must come from the operator, because whoever could forge them in etcd would receive the backups.
func lostBackupWarning(history catalog.BackupHistory, to backup.Destination) string {
	var flags []string
	var credentials string
	if history.Encrypted && !to.Encrypted {
		flags, to.Encrypted = append(flags, "snapshot-recipient"), true
	}
	if history.Upload == catalog.ToBucket && history.LacksUpload(to.Report("")) {
		flags, credentials = append(flags, "snapshot-bucket"), ", and copy their "+bucket.DefaultCredentialsFile+", if they have one"
	}
	if len(flags) == 0 {
		return ""
	}
	return "this host lacks the " + format.Join(flags, " and ", environ.OfFlag) + " with which the cluster's snapshots are saved: " +
		"run setup again with " + format.Join(flags, " and ", func(flag string) string { return "--" + flag }) +
		", as in " + confwrite.Path + " on the other hosts" + credentials
}
