package risk

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// droppedSecrets names the hosts whose secret file still has a dropped secret. They ignore it, but the
// same file would bring it back on a host that restores an older snapshot.
func droppedSecrets(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if id := f.host(m.ID).DroppedSecret; secret.IsID(id) {
			all = append(all, aboutMember(m, DroppedSecret, Soon,
				fmt.Sprintf("the secret file of %s still has the dropped secret %s, which a restore with that file may trust again", named(m), id),
				"Remove it from that file, and from wherever the file comes from. To see which line it is, run on that host: elastic-etcd check-config"))
		}
	}
	return all
}
