package cli

import (
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

// revokeBootstrapPermit removes the bootstrap permit once this host has the data of a member. The
// permit is the file in which setup has recorded --new. Without it, the host is no longer allowed to
// bootstrap a cluster.
func (a *app) revokeBootstrapPermit(s settings.Settings) {
	permit := statedir.BootstrapPermitOf(a.hostRoot, s.Policy.Unit)
	if !permit.Exists() {
		return
	}
	if d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir); err != nil || !statedir.SpendsBootstrapPermit(d) {
		return
	}
	if err := permit.Remove(); err != nil {
		a.printMessage("cannot revoke --new, so this host could bootstrap a second cluster if it loses its disk: " + err.Error())
	}
}
