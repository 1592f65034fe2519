package cli

import (
	"cmp"
	"context"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// findEtcdutl returns an etcdutl that can restore data of the given etcd version. The version is zero
// if the snapshot has not been read yet. Without --etcdutl, it falls back to the etcdutl of an
// installed package if the etcdutl in PATH is missing or too old.
func (cmd *restoreCmd) findEtcdutl(ctx context.Context, data joiner.Version) (backup.Etcdutl, error) {
	find := func(path string) (backup.Etcdutl, error) {
		u, err := backup.FindEtcdutl(ctx, path, !cmd.bumpGiven || cmd.bump > 0)
		if err != nil {
			return u, err
		}
		return u, u.CheckVersion(data)
	}
	u, err := find(cmd.etcdutl)
	if err == nil || cmd.etcdutl != "" {
		return u, err
	}
	installed := etcdbin.Of(cmd.hostRoot, "").Installed()
	if packaged := cmp.Or(etcdbin.Etcdutl(installed, data), etcdbin.Etcdutl(installed, joiner.Version{})); packaged != "" {
		return find(packaged) // if all are too old, the error says so
	}
	return u, err
}
