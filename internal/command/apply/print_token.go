package apply

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/unitfile"
)

// TokenOfUnit returns the cluster token that a printed drop-in would replace in etcd's unit, or the zero value. No flag
// names that unit, so it is known only if this process runs in one of unitsOfOneMember.
func (o Output) TokenOfUnit(ctx context.Context) etcdconf.Value {
	if o.format != unitfile.DropIn || !slices.Contains(unitsOfOneMember, generator.OwnUnit()) {
		return etcdconf.Value{}
	}

	for _, name := range unitsOfOneMember {
		t, err := etcdunit.Named(ctx, name)
		if err != nil { // a host has only some of them, and the token is only for a warning
			continue
		}

		token := t.Next().Etcd.OwnClusterToken()
		t.Close()
		if token.Text != "" {
			return token
		}
	}
	return etcdconf.Value{}
}
