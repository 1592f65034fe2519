package render

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// RolloutText prints the rolling operation that is in progress, with the hosts grouped by their state. It prints nothing
// if p is nil.
func RolloutText(w io.Writer, p *rollout.Progress, s joiner.Status) error {
	if p == nil {
		return nil
	}

	text := fmt.Sprintf("\nrolling operation (order under way): %q, started from host %q\n", p.Order.Title, p.Order.By)
	if doc := newOrderJSON(p, s); doc.Task != nil {
		var states []rollout.State
		names := map[rollout.State][]string{}
		for _, h := range doc.Hosts {
			if names[h.State] == nil {
				states = append(states, h.State)
			}
			names[h.State] = append(names[h.State], fmt.Sprintf("%q", h.Name))
		}
		var parts []string
		for _, state := range states {
			parts = append(parts, fmt.Sprintf("%s: %s", state, strings.Join(names[state], ", ")))
		}
		text += format.Printable(fmt.Sprintf("  %s; %s", doc.Task, strings.Join(parts, "; "))) + "\n"
	}

	_, err := io.WriteString(w, text)
	return err
}

type orderJSON struct {
	Command string          `json:"command"`
	By      string          `json:"by"`
	Task    *rollout.Task   `json:"task"`
	Hosts   []orderHostJSON `json:"hosts"`
}

type orderHostJSON struct {
	ID    joiner.ID     `json:"id"`
	Name  string        `json:"name"`
	State rollout.State `json:"state"`
	Text  string        `json:"text"`
}

func newOrderJSON(p *rollout.Progress, s joiner.Status) *orderJSON {
	if p == nil {
		return nil
	}
	doc := &orderJSON{Command: p.Order.Title, By: p.Order.By, Task: format.OrNull(p.Order.Task)}
	for _, m := range rollout.ByName(s.Cluster.Members) {
		r := p.Reports[m.ID]
		doc.Hosts = append(doc.Hosts, orderHostJSON{m.ID, m.Name, cmp.Or(r.State, rollout.NoReport), r.Why})
	}
	return doc
}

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
