package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func TestRenewsDespiteInvalidMaintenanceOption(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "secret")
	if err := os.WriteFile(file, []byte(secret.New().Reveal()), 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := elastic(t, nil, "maintain", "--config=no", "--defrag-hours=2-5am", "--secret-file="+file, "--address=127.0.0.1", "--data-dir="+dir+"/data")
	if _, err := os.Stat(dir + "/data.tls/member.pem"); code != 2 || err != nil {
		t.Errorf("exit code %d, %v: %s", code, err, stderr)
	}
}
