package target

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/etcdconf"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// OfFile returns the target for an etcd without a unit. It has the settings of a configuration
// file, or none for "".
func OfFile(path string) *Target {
	if path == "" {
		return &Target{}
	}
	return &Target{Etcd: etcdconf.OfFile(path)}
}

// UseFile handles -config-file beside a unit, which says itself whether its etcd has such a file.
func (t *Target) UseFile(path string) error {
	switch {
	case path == "" || filepath.Clean(path) == filepath.Clean(t.Etcd.File):
		return nil
	case t.Manager == nil && t.DropIn == "": // only the configuration of the host is known
		t.Etcd = etcdconf.OfFile(path)
		return nil
	}
	return exit.Usagef("%s does not start etcd with the file %q: remove -config-file, or set ETCD_CONFIG_FILE for the unit", t.Name, path).About("config-file")
}

// withListOfFile makes the initial cluster of etcd's configuration file the source, if there is no
// other. Such a file keeps "initial-cluster-state: new" for good, so only the flag founds a cluster.
func (t *Target) withListOfFile(o settings.Options) settings.Options {
	list := t.Etcd.Get("initial-cluster")
	if t.Etcd.File == "" || list == "" || o.Given.Source {
		return o
	}
	o.Sources.InitialCluster = list
	token := t.Etcd.Get("initial-cluster-token")
	if token != "" && o.Sources.InitialClusterState == joiner.StateNew && o.Sources.InitialClusterToken == settings.DefaultClusterToken {
		o.Sources.InitialClusterToken = token
	}
	return o
}
