package clusterconf

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// unshared are the variables that are usually the same on all hosts, but that the cluster cannot hold, because they name a
// path or a program.
var unshared = []Name{
	"ELASTIC_ETCD_METRICS_DIR", "ELASTIC_ETCD_SNAPSHOT_DIR", "ELASTIC_ETCD_SNAPSHOT_RUN", "ELASTIC_ETCD_ENDPOINTS_FILE", "ELASTIC_ETCD_ENDPOINTS_RUN",
}

// UnsharedIn returns the value of Report.Unshared for a host with these variables.
func UnsharedIn(variable func(name string) string) []Name {
	return filter.Keep(unshared, func(name Name) bool { return variable(string(name)) != "" })
}

// Lacks returns what other hosts have, and this one has neither itself nor from the cluster. That can be BucketCredentials too.
func (r Report) Lacks(others map[joiner.ID]Report) (names []Name) {
	has := func(r Report, name Name) bool {
		return slices.Contains(r.Unshared, name) || r.Of(name).Source != FromDefault
	}

	for _, name := range append(slices.Clone(unshared), BucketCredentials) {
		for _, other := range others {
			if has(other, name) && !has(r, name) {
				names = append(names, name)
				break
			}
		}
	}

	return names
}
