package render

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// restartLines name the members that wait for a restart.
func restartLines(s joiner.Status) (lines []string) {
	for _, m := range s.Cluster.Members {
		if reasons := s.Restarts[m.ID]; len(reasons) > 0 {
			lines = append(lines, fmt.Sprintf("member %s (%q) waits for a restart: %s", m.ID, m.Name, strings.Join(reasons, "; ")))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return append(lines, "what to do: on each of these hosts, run: "+RestartCommand(s)+"; with a secret, add --all and run it on any one")
}

// RestartCommand restarts the etcd of one host if its settings have changed.
func RestartCommand(s joiner.Status) string {
	if s.Voters < 3 {
		return "elastic-etcd restart --if-changed --yes"
	}
	return "elastic-etcd restart --if-changed"
}
