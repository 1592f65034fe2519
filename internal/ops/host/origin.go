package host

import (
	"errors"
	"io/fs"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// recordOrigin lets setup recognize the data of the etcd that is about to start, if the disk is later attached to a new
// system.
func recordOrigin(s settings.Settings, o joiner.Observation, plan joiner.Plan) error {
	startsWithSecret := plan.Config != nil && s.Certs != nil && s.Certs.CheckSecret() == nil
	if !startsWithSecret || s.Policy.Unit == "" {
		return nil
	}
	err := datadir.RecordOrigin(s.Policy.DataDir, datadir.Origin{Cluster: clusterToStartIn(s.Policy, o, *plan.Config), Secrets: s.Certs.CAs.IDs()})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// clusterToStartIn returns the cluster that an etcd with this configuration resumes, bootstraps or joins.
func clusterToStartIn(p joiner.Policy, o joiner.Observation, c joiner.EtcdConfig) joiner.ID {
	switch {
	case o.Disk.ClusterID != 0:
		return o.Disk.ClusterID
	case c.InitialClusterState == joiner.StateNew:
		var founders []joiner.ID
		for _, peer := range c.InitialCluster {
			founders = append(founders, joiner.FounderID(peer.URLs, c.InitialClusterToken))
		}
		return joiner.FoundingID(founders)
	}
	status, _ := joiner.StatusOf(p, o)
	return status.Cluster.ID
}
