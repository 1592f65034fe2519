package snapshots

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// maxScanned is the size of a database above which it is faster to ask etcd for a key than to search its file.
	maxScanned = 16 << 20
	// ownKeysTimeout ends the wait for a member without a quorum.
	ownKeysTimeout = 2 * time.Second
)

// askOwnMember calls read with the keys of this host's running member. It returns false if that has failed, or if the
// caller had better search the file.
func askOwnMember(ctx context.Context, s settings.Settings, d joiner.Disk, read func(context.Context, etcdapi.Store) error) bool {
	file, err := os.Stat(filepath.Join(s.Policy.DataDir, "member", "snap", "db"))
	if err != nil || file.Size() <= maxScanned || !d.Running {
		return false
	}

	h, err := host.New(s, logging.NewReporter(nil), host.Options{})
	if err != nil {
		return false
	}
	defer h.Close()

	ctx, cancel := context.WithTimeout(ctx, ownKeysTimeout)
	defer cancel()
	own, err := h.Client().ConnectOwn(ctx, host.OwnAddresses(s, d))
	return err == nil && read(ctx, own.Store) == nil
}

// WithOwnTimeline lets this host's data guide the choice among its own snapshots, as it does for restore.
func (f Finder) WithOwnTimeline(ctx context.Context, at Place, q snapcatalog.Query) snapcatalog.Query {
	if !at.IsOwn || f.Data == nil {
		return q
	}

	d := *f.Data
	var running snapcatalog.Timeline
	askOwnMember(ctx, f.Settings, d, func(ctx context.Context, store etcdapi.Store) (err error) {
		running, err = backup.ReadTimeline(ctx, store, d.ClusterID)
		return err
	})

	q.Own = backup.WithFormerClusters(running, d)
	if q.Own.ID == "" {
		q.Own = backup.OwnData(f.Settings.Policy, d).Timeline
	}
	q.OwnIsRunning = d.Running && q.Own.ID != "" && !at.IsTyped
	return q
}

// readHostInfo also works while etcd is stopped for a restore. It returns nothing for data that cannot be read.
func readHostInfo(ctx context.Context, s settings.Settings, d joiner.Disk) (infos map[joiner.ID]hostinfo.Info) {
	hasAnswered := askOwnMember(ctx, s, d, func(ctx context.Context, store etcdapi.Store) (err error) {
		infos, err = hostinfo.ReadAll(ctx, store)
		return err
	})
	if hasAnswered {
		return infos
	}

	infos = map[joiner.ID]hostinfo.Info{}
	_ = datadir.EachDatabase(s.Policy.DataDir, time.Now(), func(db io.ReaderAt, size int64) error {
		keys, err := keyspace.Read(db, size, func(key []byte) bool { return bytes.HasPrefix(key, []byte(hostinfo.Prefix)) })
		for _, m := range d.Members {
			infos[m.ID], _ = hostinfo.Parse(keys[hostinfo.Key(m.ID)].GetValue())
		}
		return err
	})
	return infos
}
