package cli

import (
	"cmp"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/newmark"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/internal/target"
)

// markedSettings is startSettings with the --new that setup has kept for this start.
func (a *app) markedSettings(t *target.Target) (settings.Settings, error) {
	o, unread := a.options, *t
	s, err := a.startSettings(t)
	founders := cmp.Or(o.Fleet.Hosts, o.Sources.InitialCluster, o.Sources.SRVDomain)
	if err != nil || s.Sources.Founding.Flag != "" || !newmark.Of(a.hostRoot, t.Name).Allows(founders) || mayBeMember(s) {
		return s, err
	}
	founder := *a
	*t, founder.options.Fleet.New = unread, true
	return founder.startSettings(t)
}

// mayBeMember reports whether this host has the data of a member, or data that cannot be read.
func mayBeMember(s settings.Settings) bool {
	d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	return err != nil || newmark.Spent(d)
}

// spendMark ends the --new of setup once this host has the data of a member.
func (a *app) spendMark(s settings.Settings) {
	mark := newmark.Of(a.hostRoot, s.Policy.Unit)
	if !mark.Exists() {
		return
	}
	if d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir); err != nil || !newmark.Spent(d) {
		return
	}
	if err := mark.Remove(); err != nil {
		a.complain("after the loss of its disk, this host could found a cluster again: " + err.Error())
	}
}
