package etcdunit

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// OfFile returns the target for an etcd without a unit. Its settings come from the configuration file at path. If path is
// "", it has none.
func OfFile(path string) *Target {
	if path == "" {
		return &Target{}
	}
	return &Target{Etcd: etcdconf.OfFile(path)}
}

// UseFile handles --config-file when a unit is given too. The unit itself determines whether its etcd has a configuration
// file.
func (t *Target) UseFile(path string) error {
	switch {
	case path == "" || filepath.Clean(path) == filepath.Clean(t.Etcd.File):
		return nil
	case t.Manager == nil && t.DropIn == "": // only the configuration of the host is known
		t.Etcd = etcdconf.OfFile(path)
		return nil
	}
	return exit.Usagef("%s does not start etcd with the file %q: remove --config-file, or set ETCD_CONFIG_FILE for the unit", t.Name, path).About("config-file")
}
