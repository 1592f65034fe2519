package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/recovery"
)

func (a *app) recoverPlan() *cli.Command {
	return a.command(&cli.Command{
		Name:      "plan",
		Usage:     "find the newest data, and say what is lost and what to do",
		UsageText: "elastic-etcd recover plan [--lost NAMES] [--out FILE] [-o text|json] FILE...",
		Description: `The files are those of elastic-etcd recover collect. It asks no host and changes none. The
plan is written to a file for the chosen host.

Name each member whose disk is lost for good with --lost. Another one could have newer data.

EXAMPLE:
   elastic-etcd recover plan --lost=n2,n3 n1.json`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.StringFlag{Name: "lost", Usage: "`names` or IDs of the members whose data is lost for good, comma-separated"},
			&cli.BoolFlag{Name: "from-learner", Usage: "recover from a learner if that has the newest data"},
			&cli.StringFlag{Name: "out", Usage: "write the plan to this `file` (default: recovery-ID.json, or standard output with -o json)"},
		},
		Action: a.planRecovery,
	})
}

func (a *app) planRecovery(_ context.Context, c *cli.Command) error {
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	survivors, err := readSurvivors(c.Args().Slice())
	if err != nil {
		return err
	}
	plan, err := recovery.Choose(survivors, recovery.Options{Lost: list(c.String("lost")), Learner: c.Bool("from-learner")})
	var refused *recovery.Refusal
	switch {
	case errors.As(err, &refused):
		return a.refusePlan(c, *refused, asJSON)
	case err != nil:
		return exit.Unexpected(err)
	case asJSON:
		return a.write(c, "the plan", plan)
	}
	return a.showPlan(c, plan)
}

// refusePlan also prints the refusal for programs.
func (a *app) refusePlan(c *cli.Command, r recovery.Refusal, asJSON bool) error {
	if asJSON {
		if err := format.WriteJSON(a.stdout, r); err != nil {
			return exit.Unexpected(err)
		}
	}
	return a.refuseRecovery(c, r)
}

// showPlan writes the plan to its file first: the text says what to do with it.
func (a *app) showPlan(c *cli.Command, plan recovery.Plan) error {
	file := c.String("out")
	if file == "" {
		file = "recovery-" + plan.ID + ".json"
	}
	var b bytes.Buffer
	if err := format.WriteJSON(&b, plan); err != nil {
		return exit.Unexpected(err)
	}
	if _, err := generator.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(fmt.Errorf("%w: give another file with --out", err))
	}
	return a.deliver("the plan", []byte(format.PrintableLines(plan.Text(file))))
}

func readSurvivors(files []string) ([]recovery.Survivor, error) {
	if len(files) == 0 {
		return nil, exit.Usagef("give the files of elastic-etcd recover collect")
	}
	var all []recovery.Survivor
	for _, file := range files {
		b, err := boundedfile.Read(file)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		var s recovery.Survivor
		if err := json.Unmarshal(b, &s); err != nil || s.Format == 0 || s.Member == 0 {
			return nil, exit.Usagef("%s is not a file of elastic-etcd recover collect", file)
		}
		all = append(all, s)
	}
	return all, nil
}
