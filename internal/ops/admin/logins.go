package admin

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// KeptLogins estimates how much memory the members use for the tokens of logins. It assumes that they have the same
// settings as this host's etcd.
func KeptLogins(ctx context.Context, api *etcdapi.API, etcd etcdconf.Config, s joiner.Status) joiner.KeptLogins {
	if s.Auth != joiner.AuthOn || strings.HasPrefix(etcd.Get("auth-token"), "jwt") {
		return joiner.KeptLogins{}
	}
	ttl := 365 * 24 * time.Hour // the default with a secret, for a machine that is not a member and so has no setting
	if seconds, err := strconv.ParseUint(etcd.Get("auth-token-ttl"), 10, 32); err == nil {
		ttl = time.Duration(seconds) * time.Second
	}
	return joiner.EstimateLogins(api.Logins(ctx, s.Cluster.Members), ttl)
}
