package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/firewall"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/hostconf"
)

// firewallFindings warns of ports that are closed, or will be after a reboot. It is not among the
// findings that other commands ask for, because it takes a second and does not affect a start.
func firewallFindings(ctx context.Context, conf *hostconf.Config) (all []hostconf.Finding) {
	if conf.Root != "" || !firewall.IsReadable() {
		return nil
	}
	s, err := new(setupChecker).Settings(ctx, conf)
	if err != nil { // which is a finding already
		return nil
	}
	for _, f := range host.InspectFirewall(ctx, s, nil) {
		all = append(all, hostconf.Finding{Text: f.String(), Warning: true})
	}
	return all
}
