package risk

import "fmt"

// stopsWithEtcd leaves the command to check-config, because any client of etcd may have written a note.
func stopsWithEtcd(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if units := f.host(m.ID).Dependents; units != "" {
			all = append(all, aboutMember(m, StopsWithEtcd, Soon,
				fmt.Sprintf("on the host of %s, systemd stops %s when that etcd crashes, although the other members still serve", named(m), units),
				"Change the dependency on etcd to Wants=. For the command, run there: elastic-etcd check-config"))
		}
	}
	return all
}
