package render

import (
	"cmp"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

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

// RestartCommand returns the command that restarts one host's etcd if its settings have changed.
func RestartCommand(s joiner.Status) string {
	if s.Voters < 3 {
		return "elastic-etcd restart --if-changed --yes"
	}
	return "elastic-etcd restart --if-changed"
}
