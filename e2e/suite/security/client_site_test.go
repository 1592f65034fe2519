package security

import (
	"os/exec"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// typed runs commands on a host, in a shell with the variables that "client env" prints.
func typed(s *scenario.SecretCluster, h *cluster.Host, commands string) cluster.Result {
	s.Helper()
	if _, err := exec.LookPath("etcdctl"); err != nil {
		s.Skip("NOT TESTED: the printed commands need etcdctl (.ci/run installs it)")
	}
	return h.Shell(`eval "$(elastic-etcd client env ` + strings.Join(s.Flags(h), " ") + `)"; ` + commands).Wait()
}
