package render

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Steps is the output with -o json of a command that takes steps, or would.
type Steps struct {
	Plans []joiner.Plan `json:"plans"`
}

// StepsJSON prints steps for programs.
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

// Upgrade prints the answer of upgrade-check. As text it prints only a yes, because the reason for
// a no goes to the log.
func Upgrade(w io.Writer, plan joiner.Plan, asJSON bool) error {
	if asJSON {
		return StepsJSON(w, []joiner.Plan{plan})
	}
	if plan.Exit != joiner.ExitDone {
		return nil
	}
	lines := format.Printable(plan.Text) + "\n"
	if plan.Hint != "" {
		lines += "what to do: " + format.Printable(plan.Hint) + "\n"
	}
	_, err := io.WriteString(w, lines)
	return err
}
