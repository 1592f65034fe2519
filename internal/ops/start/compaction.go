package start

// Without compaction, old revisions fill the quota, and etcd rejects all writes. So a new cluster with a secret compacts.
// Its hosts keep that as an inherited setting, which ranks below all others. A default of the program would not do,
// because an upgrade would then discard the history of a cluster that has kept it so far.

import (
	"context"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var defaultCompaction = clusterconf.Values{clusterconf.CompactionMode: "periodic", clusterconf.CompactionRetention: conffile.SetupCompaction}

// compactNewCluster returns the further settings for the bootstrap of a cluster, and saves them for the later starts.
func (st *Start) compactNewCluster(c joiner.EtcdConfig, d joiner.Disk) ([]joiner.Setting, error) {
	s := st.host.Settings()
	bootstraps := c.InitialClusterState == joiner.StateNew && d.State == joiner.DiskFresh
	if !bootstraps || !s.IssuesCertificates() || s.Cluster.File == "" {
		return nil, nil
	}

	more := confload.DefaultCompaction(st.host.Options().Root, s)
	if more == nil {
		return nil, nil
	}

	if err := s.Cluster.File.SaveInherited(clusterconf.Inheritance{Values: defaultCompaction}); err != nil {
		return nil, exit.WriteFailed(err)
	}
	return more, nil
}

// inheritCompaction passes that default on to a host that inherits nothing else, such as one with a hook.
func (st *Start) inheritCompaction(ctx context.Context, s joiner.Status, stored clusterconfstore.Contents) (hasChanged bool, err error) {
	own := st.host.Settings()
	hasDefault := func(r clusterconf.Report) bool { return slices.Contains(r.Inherited, clusterconf.CompactionRetention) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(stored.Reports)), hasDefault) || confload.DefaultCompaction(st.host.Options().Root, own) == nil {
		return false, nil
	}

	ofMembers, _ := st.host.PlanInheritance(ctx, s, stored) // the warnings are about settings that are not inherited here
	inherited, _ := own.Cluster.File.Inherited()            // a damaged file is replaced
	if ofMembers.Values[clusterconf.CompactionRetention] == "" || inherited.Values[clusterconf.CompactionRetention] != "" {
		return false, nil
	}

	if err := own.Cluster.File.SaveInherited(inherited.WithCompactionOf(ofMembers)); err != nil {
		return false, exit.WriteFailed(err)
	}
	return true, nil
}

// hasOnlyDefaultCompaction reports whether an inheritance is that of compactNewCluster, as after a bootstrap that failed.
func hasOnlyDefaultCompaction(i clusterconf.Inheritance) bool {
	return maps.Equal(i.Values, defaultCompaction) && i.Listeners == clusterconf.Listeners{}
}
