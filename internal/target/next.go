package target

import (
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/etcdconf"
	"github.com/sttts/elastic-etcd/internal/startcheck"
	"github.com/sttts/elastic-etcd/joiner"
)

// next returns the etcd that starts after a decision. Where neither a unit nor a file has its
// settings, it inherits the variables of this process.
func (t *Target) next(p joiner.Policy, env environ.Vars) startcheck.Etcd {
	conf := t.Etcd
	if t.Name == "" && len(conf.Flags()) == 0 {
		conf = etcdconf.OfEnviron(env)
	}
	e := startcheck.Of(t.Unit, conf)
	e.DataDir, e.WALDir = p.DataDir, p.WALDir
	return e
}
