package etcdunit

import (
	"cmp"
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
)

// AtNextStart returns the unit as elastic-etcd will see it at the next start: without the variables that it wrote for
// the last start, and with the files of conf, which may be nil. The result shares the connection of t.
func (t *Target) AtNextStart(conf *conffile.Config) *Target {
	next, u := *t, t.Unit
	next.EnvFile = cmp.Or(t.EnvFile, "/run/elastic-etcd/"+t.Name+".env")
	if conf != nil {
		u = conf.AddTo(u)
	}
	next.use(u)
	return &next
}

// Reread returns the unit as systemd reports it now. The result shares the connection of t.
func (t *Target) Reread(ctx context.Context) (*Target, error) {
	u, err := t.Manager.Unit(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	now := *t
	now.use(u)
	return &now, nil
}
