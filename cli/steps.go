package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// finish ends a command that takes steps, as host.finish does. With -o json it prints
// them. The last one says how the run ended.
func (a *app) finish(w *host, plan joiner.Plan) error {
	end := w.finish(plan)
	if a.common.format != "json" {
		return end
	}
	if err := stepsJSON(a.stdout, append(w.taken, plan)); err != nil {
		return exit.Unexpected(fmt.Errorf("write the steps: %w", err))
	}
	return end
}

// stepsFormat returns the function that prints steps as -o says.
func (a *app) stepsFormat() (func(io.Writer, []joiner.Plan) error, error) {
	asJSON, err := a.wantsJSON()
	if asJSON {
		return stepsJSON, err
	}
	return printSteps, err
}

// shownSteps is the output with -o json of a command that takes steps, or would.
type shownSteps struct {
	Plans []joiner.Plan `json:"plans"`
}

func stepsJSON(w io.Writer, steps []joiner.Plan) error { return format.WriteJSON(w, shownSteps{steps}) }

// printSteps prints the steps that a command would take.
func printSteps(w io.Writer, steps []joiner.Plan) error {
	var b strings.Builder
	writeNumbered(&b, steps)
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	return nil
}
