package cli

import (
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/hoststate"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// spendMark ends the --new of setup once this host has the data of a member.
func (a *app) spendMark(s settings.Settings) {
	mark := hoststate.NewMarkOf(a.hostRoot, s.Policy.Unit)
	if !mark.Exists() {
		return
	}
	if d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir); err != nil || !hoststate.SpendsNewMark(d) {
		return
	}
	if err := mark.Remove(); err != nil {
		a.complain("after the loss of its disk, this host could found a cluster again: " + err.Error())
	}
}
