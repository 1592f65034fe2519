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
	command := "elastic-etcd restart --if-changed"
	if s.Voters < 3 {
		command += " --yes"
	}
	return append(lines, "what to do: on each of these hosts, run: "+command+"; with a secret, add --all and run it on any one")
}
