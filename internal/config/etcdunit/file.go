package etcdunit

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	return exit.Usagef("%s does not start etcd with the file %q: remove --config-file, or set ETCD_CONFIG_FILE for the unit", t.Name, path).About("config-file")
}
