package discovery

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestFormerProxyJoins makes a member of a host whose etcd came too late for the token, and became a v2 proxy.
func TestFormerProxyJoins(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(4, "3.5")
	s.Bootstrap(hosts[:3]...)
	hosts[0].Put("key", "value")

	late := hosts[3]
	proxyDir := filepath.Join(late.DataDir, "proxy")
	late.Start(append(late.IdentityFlags(), "--discovery="+s.Token)...)
	s.Lab.WaitFor("etcd to become a proxy", func(context.Context) error {
		_, err := os.Stat(proxyDir)
		return err
	})
	late.Kill()

	s.Boot("join-listed", late, "-cluster-size=4")
	s.Lab.WaitHealthy(4, hosts...)
	s.WantKey(late, "value")

	archives, _ := filepath.Glob(proxyDir + ".former-*")
	if len(archives) != 1 {
		t.Fatalf("the archives are %q", archives)
	}

	// etcd also exits if it finds that directory beside the data of a member, as after a restore.
	late.Kill()
	if err := os.Rename(archives[0], proxyDir); err != nil {
		t.Fatal(err)
	}
	s.Boot(scenario.ResumeReasons, late)
	s.Lab.WaitHealthy(4, hosts...)
}
