package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// HistoryKey is the etcd key of the snapcatalog.BackupHistory.
var HistoryKey = records.BackupHistory.Name

// ReadHistory returns the zero value if the key is missing or damaged.
func ReadHistory(ctx context.Context, store etcdapi.Store) (snapcatalog.BackupHistory, error) {
	key, err := store.Get(ctx, HistoryKey)
	return parseHistory(key.Value), err
}

// ErrLacksRecipient means that a snapshot would be plain, unlike those of the other hosts.
var ErrLacksRecipient = fmt.Errorf("the cluster's snapshots are encrypted, and %s is not set", environ.OfFlag("snapshot-recipient"))

func parseHistory(value []byte) (h snapcatalog.BackupHistory) {
	if json.Unmarshal(value, &h) != nil {
		return snapcatalog.BackupHistory{}
	}
	return h
}

// UpdateHistory records that a snapshot has reached a destination. It writes only if that changes the history.
func UpdateHistory(ctx context.Context, store etcdapi.Store, cluster joiner.ID, to Config, now time.Time) error {
	timeline, err := ReadTimeline(ctx, store, cluster)
	if err != nil {
		return err
	}
	return EditHistory(ctx, store, func(h snapcatalog.BackupHistory) snapcatalog.BackupHistory {
		return h.After(to.Report(), timeline.ID, now)
	})
}

// EditHistory changes the history by compare-and-swap. It writes only if edit returns a different one.
func EditHistory(ctx context.Context, store etcdapi.Store, edit func(snapcatalog.BackupHistory) snapcatalog.BackupHistory) error {
	for range 3 {
		key, err := store.Get(ctx, HistoryKey)
		before := parseHistory(key.Value)
		after := edit(before)
		if err != nil || after == before {
			return err
		}
		key.Value, _ = json.Marshal(after) // cannot fail: its time was parsed or is current
		revision, err := store.PutIf(ctx, key)
		if err != nil || revision != 0 {
			return err
		}
	}

	return fmt.Errorf("another client keeps changing %s", HistoryKey)
}
