package clientcheck

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// Draw shows the verdict, what was tried, and the findings.
func (r Report) Draw(p *screen.Page) {
	p.Styled(styleOf(r.Problem == nil), r.verdict())
	if r.Problem == nil && r.Patronictl.Result == notTried {
		p.Text(notTriedText + r.Patronictl.Reason)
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
		r.Problem.draw(p, screen.Bad, "error:")
	}

	for _, warning := range r.Warnings {
		warning.draw(p, screen.Caution, "warning:")
	}
}

func (f Finding) draw(p *screen.Page, style screen.Style, label string) {
	p.Gap()
	p.Labeled(style, label, f.Place+": "+f.Text)
	p.Hint(f.Hint)
}

func styleOf(isOK bool) screen.Style {
	if isOK {
		return screen.Good
	}
	return screen.Bad
}
