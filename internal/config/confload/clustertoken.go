package confload

import (
	"cmp"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// withClusterToken takes etcd's own initial-cluster-token if elastic-etcd has none. The token belongs to the list of
// initial members, so hosts with different ones do not bootstrap together.
func (c completed) withClusterToken(o settings.Options) settings.Options {
	if o.Sources.InitialClusterToken != settings.DefaultClusterToken {
		return o
	}

	// A script may pass on the output of an earlier start, which the other hosts need not have.
	if own := c.etcdsOwnToken(); !joiner.IsGeneratedToken(own) {
		o.Sources.InitialClusterToken = cmp.Or(own, settings.DefaultClusterToken)
	}
	return o
}

// etcdsOwnToken looks at the variables of this process if etcd inherits them.
func (c completed) etcdsOwnToken() string {
	if c.Unit.Name != "" || len(c.Unit.Etcd.Flags()) > 0 {
		return c.etcd.OwnClusterToken().Text
	}
	return etcdconf.OfEnviron(c.Env).OwnClusterToken().Text
}
