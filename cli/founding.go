package cli

import (
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

// spendMark ends the --new of setup once this host has the data of a member.
func (a *app) spendMark(s settings.Settings) {
	mark := statedir.NewMarkOf(a.hostRoot, s.Policy.Unit)
	if !mark.Exists() {
		return
	}
	if d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir); err != nil || !statedir.SpendsNewMark(d) {
		return
	}
	if err := mark.Remove(); err != nil {
		a.complain("cannot revoke --new, so this host could bootstrap a second cluster if it loses its disk: " + err.Error())
	}
}
