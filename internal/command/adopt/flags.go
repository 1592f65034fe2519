package adopt

import (
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Flags holds the values of global flags, by their names.
type Flags = confwrite.Flags

// FlagsToStore returns the flags that were given to adopt in the form in which the configuration stores them. It returns an
// error if one of them must not be stored.
func FlagsToStore(given Flags) (Flags, error) {
	if err := checkNoBootstrap(given); err != nil {
		return nil, err
	}
	return given.ForStorage()
}

func checkNoBootstrap(f Flags) error {
	const why = "could bootstrap a second cluster after the loss of a disk, and a running cluster does not need it: omit the flag"
	if f["initial-cluster-state"] == joiner.StateNew {
		return exit.Usagef("--initial-cluster-state=new %s", why)
	}
	for _, flag := range []string{"discovery", "discovery-token", "discovery-endpoints", "discovery-user", "discovery-password"} {
		if f[flag] != "" {
			return exit.Usagef("--%s belongs to a discovery token, which %s", flag, why)
		}
	}
	return nil
}
