package render

import (
	"cmp"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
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

// Repair is the output of repair. With --yes, it is printed only as JSON.
type Repair struct {
	Steps
	// Next has the command that confirms the repair or, after a repair, what to do next. The plans cannot say how to
	// confirm, because they predict a repair that has been confirmed.
	Next []advice.Step `json:"steps"`
}

// Draw shows the steps that matter to an operator.
func (r Repair) Draw(p *screen.Page) {
	var steps []string
	for _, plan := range r.Plans {
		switch {
		case plan.Step == joiner.StepEmit:
			steps = append(steps, "joining as a new member")
		case plan.Step == joiner.StepRemove:
			steps = append(steps, "removing the old member "+format.ShellWord(cmp.Or(plan.Member.Name, plan.Member.ID.String())))
		case plan.Step.Lasting() && plan.Step != joiner.StepAdd:
			text, _ := plan.Summary()
			steps = append(steps, text)
		}
	}

	p.Styled(screen.Good, "This host can be repaired, because the cluster has a quorum without it.")
	p.Text("The steps of the repair and of etcd's next start would be:")
	p.Indent(func() { p.Numbered(advice.Texts(steps...)...) })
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
