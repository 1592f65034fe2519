package settings

import (
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// readPolicy validates the options that decisions depend on.
func readPolicy(o Options) (joiner.Policy, error) {
	p := joiner.Policy{
		Name:      o.Name,
		DataDir:   o.DataDir,
		WALDir:    o.WALDir,
		Size:      o.ClusterSize,
		DeadAfter: joiner.Duration(o.DeadAfter),
		KeepStale: o.StaleData == "refuse",
		Unrelated: SplitList(o.Unrelated),
		HasSecret: o.Fleet.SecretFile != "",
		Group:     o.Fleet.Group,
	}
	if err := checkName(p.Name); err != nil {
		return p, err
	}

	if p.DataDir == "" && strings.Contains(p.Name, "/") {
		return p, exit.Usagef("--name=%q contains a slash, so the default data directory NAME.etcd cannot be used: give --data-dir", p.Name).About("name", "data-dir")
	}

	p.DataDir = o.DataDirOrDefault()
	if p.Size < joiner.SizeOfDiscovery {
		return p, exit.Usagef("--cluster-size=%d is not a size (-1: the size of the discovery token, 0: no limit)", p.Size).About("cluster-size")
	}

	if p.DeadAfter <= 0 {
		return p, exit.Usagef("--dead-after=%s must be longer than zero", p.DeadAfter).About("dead-after")
	}

	if s := o.StaleData; s != "archive" && s != "refuse" {
		return p, exit.Usagef("--stale-data=%s is not archive or refuse", s).About("stale-data")
	}

	for _, value := range p.Unrelated {
		if err := joiner.CheckUnrelated(value); err != nil {
			return p, exit.Usagef("--unrelated: %w", err).About("unrelated")
		}
	}

	check := o.DataCheck
	if p.LenientData = check == "warn"; !p.LenientData && check != "refuse" {
		return p, exit.Usagef("--data-check=%s is not refuse or warn", check).About("data-check")
	}

	var err error
	if p.Strategy, err = joiner.ParseStrategy(o.Strategy); err != nil {
		return p, exit.Usagef("--join-strategy: %w", err).About("join-strategy")
	}

	if p.Group && p.Strategy == joiner.Replace { // Replace removes a dead member only from a full cluster, and a group is rarely full
		p.Strategy = joiner.Prune
	}

	if p.Learner, err = joiner.ParseLearnerMode(o.Learner); err != nil {
		return p, exit.Usagef("--learner: %w", err).About("learner")
	}

	p.Defaulted = !o.Given.PeerURLs
	p.Announces = o.PeerURLs != DefaultPeerURL
	if p.PeerURLs, err = joiner.PeerURLs(SplitList(o.PeerURLs)); err != nil {
		return p, exit.Usagef("--initial-advertise-peer-urls: %w", err).About("initial-advertise-peer-urls")
	}

	return p, nil
}

func checkName(name string) error {
	switch {
	case strings.ContainsAny(name, ",="):
		return exit.Usagef("--name=%q: etcd does not support a comma or an equals sign in a name", name).About("name")
	case len(name) > 255:
		return exit.Usagef("--name: the name is %d bytes long, but at most 255 are allowed", len(name)).About("name")
	}
	return nil
}
