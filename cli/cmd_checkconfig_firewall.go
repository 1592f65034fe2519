package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
)

// firewallFindings warns of ports that are closed, or will be after a reboot. It is not among the
// findings that other commands ask for, because it takes a second and does not affect a start.
func firewallFindings(ctx context.Context, conf *conffile.Config) (all []conffile.Finding) {
	if conf.Root != "" || !firewall.IsReadable() {
		return nil
	}
	s, err := new(setupChecker).Settings(ctx, conf)
	if err != nil { // which is a finding already
		return nil
	}
	for _, f := range host.InspectFirewall(ctx, s, nil) {
		all = append(all, conffile.Finding{Text: f.String(), Warning: true})
	}
	return all
}
