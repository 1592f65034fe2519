package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/environ"
)

// TestPasswordIsNotPrinted: neither the help page nor a plan shows a password.
func TestPasswordIsNotPrinted(t *testing.T) {
	t.Parallel()
	env := []string{"ELASTIC_ETCD_USER=root:hidden", environ.Password + "=hidden"}
	line := "-name=a -timeout=300ms -dead-after=200ms -etcd-version=any -v=9 -data-dir=" + t.TempDir() + " -discovery=" + deadDiscovery(t)
	for _, args := range []string{"--help", "plan --help", "plan -o=json " + line, "plan " + line, line, "-bogus"} {
		_, stdout, stderr := elastic(t, env, strings.Fields(args)...)
		if strings.Contains(stdout+stderr, "hidden") {
			t.Errorf("elastic-etcd %s prints the password:\n%s%s", args, stdout, stderr)
		}
	}
}
