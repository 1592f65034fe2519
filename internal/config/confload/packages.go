package confload

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// withPackages enables the choice among the packaged etcd versions, if the unit has a record of which etcd it runs. It
// makes a first choice from local information only. That choice is revised each time the cluster has been queried.
func (c completed) withPackages(ctx context.Context, s settings.Settings) (settings.Settings, error) {
	if c.Unit.Name == "" || c.Unit.Manager == nil {
		return s, nil
	}
	host := etcdbin.Of(c.Root, c.Unit.Name)
	if _, exists := host.Read(); !exists {
		return s, nil
	}
	if err := c.conf.CheckBinary(); err != nil {
		if host.InUse() && c.purpose.starts() {
			return s, exit.Refused(fmt.Errorf("%w; to run the unit's own etcd, remove %s", err, host.File))
		}
		return s, nil
	}
	p := &etcdbin.Packages{
		Host:             host,
		DataDir:          s.Policy.DataDir,
		Own:              etcdbin.Program{Source: s.Etcd},
		Binary:           s.EtcdBinary,
		RequestedVersion: s.Etcd.Version.Version,
	}
	s.Etcd.Packages = p
	s.Etcd.Choose(ctx, joiner.Versions{HasData: datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)}, joiner.Version{})
	return s, nil
}
