package setup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// hostFirewall is the firewall of the host that is set up.
type hostFirewall interface {
	Inspect(context.Context, settings.Settings) []firewall.Finding
	Open(context.Context, firewall.Finding) error
}

// localFirewall is the firewalld or ufw of this host.
type localFirewall struct{ firewall.Runner }

func (localFirewall) Inspect(ctx context.Context, s settings.Settings) []firewall.Finding {
	return host.InspectFirewall(ctx, s, nil)
}

// checkFirewall warns of closed ports, or opens them if that was requested. It never removes a rule.
func (r *run) checkFirewall(ctx context.Context) error {
	findings := r.firewall.Inspect(ctx, r.settings)
	if r.OpenFirewall && len(findings) > 0 {
		if err := r.openFirewall(ctx, findings); err != nil || r.DryRun {
			return err
		}
		findings = r.firewall.Inspect(ctx, r.settings)
	}
	for _, f := range findings {
		r.report.Firewall = append(r.report.Firewall, f.String())
	}
	r.warn(r.report.Firewall...)
	return nil
}

func (r *run) openFirewall(ctx context.Context, findings []firewall.Finding) error {
	for _, f := range findings {
		if len(f.Commands) > 0 {
			r.record(OpenFirewall, f.CommandLine())
		}
		if r.DryRun {
			continue
		}
		if err := r.firewall.Open(ctx, f); err != nil {
			return exit.Refused(fmt.Errorf("--open-firewall: %w; open the ports in another way, and run setup again without that flag", err))
		}
	}
	return nil
}

// Unreachable says why other hosts cannot connect to this host's etcd, which serves, or returns "".
// It inspects the firewall again, because the user may have opened it during the wait.
func Unreachable(ctx context.Context, s settings.Settings) string {
	disk, _ := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	var causes []string
	for _, f := range host.InspectFirewall(ctx, s, disk.Members) {
		if len(f.Closed) > 0 || f.Unread != nil {
			causes = append(causes, f.String())
		}
	}
	ports := firewall.PortsOf(host.PeerListenURLs(s))
	if len(causes) == 0 && len(disk.Members) > 1 && hasNoPeers(ctx, ports) {
		return fmt.Sprintf("no other member has connected to it. If they run, a firewall keeps them from TCP port %d of this host, and perhaps clients from theirs: "+
			"open both on this host, where nft list ruleset or iptables-save shows the rules, and in the network", ports[0])
	}
	return strings.Join(causes, "\nAlso, ")
}

// hasNoPeers finds a firewall of any kind by its effect. Each member keeps connections to the peer
// port of each other one, and dials several times a second while it has none.
func hasNoPeers(ctx context.Context, ports []int) bool {
	const patience = 3 * time.Second
	for start := time.Now(); etcdconn.ListensInVain(ports) && ctx.Err() == nil; sleep.For(ctx, poll) {
		if time.Since(start) > patience {
			return true
		}
	}
	return false
}
