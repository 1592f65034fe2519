package render

import (
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Steps is the output of a command that performs steps, or would perform them in a dry run.
type Steps struct {
	Plans []joiner.Plan `json:"plans"`
	State format.State  `json:"state,omitzero"` // of a restore
}

// WriteText prints the steps that a command would take.
func (s Steps) WriteText(w io.Writer) error {
	var b strings.Builder
	writeNumbered(&b, s.Plans)
	_, err := io.WriteString(w, b.String())
	return err
}

// Draw implements screen.Drawer.
func (s Steps) Draw(p *screen.Page) {
	p.Heading("The plan")
	for i, plan := range s.Plans {
		p.Step(i+1, screen.Step{Text: plan.Text})
	}
}

// Upgrade returns the result of upgrade-check. Its text has only a positive result, because the reason for a negative one
// goes to the log.
func Upgrade(plan joiner.Plan) output.Result {
	var text string
	if plan.Exit == joiner.ExitDone {
		text = format.Printable(plan.Text) + "\n"
	}
	if plan.Exit == joiner.ExitDone && plan.Hint != "" {
		text += format.HintLabel + format.Printable(plan.Hint) + "\n"
	}
	return output.Drawn(text, Steps{Plans: []joiner.Plan{plan}}, upgradeVerdict(plan))
}
