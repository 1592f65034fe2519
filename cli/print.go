package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// decideAndPrint runs without a command name: it decides, changes the membership if
// needed, and prints the configuration.
func (a *app) decideAndPrint(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	out, err := readOutput(c)
	if err != nil {
		return err
	}
	s, err := a.readSettings(c)
	if err != nil {
		return err
	}
	if err := a.printableAtAll(out, s); err != nil {
		return err
	}
	w, err := a.open(c, s)
	if err != nil {
		return err
	}
	defer w.close()
	if err := a.confineHost(c, w, rightsToStart(s)); err != nil {
		return err
	}
	w.deliverable = func() error { return readable(a.stdout) }
	return a.print(ctx, w, out)
}

func (a *app) print(ctx context.Context, w *host, out output) error {
	plan, err := w.start(ctx)
	if err != nil {
		return err
	}
	if plan.Step != joiner.StepEmit {
		return w.finish(plan)
	}
	artefact, err := unitfile.Render(out.format, *plan.Config, out.options)
	if err != nil {
		return exit.Refused(err)
	}
	if err := a.deliver("the configuration", artefact); err != nil {
		return err
	}
	w.settle(ctx, plan)
	return w.finish(plan)
}

// output is the format of the configuration.
type output struct {
	format  unitfile.Format
	options unitfile.Options
}

func readOutput(c *cli.Command) (output, error) {
	format, err := unitfile.ParseFormat(c.String("o"))
	if err != nil {
		return output{}, exit.Usagef("-o: %w", err)
	}
	requires := c.String("requires")
	if requires != "yes" && requires != "no" {
		return output{}, exit.Usagef("-requires=%s is not yes or no", requires)
	}
	return output{format, unitfile.Options{Export: c.Bool("export"), Requires: requires == "yes"}}, nil
}

// printableAtAll fails before any change if the configuration cannot be printed, or if
// the environment would override it.
func (a *app) printableAtAll(out output, s settings) error {
	if _, err := unitfile.Render(out.format, own(s), out.options); err != nil {
		return exit.With(exit.CodeUsage, err)
	}
	if err := unitfile.Conflicts(out.format, a.env, own(s)); err != nil {
		return exit.Refused(err)
	}
	return nil
}

// own returns the longest configuration that etcd may get, as far as it is known now:
// that of a founder.
func own(s settings) joiner.EtcdConfig {
	p := s.policy
	return joiner.EtcdConfig{
		Name: p.Name, DataDir: p.DataDir, WALDir: p.WALDir,
		InitialAdvertisePeerURLs: p.PeerURLs,
		InitialCluster:           []joiner.Peer{{Name: p.Name, URLs: p.PeerURLs}},
		InitialClusterState:      joiner.StateNew,
		InitialClusterToken:      s.sources.founding.token,
	}
}
