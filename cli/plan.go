package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// report is the JSON of plan. --observation reads it back.
type report struct {
	Policy      joiner.Policy      `json:"policy"`
	Observation joiner.Observation `json:"observation"`
	Plans       []joiner.Plan      `json:"plans"`
	// Warnings are problems that do not keep etcd from starting.
	Warnings []string `json:"warnings,omitempty"`
}

func newReport(p joiner.Policy, o joiner.Observation, plans []joiner.Plan) report {
	r := report{Policy: p, Observation: o, Plans: plans}
	if plans[len(plans)-1].Step == joiner.StepEmit {
		r.Warnings = joiner.Warnings(p, o)
	}
	return r
}

func (a *app) planCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "plan",
		Usage:     "print what would be done and why, and change nothing",
		UsageText: "elastic-etcd plan [-o text|json] [--unit UNIT] [options] " + globalOptions,
		Description: `On a configured host it plans the next start of etcd. Otherwise it plans for elastic-etcd
without a command, or with --unit for apply. The exit code is that of the last step.

EXAMPLE:
   elastic-etcd plan`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.StringFlag{Name: "unit", Usage: "plan for apply with this `unit`: its settings are the defaults of the flags", Sources: a.variable("unit")},
			a.configFlag(),
			&cli.BoolFlag{Name: "promotes", Usage: "plan for apply --promotes: join as a learner"},
			&cli.BoolFlag{Name: "standby", Usage: "plan for apply --standby: wait for a place in a full cluster", Sources: a.variable("standby")},
			&cli.StringFlag{Name: "observation", Usage: "decide on the observation in this `file`, the JSON of an earlier plan"},
		},
		Action: a.reading(a.plan),
	})
}

func (a *app) plan(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	show, known := map[string]func(io.Writer, report) error{"text": writePlanText, "json": writeJSON}[c.String("o")]
	if !known {
		return exit.Usagef("-o=%s is not text or json", c.String("o"))
	}
	r, err := a.makeReport(ctx, c)
	if err != nil {
		return err
	}
	if last := &r.Plans[len(r.Plans)-1]; a.host != nil && c.String("o") == "text" {
		last.Hint = inFile(last.Hint)
	}
	var b bytes.Buffer
	if err := show(&b, r); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := a.stdout.Write(b.Bytes()); err != nil {
		return exit.Unexpected(fmt.Errorf("write the plan: %w", err))
	}
	if code := r.Plans[len(r.Plans)-1].Exit; code != joiner.ExitDone {
		return exit.Silently(code)
	}
	return nil
}

func (a *app) makeReport(ctx context.Context, c *cli.Command) (report, error) {
	if file := c.String("observation"); file != "" {
		return replay(file)
	}
	t, err := a.runningTarget(ctx, c)
	if err != nil {
		return report{}, err
	}
	defer t.close()
	s, err := a.applied(c, t)
	if err != nil {
		return report{}, err
	}
	w, err := a.open(c, s)
	if err != nil {
		return report{}, err
	}
	defer w.close()
	if err := a.confineHost(c, w, rightsToWatch()); err != nil {
		return report{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	plans, o, err := joiner.Rehearse(ctx, s.policy, w)
	if err != nil {
		return report{}, exit.Unexpected(err)
	}
	return newReport(s.policy, o, plans), nil
}

// replay decides on the observation of an earlier plan.
func replay(file string) (report, error) {
	r, err := readRecord(file)
	if err != nil {
		return report{}, exit.Usagef("--observation: %w", err)
	}
	return newReport(r.Policy, r.Observation, joiner.Foresee(r.Policy, r.Observation)), nil
}

func writeJSON(w io.Writer, r report) error { return format.WriteJSON(w, r) }
