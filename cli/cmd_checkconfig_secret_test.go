package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestCheckDroppedSecret checks that a dropped secret in the secret file causes only a warning. The host works despite
// that line, so it must not make check-config fail, which would also fail setup and the Ansible role.
func TestCheckDroppedSecret(t *testing.T) {
	old := secret.New()
	ca, err := old.CA()
	if err != nil {
		t.Fatal(err)
	}
	root := configuredHost(t, map[string]string{
		"proc/cmdline":     "",
		"secret":           old.Reveal() + "\n" + secret.New().Reveal() + "\n",
		"tls/dropped.json": `{"dropped":[{"id":"` + ca.ID + `"}]}`,
		confFile: "ETCD_NAME=a\nETCD_DATA_DIR=$DIR/data\nETCD_INITIAL_ADVERTISE_PEER_URLS=https://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n" +
			"ELASTIC_ETCD_SECRET_FILE=$DIR/secret\nELASTIC_ETCD_TLS_DIR=$DIR/tls\n",
	})
	if err := os.Chmod(filepath.Join(root, "secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := onHost(t, root, nil, "check-config")
	if want := "warning: the secret " + ca.ID + " is ignored"; code != 0 || !strings.Contains(stdout, want) {
		t.Errorf("exit code %d, %s%s; want 0 and %s", code, stdout, stderr, want)
	}
}
