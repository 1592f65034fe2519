package setup

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// HealthPath is the request for the health check of a group. It fails on a learner, and leaves out the
// two checks that can fail on all members at once.
const HealthPath = "/readyz?exclude=linearizable_read&exclude=data_corruption"

// checkGroup rejects --new in a group. All hosts of a group run the same line, so every later host would
// be allowed to bootstrap a second cluster.
func (r *run) checkGroup(has environ.Vars) error {
	group, _ := strconv.ParseBool(has.Get(environ.OfFlag("group"))) // the check of the draft rejects other values
	if !group || !r.New {
		return nil
	}
	return exit.Usagef("--new does not go with --group, because every later host of the group runs the same line, and could bootstrap a second cluster: " +
		"give a token with --discovery=URL instead, which elastic-etcd discovery new prints; on a host that is in no group, give --group=false")
}

// warnOfHealthCheck is for the run that gives --group. A host cannot see which check its group uses.
func (r *run) warnOfHealthCheck(s settings.Settings) {
	if r.Flags["group"] != "true" {
		return
	}
	const why = "the group's health check must not depend on the quorum, as /health does, or an outage destroys all hosts and their data"
	notPlain := func(url string) bool { return !strings.HasPrefix(url, "http://") } // a load balancer has no client certificate
	ports := firewall.PortsOf(slices.DeleteFunc(settings.SplitList(s.EtcdConf.Get("listen-metrics-urls")), notPlain))
	if len(ports) == 0 {
		r.warnf("%s: set ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381 in the configuration, and check %s on that port", why, HealthPath)
		return
	}
	r.warnf("%s: this host is ready for that, so make sure that the group checks %s on port %d", why, HealthPath, ports[0])
}
