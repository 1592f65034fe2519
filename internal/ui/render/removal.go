package render

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// RemovalDryRun is the output of evict --dry-run and leave --dry-run. The reason why a removal is impossible is also
// reported as the command's error, so only the details repeat it.
type RemovalDryRun struct {
	Plans []joiner.Plan `json:"plans"`
	// PatroniWait is how long leave would wait before its first step.
	PatroniWait int `json:"patroni_wait_seconds,omitzero"`
}

// Outcome returns the plan with which the command would exit.
func (r RemovalDryRun) Outcome() joiner.Plan { return r.Plans[len(r.Plans)-1] }

// Draw shows the steps that matter to an operator.
func (r RemovalDryRun) Draw(p *screen.Page) {
	var steps []screen.Step
	if r.PatroniWait > 0 {
		wait := time.Duration(r.PatroniWait) * time.Second
		steps = append(steps, screen.Step{Text: fmt.Sprintf("waiting %s until Patroni knows the other members", wait)})
	}

	for _, plan := range r.Plans {
		if plan.Step.Changes() && !plan.Step.IsBookkeeping() {
			text, _ := plan.Summary()
			steps = append(steps, screen.Step{Text: text})
		}
	}

	succeeds := r.Outcome().Exit == joiner.ExitDone
	switch {
	case succeeds && len(steps) == 0:
		text, _ := r.Outcome().Summary()
		p.Styled(screen.Good, text)
	case succeeds:
		p.Styled(screen.Good, "The removal is safe. Its steps would be:")
	case len(steps) > 0:
		p.Styled(screen.Caution, "The removal would stop after these steps:")
	}

	p.Indent(func() { p.Steps(steps...) })
	p.Text("Nothing was changed.")
	p.Details(func() { Steps{Plans: r.Plans}.Draw(p) })
}
