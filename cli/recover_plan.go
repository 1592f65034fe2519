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

type recoverPlanCmd struct {
	*app
	lost, out   string
	fromLearner bool
}

func recoverPlanCommand(a *app) *cli.Command {
	cmd := &recoverPlanCmd{app: a}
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
			a.formatFlag(),
			&cli.StringFlag{Name: "lost", Destination: &cmd.lost, Usage: "`names` or IDs of the members whose data is lost for good, comma-separated"},
			&cli.BoolFlag{Name: "from-learner", Destination: &cmd.fromLearner, Usage: "recover from a learner if that has the newest data"},
			&cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "write the plan to this `file` (default: recovery-ID.json, or standard output with -o json)"},
		},
		Action: cmd.run,
	})
}

func (cmd *recoverPlanCmd) run(_ context.Context, c *cli.Command) error {
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	survivors, err := readSurvivors(c.Args().Slice())
	if err != nil {
		return err
	}
	plan, err := recovery.Choose(survivors, recovery.Options{Lost: list(cmd.lost), Learner: cmd.fromLearner})
	var refused *recovery.Refusal
	switch {
	case errors.As(err, &refused):
		return cmd.refuse(*refused, asJSON)
	case err != nil:
		return exit.Unexpected(err)
	case asJSON:
		return cmd.writeJSON(cmd.out, "the plan", plan)
	}
	return cmd.showPlan(plan)
}

// refuse also prints the refusal for programs.
func (cmd *recoverPlanCmd) refuse(r recovery.Refusal, asJSON bool) error {
	if asJSON {
		if err := format.WriteJSON(cmd.stdout, r); err != nil {
			return exit.Unexpected(err)
		}
	}
	return cmd.refuseRecovery(r)
}

// showPlan writes the plan to its file first: the text says what to do with it.
func (cmd *recoverPlanCmd) showPlan(plan recovery.Plan) error {
	file := cmd.out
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
	return cmd.deliver("the plan", []byte(format.PrintableLines(plan.Text(file))))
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
