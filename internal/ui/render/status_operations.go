package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// This file draws the unfinished operations that status shows at a terminal.

var rolloutStates = map[rollout.State]screen.Cell{
	"":                {Text: "has not reported"},
	rollout.Ready:     {Text: "waiting"},
	rollout.Acting:    {Text: "in progress"},
	rollout.Done:      {Text: "done", Style: screen.Good},
	rollout.Unchanged: {Text: "nothing to do", Style: screen.Good},
	rollout.Unable:    {Text: "cannot do it", Style: screen.Bad},
	rollout.Failed:    {Text: "failed", Style: screen.Bad},
}

func drawRollout(p *screen.Page, progress *rollout.Progress, c joiner.Cluster) {
	if progress == nil {
		return
	}

	order := progress.Order
	p.Heading(fmt.Sprintf("Rolling operation %q, started from %s", order.Title, hostIn(c, order.By)))
	if order.Task == (rollout.Task{}) {
		return
	}

	t := screen.Table{Columns: make([]screen.Column, 2)}
	for _, m := range rollout.ByName(c.Members) {
		report := progress.Reports[m.ID]
		state := cmp.Or(rolloutStates[report.State], screen.Cell{Text: string(report.State)})
		if report.Why != "" && !report.State.Finished() {
			state.Text += ": " + report.Why
		}
		t.Rows = append(t.Rows, []screen.Cell{{Text: MemberName(c, m.ID)}, state})
	}

	p.Text("current step: " + order.Task.String())
	p.Table(t)
}

func (s StatusExtras) drawRotation(p *screen.Page, c joiner.Cluster) {
	if s.Progress == nil {
		return
	}

	t := screen.Table{Columns: []screen.Column{{Heading: "NAME"}, {Heading: "TRUSTS"}, {Heading: "SIGNS WITH"}, {Heading: "HTTP"}}}
	byName := func(a, b rotation.Member) int { return cmp.Compare(a.Name, b.Name) }
	for _, m := range slices.SortedStableFunc(slices.Values(s.Members), byName) {
		t.Rows = append(t.Rows, plainRow(MemberName(c, m.ID), secretCells(m)...))
	}

	p.Heading(s.Progress.Title())
	p.Table(t)

	p.Gap()
	for _, line := range s.Advice {
		if line.HasCommand() {
			p.Command(line.String())
		} else {
			p.Advice(line)
		}
	}
}

func drawElection(p *screen.Page, e patroni.Election) {
	p.Heading("A restore or recovery has held the election of Patroni " + e.Cluster.Dir + ":")
	p.Text(e.Reason)

	t := screen.Table{Columns: []screen.Column{{Heading: "NODE"}, {Heading: "STATE"}, {Heading: "TIMELINE"}, {Heading: "POSITION"}}}
	for _, n := range e.Nodes {
		timeline, position := walCells(n)
		t.Rows = append(t.Rows, plainRow(n.Name, n.State, timeline, position))
	}

	p.Gap()
	p.Table(t)

	p.Gap()
	lines, command := e.Advice()
	for i, line := range lines {
		alternative, isCommand := strings.CutPrefix(line, patroni.CommandIndent)
		switch {
		case i == 0:
			p.Hint(advice.Text(line))
		case isCommand:
			p.Command(alternative)
		default:
			p.Text(line)
		}
	}

	p.Command(command)
}

func plainRow(name string, texts ...string) []screen.Cell {
	row := []screen.Cell{{Text: name}}
	for _, text := range texts {
		row = append(row, screen.Cell{Text: text})
	}
	return row
}
