package adopt

import (
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Flags holds the values of global flags, by their names.
type Flags = confwrite.Flags

// Keep returns the flags that were given to adopt as the configuration keeps them, or an error if
// one of them must not be there.
func Keep(given Flags) (Flags, error) {
	if err := checkFounding(given); err != nil {
		return nil, err
	}
	return given.Kept()
}

func checkFounding(f Flags) error {
	const why = "could found a second cluster after the loss of a disk, and a cluster that runs does not need it: leave it out"
	if f["initial-cluster-state"] == joiner.StateNew {
		return exit.Usagef("--initial-cluster-state=new %s", why)
	}
	for _, flag := range []string{"discovery", "discovery-token", "discovery-endpoints", "discovery-user", "discovery-password"} {
		if f[flag] != "" {
			return exit.Usagef("--%s belongs to a token, which %s", flag, why)
		}
	}
	return nil
}
