package render

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// restartLines lists the members that need a restart, with the reasons.
func restartLines(s joiner.Status) (lines []string) {
	for _, m := range s.Cluster.Members {
		if reasons := s.Restarts[m.ID]; len(reasons) > 0 {
			lines = append(lines, fmt.Sprintf("member %s (%q) needs a restart: %s", m.ID, m.Name, strings.Join(reasons, "; ")))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return append(lines, format.HintLabel+"on each of these hosts, run: "+RestartCommand(s)+"; with a secret, add --all and run it on any one host")
}

// RestartCommand returns the command that restarts one host's etcd if its settings have changed.
func RestartCommand(s joiner.Status) string {
	if s.Voters < 3 {
		return "elastic-etcd restart --if-changed --yes"
	}
	return "elastic-etcd restart --if-changed"
}
