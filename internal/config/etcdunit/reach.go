package etcdunit

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

// CheckReach returns findings if etcd would not receive the settings that elastic-etcd writes for a bootstrap or a
// join, or if etcd might not reach its peers.
func (t *Target) CheckReach(s settings.Settings) []conffile.Finding {
	return append(t.checkDecision(s), t.checkProxy(s)...)
}

// checkDecision returns a finding if etcd would not receive the settings for a bootstrap or a join. The finding is only
// a warning in two cases: the host has data, and so resumes without these settings, or etcd is started by a script that
// cannot be read.
func (t *Target) checkDecision(s settings.Settings) []conffile.Finding {
	if doubt := t.Etcd.DeliveryWarning(s.BootstrapConfig()); doubt != "" {
		return []conffile.Finding{{Text: doubt, Warning: true}}
	}
	err := t.Etcd.CheckDelivery(s.BootstrapConfig())
	if err == nil {
		return nil
	}
	if _, statErr := os.Stat(filepath.Join(s.Policy.DataDir, "member")); errors.Is(statErr, fs.ErrNotExist) {
		return []conffile.Finding{{Text: err.Error()}}
	}
	return []conffile.Finding{{Text: "this host could not join again if it lost its data: " + err.Error(), Warning: true}}
}
