package render

import (
	"cmp"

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

// Draw lists every step with its reason code, including those that only take or release a lock.
func (s Steps) Draw(p *screen.Page) {
	table := screen.Table{Columns: []screen.Column{{Heading: "STEP"}, {Heading: "REASON"}, {Heading: "DESCRIPTION"}}}
	for _, plan := range s.Plans {
		row := []screen.Cell{{Text: string(plan.Step)}, {Text: string(plan.Reason)}, {Text: plan.Text}}
		table.Rows = append(table.Rows, row)
		if len(plan.Witnesses) > 0 {
			table.Rows = append(table.Rows, []screen.Cell{{}, {}, {Text: "according to " + plan.Witnesses.String()}})
		}
	}

	p.Heading("All steps")
	p.Table(table)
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
	p.Details(func() { r.Steps.Draw(p) })
}

// Upgrade returns the result of upgrade-check.
func Upgrade(plan joiner.Plan) output.Result {
	return output.Drawn(Steps{Plans: []joiner.Plan{plan}}, upgradeVerdict(plan))
}
