package setup

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// hostFirewall is the firewall of the host that is being set up.
type hostFirewall interface {
	Inspect(context.Context, settings.Settings) []firewall.Finding
	Open(context.Context, firewall.Finding) error
	HealthCheckWarnings(context.Context, settings.Settings) []string
}

// localFirewall is the firewalld or ufw of this host.
type localFirewall struct{ firewall.Runner }

func (localFirewall) Inspect(ctx context.Context, s settings.Settings) []firewall.Finding {
	return ports.InspectFirewall(ctx, s, nil)
}

func (localFirewall) HealthCheckWarnings(ctx context.Context, s settings.Settings) []string {
	return ports.HealthCheckWarnings(ctx, s)
}

// checkFirewall warns about closed ports, or opens them if --open-firewall was given. It never removes a rule.
func (r *run) checkFirewall(ctx context.Context) error {
	r.report.warn(r.firewall.HealthCheckWarnings(ctx, r.settings)...)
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

	r.report.warn(r.report.Firewall...)
	return nil
}

func (r *run) openFirewall(ctx context.Context, findings []firewall.Finding) error {
	for _, f := range findings {
		if len(f.Commands) > 0 {
			r.report.recordChange(OpenFirewall, f.CommandLine())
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

// WhyUnreachable explains why other hosts cannot connect to this host's running etcd, or returns nil if it finds no
// obstacle. It inspects the firewall again, because the user may have opened it while setup was waiting.
func WhyUnreachable(ctx context.Context, s settings.Settings) advice.Advice {
	disk, _ := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	var causes []advice.Advice
	for _, f := range ports.InspectFirewall(ctx, s, disk.Members) {
		if len(f.Closed) > 0 || f.ReadErr != nil {
			causes = append(causes, f.Warning())
		}
	}

	numbers := firewall.PortsOf(ports.PeerListenURLs(s))
	if len(causes) == 0 && len(disk.Members) > 1 && hasNoPeers(ctx, numbers) {
		return advice.Of("no other member has connected to it. If the other members are running, "+
			"a firewall is blocking TCP port %d of this host, and perhaps the client port too: "+
			"open both ports on this host and in the network. To see this host's rules, "+
			"run `nft list ruleset` or iptables-save", numbers[0])
	}

	return advice.Join("; also, ", causes...)
}

// hasNoPeers reports whether no member connects to the peer ports within a few seconds, which reveals a firewall of
// any kind. Every member keeps connections open to the peer port of every other member, and redials several times a
// second while it has none.
func hasNoPeers(ctx context.Context, ports []int) bool {
	const timeout = 3 * time.Second
	for start := time.Now(); etcdconn.HasNoInbound(ports) && ctx.Err() == nil; sleep.For(ctx, poll) {
		if time.Since(start) > timeout {
			return true
		}
	}
	return false
}
