package adopt

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// runningUnit returns the unit with the given name. If name is empty, it returns the only unit that runs an etcd.
func runningUnit(ctx context.Context, name string) (*etcdunit.Target, error) {
	if !generator.Booted() {
		return nil, exit.Refused(errors.New(`adopt configures a systemd unit, but systemd does not run this host: see "Adopt a running cluster" in the manual`))
	}

	if name == "" {
		var err error
		if name, err = findUnit(ctx); err != nil {
			return nil, err
		}
	}

	t, err := etcdunit.Named(ctx, name)
	if err == nil && !t.Unit.Up {
		t.Close()
		if t.IsBlocked() {
			return nil, exit.NotNow(advice.Errorf("%[1]s is blocked from starting, and adopt needs a running member: "+
				"run `elastic-etcd doctor --unit=%[1]s`", name))
		}
		return nil, notRunning(name, etcdproc.Servers(""))
	}

	return t, err
}

// notRunning does not advise to start the unit while an etcd runs outside it, because that may be the same member.
func notRunning(unit string, others []etcdproc.Server) error {
	others = slices.DeleteFunc(others, func(s etcdproc.Server) bool { return s.Unit == unit || s.InContainer() })
	if len(others) > 0 {
		return exit.NotNow(advice.Errorf("%s is not running, but etcd runs as %s: "+
			"if you mean that etcd, run `elastic-etcd adopt`; otherwise run `systemctl start %s`",
			unit, etcdproc.Describe(others), unit))
	}

	return exit.NotNow(advice.Errorf("%s is not running, "+
		"and adopt needs a running member to learn about the cluster: run `systemctl start %s`", unit, unit)).
		WithHintf("if it may have lost its data, or does not start, first run: `elastic-etcd doctor --unit=%s`", unit)
}

func findUnit(ctx context.Context) (string, error) {
	m, err := generator.Connect(ctx)
	if err != nil {
		return "", exit.Unexpected(err)
	}
	defer m.Close()

	units, err := firstaid.RunningUnits(ctx, m)
	if err != nil {
		return "", exit.Unexpected(err)
	}

	switch len(units) {
	case 0:
		if err := etcdproc.WithoutUnit(); err != nil {
			return "", err
		}
		return "", exit.NotNow(errors.New("no unit of this host runs an etcd, " +
			"and adopt needs a running member to learn about the cluster: start etcd, or pass --unit=UNIT")).
			WithHintf("to see why etcd is down, and how to start it safely, run: `elastic-etcd doctor`")
	case 1:
		return units[0], nil
	}

	return "", exit.Usagef("several units run an etcd, but a host can have only one configuration: pass --unit=%s", strings.Join(units, " or --unit="))
}
