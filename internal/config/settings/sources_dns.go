package settings

import (
	"context"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// dnsHosts is a list from --hosts whose names may stand for a group of hosts. It queries DNS for every observation, so
// that the decision can see whether the answer changes.
type dnsHosts struct {
	discovery.Source // the list as it was first resolved
	resolve          func(context.Context) (string, error)
	token            string
}

// Look returns the hosts that DNS lists now.
func (h dnsHosts) Look(ctx context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindStatic, Token: h.token}
	if text, err := h.resolve(ctx); err != nil {
		d.Error = err.Error()
	} else if list, err := discovery.NewStatic(text, h.token); err != nil {
		d.Invalid = err.Error()
	} else {
		d = list.Look(ctx)
	}
	d.Source, d.FromDNS = joiner.SourceHosts, true
	return d
}
