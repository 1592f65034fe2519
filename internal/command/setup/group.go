package setup

import (
	"strconv"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// HealthPath is the URL path that the health check of an auto-scaling group should request. The request fails on a
// learner. The path excludes the two checks that can fail on all members simultaneously, which would make the group
// destroy all its hosts.
const HealthPath = "/readyz?exclude=linearizable_read&exclude=data_corruption"

// checkGroup rejects --new in a group. All hosts of a group run the same command line, so every later host would be
// allowed to bootstrap a second cluster.
func (r *run) checkGroup(vars environ.Vars) error {
	group, _ := strconv.ParseBool(vars.Get(environ.OfFlag("group"))) // the validation of the draft rejects other values
	if !group || !r.New {
		return nil
	}
	return exit.Usagef("--new cannot be combined with --group, because every later host of the group runs the same command, and could bootstrap a second cluster: " +
		"instead, create a token with elastic-etcd discovery new, and pass it as --discovery=URL. If this host is not in a group, pass --group=false")
}

// warnOfHealthCheck tells the operator which health check the group needs. A host cannot see which check its group
// uses, so every run that is given --group prints this.
func (r *run) warnOfHealthCheck(s settings.Settings) {
	if r.Flags["group"] != "true" {
		return
	}
	const why = "the group's health check must not depend on the quorum, as /health does, because an outage would then destroy all hosts and their data"
	ports := firewall.PortsOf(ports.HealthCheckURLs(s))
	if len(ports) == 0 {
		r.warnf("%s: set ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381 in the configuration, and check %s on that port", why, HealthPath)
		return
	}
	r.warnf("%s: make sure that the group checks %s on port %d", why, HealthPath, ports[0])
}
