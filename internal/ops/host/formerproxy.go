package host

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// ArchiveFormerProxy moves the directory of a v2 proxy aside, because etcd would not start as a member beside it. It
// runs before the cluster is changed for this host, and before each start.
func ArchiveFormerProxy(p joiner.Policy, log *logrus.Logger) error {
	path, err := datadir.ArchiveProxy(p.DataDir, p.WALDir, time.Now())
	if path != "" {
		log.Infof("this host's etcd has been a v2 proxy: archived the proxy's directory as %s", path)
	}
	return refuseUnlessTemporary(err, "move proxy/ out of the data directory, or pass a different --data-dir", "data-dir")
}
