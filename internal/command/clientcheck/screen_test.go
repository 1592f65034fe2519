package clientcheck

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestScreens(t *testing.T) {
	down := Finding{unreachable, "patroni.yml:4", "https://n2:2379 refuses connections",
		advice.Of("start etcd there")}
	rejected := Finding{badLogin, "patroni.yml:13", "https://n1:2379 rejects the user", advice.Of("correct it")}
	hosts := []Host{{URL: "https://n1:2379"}, {URL: "https://n2:2379", Problem: &down}}

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"warning": Report{Version: new("4.1.1"), User: "postgres", Hosts: hosts, Warnings: []Finding{down}, Patronictl: Trial{Result: succeeded}},
		"error":   Report{User: "postgres", Hosts: hosts[1:], Problem: &down, Patronictl: Trial{Result: notTried}},
		"login": Report{User: "postgres", Problem: &rejected, Patronictl: Trial{Result: notTried},
			path: "patroni.yml", otherPassword: "/etc/patroni/etcd/password"},
	})
}

func TestFileWithOtherPassword(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "password")
	var ca setting
	ca.Value = filepath.Join(dir, "ca.pem")
	target := target{section: "etcd3", password: "old", config: config{"etcd3.cacert": ca}}

	for content, want := range map[string]string{"new\n": file, "old\n": "", "": ""} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := target.fileWithOtherPassword(); got != want {
			t.Errorf("with %q in the file, got %q, want %q", content, got, want)
		}
	}
}
