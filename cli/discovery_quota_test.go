package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/discovery/server"
)

// TestQuotaFlags: an address has a quota, except behind a load balancer. Explicit flags
// always count.
func TestQuotaFlags(t *testing.T) {
	for _, c := range []struct {
		env  []string
		args string
		want server.Quota
	}{
		{nil, "", server.Quota{Tokens: 2000, Bytes: server.Eighth}},
		{nil, "--address-tokens=0 --address-limit=0", server.Quota{}},
		{nil, "--address-tokens=5 --address-limit=3", server.Quota{Tokens: 5, Bytes: 3 << 20}},
		{nil, "--rate=0", server.Quota{}},
		{nil, "--rate=0 --address-tokens=5", server.Quota{Tokens: 5}},
		{[]string{"ELASTIC_ETCD_DISCOVERY_ADDRESS_LIMIT=7"}, "--rate=0", server.Quota{Bytes: 7 << 20}},
	} {
		cmd := &discoveryServeCmd{app: &app{env: c.env}}
		limits := &cli.Command{Flags: cmd.limitFlags(), Action: func(context.Context, *cli.Command) error { return nil }}
		err := limits.Run(t.Context(), append([]string{"serve"}, strings.Fields(c.args)...))
		if got := cmd.service.Quota(); err != nil || got != c.want {
			t.Errorf("%q %s: %+v, %v; want %+v", c.env, c.args, got, err, c.want)
		}
	}
}
