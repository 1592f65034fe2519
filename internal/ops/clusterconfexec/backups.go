package clusterconfexec

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/joiner"
)

// ForgetBackups removes encryption or the bucket from backup.HistoryKey if a change has turned it off on purpose, so that its
// absence is not taken for a lost setting. Call it once all hosts have the change, because an earlier snapshot would record
// it again.
func ForgetBackups(ctx context.Context, store clusterconfstore.Store, change clusterconf.Change) error {
	stored, err := store.Read(ctx, clusterconf.Copy{})
	if err == nil && len(stored.Reports) == len(store.Cluster.Members) { // a host without a report may have values of its own
		err = backup.EditHistory(ctx, store.Etcd, func(h snapcatalog.BackupHistory) snapcatalog.BackupHistory {
			return historyAfter(h, change, stored.Reports)
		})
	}
	if err != nil {
		return fmt.Errorf("%s was not updated: %w", backup.HistoryKey, err)
	}
	return nil
}

func historyAfter(h snapcatalog.BackupHistory, change clusterconf.Change, reports map[joiner.ID]clusterconf.Report) snapcatalog.BackupHistory {
	isOff := func(value string) bool { return value == "" || value == "no" }
	hasEnded := func(name clusterconf.Name) bool {
		for _, r := range reports {
			if v := r.Of(name); v.Source == clusterconf.FromHost && !isOff(v.Value) {
				return false
			}
		}
		value, isChanged := change[name]
		return isChanged && isOff(value)
	}

	if hasEnded(clusterconf.Recipient) {
		h.Encrypted = false
	}

	endsUploads := hasEnded(clusterconf.Bucket) || hasEnded(clusterconf.Recipient) // a bucket gets only encrypted snapshots
	if endsUploads && h.Upload == snapcatalog.ToBucket {
		h.Upload = ""
	}

	return h
}
