package confload

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestConfiguredVersionFollowsAnUpgrade(t *testing.T) {
	for name, c := range map[string]struct{ then, ran, want string }{
		"etcd was upgraded":         {"3.5.16", "3.6.18", "3.6.18"},
		"the upgrade is to come":    {"3.5.16", "3.4.34", "3.5.16"},
		"the flag has been changed": {"3.6.18", "3.6.18", "3.5.16"},
	} {
		t.Run(name, func(t *testing.T) {
			s := settings.Settings{EtcdVersion: "3.5.16", HistoryDir: t.TempDir(), Policy: joiner.Policy{Unit: "etcd.service", DataDir: "/data"}}
			s.Etcd.Version = joiner.Release{Major: 3, Minor: 5, Patch: 16}
			if err := s.PeersFile().Save(statedir.Peers{ConfiguredEtcd: c.then, RunningEtcd: c.ran}); err != nil {
				t.Fatal(err)
			}

			if got := withUpgradedEtcd(s).Etcd.Version.String(); got != c.want {
				t.Errorf("version = %s, want %s", got, c.want)
			}
		})
	}
}
