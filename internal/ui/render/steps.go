package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Steps is the -o json output of a command that performs steps, or would perform them in a dry run.
type Steps struct {
	Plans []joiner.Plan `json:"plans"`
}

// StepsJSON prints steps as JSON.
func StepsJSON(w io.Writer, steps []joiner.Plan) error { return format.WriteJSON(w, Steps{steps}) }

// StepsText prints the steps that a command would take.
func StepsText(w io.Writer, steps []joiner.Plan) error {
	var b strings.Builder
	writeNumbered(&b, steps)
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	return nil
}

// Upgrade prints the result of upgrade-check. In text form it prints only a positive result, because the reason for a
// negative one goes to the log.
func Upgrade(w io.Writer, plan joiner.Plan, asJSON bool) error {
	if asJSON {
		return StepsJSON(w, []joiner.Plan{plan})
	}
	if plan.Exit != joiner.ExitDone {
		return nil
	}
	lines := format.Printable(plan.Text) + "\n"
	if plan.Hint != "" {
		lines += format.HintLabel + format.Printable(plan.Hint) + "\n"
	}
	_, err := io.WriteString(w, lines)
	return err
}
