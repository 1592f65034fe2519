package clientcheck

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Draw shows the verdict, what was tried, and the findings.
func (r Report) Draw(p *screen.Page) {
	p.Styled(styleOf(r.Problem == nil), r.verdict())
	if r.Problem != nil {
		p.Text(r.Problem.Place + ": " + r.Problem.Text)
	}
	if r.Problem == nil && r.Patronictl.Result == notTried {
		p.Text("Patroni itself was not tried, because " + r.Patronictl.Reason)
	}

	table := screen.Table{Columns: make([]screen.Column, 2)}
	addRow := func(tried, result string, isOK bool) {
		table.Rows = append(table.Rows, []screen.Cell{{Text: tried}, {Text: result, Style: styleOf(isOK)}})
	}

	for _, h := range r.Hosts {
		if works(h) {
			addRow(h.URL, "ok", true)
		} else {
			addRow(h.URL, fmt.Sprintf("failed (%s)", h.Problem.Cause), false)
		}
	}

	if result := r.Patronictl.Result; result != notTried {
		addRow("patronictl list", string(result), result == succeeded)
	}

	p.Gap()
	p.Table(table)

	if r.Problem != nil {
		p.WhatToDo(r.steps()...)
	}

	for _, warning := range r.Warnings {
		p.Gap()
		p.Labeled(screen.Caution, "warning:", warning.Place+": "+warning.Text)
		p.Hint(warning.Hint)
	}
}

// steps says how to remove the problem.
func (r Report) steps() []advice.Advice {
	steps := r.Problem.Hint.AsSteps()
	if r.otherPassword != "" {
		steps = []advice.Advice{advice.Of("put the password from %s, which client add has written, into %s. "+
			"Check the username too.", r.otherPassword, r.Problem.Place)}
	}

	if r.path != "" {
		steps = append(steps, advice.Of("check again: `elastic-etcd client check %s`", r.path))
	}
	if r.hasBadLogin() {
		steps = append(steps, advice.Of("if the login still fails, see on a member which users etcd has: "+
			"`elastic-etcd client list`").On(advice.AnyMember))
	}
	return steps
}

func styleOf(isOK bool) screen.Style {
	if isOK {
		return screen.Good
	}
	return screen.Bad
}
