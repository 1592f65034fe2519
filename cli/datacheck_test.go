package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/exit"
)

// TestDataCheckConfigured follows the hint of a refusal: it sets the variable in the configuration
// of the host.
func TestDataCheckConfigured(t *testing.T) {
	dir := realData(t)
	if err := os.Truncate(filepath.Join(dir, "member/snap/db"), 4096); err != nil {
		t.Fatal(err)
	}
	conf := "ETCD_NAME=n3\nETCD_DATA_DIR=" + dir + "\nELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nELASTIC_ETCD_ETCD_VERSION=3.6.16\n"
	for setting, want := range map[string]struct {
		code int
		says string
	}{
		"":                               {78, "ELASTIC_ETCD_DATA_CHECK=warn"},
		"ELASTIC_ETCD_DATA_CHECK=warn\n": {0, "etcd decides whether it starts"},
		"ELASTIC_ETCD_DATA_CHECK=no\n":   {exit.CodeUsage, "is not refuse or warn"},
	} {
		code, stdout, stderr := onHost(t, configuredHost(t, map[string]string{confFile: conf + setting}), nil, "plan")
		if said := strings.Join(strings.Fields(stdout+stderr), " "); code != want.code || !strings.Contains(said, want.says) {
			t.Errorf("with %q: exit code %d, %s", setting, code, said)
		}
	}
}
