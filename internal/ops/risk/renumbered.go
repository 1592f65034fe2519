package risk

import (
	"cmp"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// renumbered reports a cluster that has no quorum because its hosts have new addresses.
func (f Facts) renumbered(r joiner.Renumbering) []Risk {
	text := "the cluster has no quorum: " + r.Text()
	if !r.New.IsValid() {
		return aboutCluster(NoQuorum, Now, text, advice.Of("For the commands that move the cluster, "+
			"run on those hosts: `elastic-etcd doctor`").On(advice.ThoseHosts))
	}

	steps := f.renumberingSteps(r)
	if len(r.Answering) == 0 {
		steps[0] = advice.Of("These steps apply if the other hosts have moved too. %s", steps[0])
		steps = append(steps, advice.Of("If instead most hosts are gone for good, see: `elastic-etcd recover --help`").If(advice.HostsLost))
	}
	found := aboutCluster(NoQuorum, Now, text, steps...)
	found[0].Verdict, found[0].Cause = "No quorum: the cluster accepts no writes", advice.Of("%s.", text).Capitalized()
	return found
}

// renumberingSteps brings the quorum back at the old addresses, and then moves one member at a time. The old address is
// added point-to-point, because its prefix is unknown, and the rest of that network may be in use elsewhere.
func (f Facts) renumberingSteps(r joiner.Renumbering) Remedy {
	var peers []string
	for _, peer := range r.Peers {
		peers = append(peers, peer.String())
	}

	addOld := advice.Of("`for peer in %s; do ip address add %s peer $peer dev $(ip -o address show to %s | cut -d' ' -f2); done`",
		advice.Args(peers...), r.Old, r.New)

	useOld, useNew := f.howToSwitchAddress(r)
	return Remedy{
		advice.Of("Do each step on all hosts, with the commands that doctor prints there. "+
			"If they share a network segment on which the old addresses are free, add those: %s", addOld),
		advice.Of("To start etcd at the old address, %s", useOld),
		advice.Of("When status shows that all members are healthy, on one host at a time, %s", useNew),
		advice.Of("When all members have moved, remove the old address: `ip address flush to %s`", r.Old.String()),
	}
}

// howToSwitchAddress returns the steps that restart this host's etcd at its old address, and then at its new one.
func (f Facts) howToSwitchAddress(r joiner.Renumbering) (useOld, useNew advice.Advice) {
	restart := "systemctl daemon-reload && systemctl restart " + advice.Args(cmp.Or(f.Unit, "etcd.service"))
	switch {
	case !f.HasSecret: // the URLs are in the operator's own files
		useOld = advice.Of("put %s back into etcd's URLs, and run: `%s --no-block`", r.Old, restart)
		useNew = advice.Of("put %s into etcd's URLs, and run: `%s`", r.New, restart)
	case f.HasHook:
		useOld = advice.Of("put --address %s into the hook's line, and run: `%s --no-block`", r.Old, restart)
		useNew = advice.Of("change that to --address %s, and run: `systemctl daemon-reload && elastic-etcd restart`", r.New)
	default:
		useOld = advice.Of("run: `elastic-etcd setup --address %s --no-block`", r.Old)
		useNew = advice.Of("run: `elastic-etcd setup --address %s && elastic-etcd restart`", r.New)
	}
	return useOld, useNew
}
