package setup

import (
	"context"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// installUnits gives a host without the package the timers and services of elastic-etcd, or updates them.
func (r *run) installUnits(ctx context.Context, plan unitcopy.Plan) error {
	r.report.Warnings = append(r.report.Warnings, plan.Warnings...)
	for _, path := range unitcopy.Paths(plan.Write) {
		r.report.recordChange(InstallUnit, path)
	}
	for _, path := range unitcopy.Paths(plan.Remove) {
		r.report.recordChange(RemoveUnit, path)
	}

	switch {
	case plan.IsEmpty():
		return nil
	case r.DryRun:
		r.systemd = withCopies{r.systemd, plan}
		return nil
	}

	if err := plan.Apply(); err != nil {
		return exit.WriteFailed(err)
	}

	return r.systemd.Reload(ctx)
}

// withCopies wraps systemd in a dry run, and pretends that the units of a plan exist.
type withCopies struct {
	systemd
	plan unitcopy.Plan
}

func (c withCopies) State(ctx context.Context, unit string) (generator.State, error) {
	state, err := c.systemd.State(ctx, unit)
	if state.Load == "not-found" && c.plan.Writes(unit) {
		return generator.State{Load: "loaded", Active: "inactive", File: "disabled"}, err
	}
	return state, err
}
