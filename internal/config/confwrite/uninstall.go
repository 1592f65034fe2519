package confwrite

import (
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// ShutdownAdvice says how to stop the last member of a cluster for good, so that the package can be removed. It returns
// nil on a host without a configuration. The unit has to be disabled, because no record could keep it off without
// elastic-etcd. That has no effect on a generated unit, which has to be masked.
func ShutdownAdvice(host conffile.Host, isGenerated bool) advice.Advice {
	conf := host.Config
	if conf == nil {
		return nil
	}

	verb := "disable"
	if isGenerated {
		verb = "mask"
	}

	// etcd stops first, because it must not start without the configuration.
	steps := advice.Of("to shut the cluster down and keep its data, run: `systemctl %s --now %s`", verb, conf.Unit)
	if conf.HasHook() {
		steps = advice.Of("%s. Then remove the line that runs elastic-etcd from that unit or from its script", steps)
	}

	isLocal := func(file string) bool { return strings.HasPrefix(file, "/etc/") }
	if files := filter.Keep(host.Sources.Files.Files, isLocal); len(files) > 0 {
		steps = advice.Of("%s. To uninstall elastic-etcd, delete its configuration: `rm -f %s`",
			steps, advice.Args(files...))
	}

	return advice.Of("%s. Before you remove the package, run: `systemctl daemon-reload && sync`", steps)
}
