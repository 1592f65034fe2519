package confwrite

import (
	"context"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
)

// Host is the host whose configuration is changed.
type Host struct {
	Root   string           // the directory that contains /etc; empty for /
	Target *etcdunit.Target // the unit that runs etcd

	// Reload makes systemd read the configuration.
	Reload func(context.Context) error
	// ReconnectAndReload is used instead of Reload after a failure. It opens its own connection to systemd, because a
	// signal may have closed the command's connection.
	ReconnectAndReload func() error
}

// ThisHost returns the host on which this process runs. t is the unit that runs its etcd.
func ThisHost(t *etcdunit.Target) Host {
	return Host{Target: t, Reload: t.Reload, ReconnectAndReload: func() error {
		again, err := etcdunit.Named(context.Background(), t.Name)
		if err != nil {
			return err
		}
		defer again.Close()
		return again.Reload(context.Background())
	}}
}

func (h Host) path(file string) string { return filepath.Join(h.Root, file) }
