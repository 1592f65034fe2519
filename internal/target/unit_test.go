package target

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// TestSettingsNameTheUnit: the hints of every command can name the unit that runs etcd here.
func TestSettingsNameTheUnit(t *testing.T) {
	unit := &Target{Name: "etcd-events.service"}
	o := settings.Options{
		Name: "n1", PeerURLs: "http://127.0.0.1:2380", Sources: settings.SourceOptions{ClientPort: 2379, InitialClusterState: "existing"},
		Strategy: "replace", Learner: "auto", StaleData: "archive", DataCheck: "refuse", DeadAfter: time.Second, Timeout: time.Minute,
	}
	for name, read := range map[string]func(settings.Options, environ.Vars, string) (settings.Settings, error){
		"start": unit.StartSettings, "member": unit.MemberSettings, "observer": unit.ObserverSettings,
	} {
		if s, err := read(o, nil, t.TempDir()); err != nil || s.Policy.Unit != unit.Name {
			t.Errorf("%s: the unit is %q: %v", name, s.Policy.Unit, err)
		}
	}
}
