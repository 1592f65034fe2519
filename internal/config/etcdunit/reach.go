package etcdunit

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

// CheckReach returns findings if the settings from a decision would not reach etcd, or if etcd might not reach its peers.
func (t *Target) CheckReach(s settings.Settings) []conffile.Finding {
	return append(t.checkDecision(s), t.checkProxy(s)...)
}

// checkDecision returns a finding if the settings from a decision would not reach etcd. The finding is only a warning on a
// host with data, because that host resumes, and for a wrapper script that cannot be read.
func (t *Target) checkDecision(s settings.Settings) []conffile.Finding {
	if doubt := t.Etcd.DeliveryWarning(s.BootstrapConfig()); doubt != "" {
		return []conffile.Finding{{Text: doubt, Warning: true}}
	}
	err := t.Etcd.Reaches(s.BootstrapConfig())
	if err == nil {
		return nil
	}
	if _, statErr := os.Stat(filepath.Join(s.Policy.DataDir, "member")); errors.Is(statErr, fs.ErrNotExist) {
		return []conffile.Finding{{Text: err.Error()}}
	}
	return []conffile.Finding{{Text: "this host could not join again if it lost its data: " + err.Error(), Warning: true}}
}
