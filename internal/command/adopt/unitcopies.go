package adopt

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// planUnits returns the units to install, and adds them and the timers to the report.
func (c Command) planUnits(ctx context.Context, host confwrite.Host, draft *conffile.Config, report *Report) unitcopy.Plan {
	if leavesUnitsToHook(draft, host) {
		if c.All && !draft.HasAllTimers() {
			report.Timers = []string{maintainTimer, snapshotTimer}
		}
		return unitcopy.Plan{}
	}

	units := host.PrepareUnits()
	report.describeUnits(units)
	report.describeTimers(ctx, host, units, c.All)
	return units
}

// describeUnits adds the units of elastic-etcd that are to be written or removed.
func (r *Report) describeUnits(plan unitcopy.Plan) {
	r.InstalledUnits = unitcopy.Paths(plan.Write)
	r.RemovedUnits = unitcopy.Paths(plan.Remove)
	r.Warnings = append(r.Warnings, plan.Warnings...)
}

// installUnits gives a host without the package the timers and services of elastic-etcd, or updates them.
func installUnits(ctx context.Context, m etcdunit.Manager, plan unitcopy.Plan) error {
	if plan.IsEmpty() {
		return nil
	}

	if err := plan.Apply(); err != nil {
		return exit.WriteFailed(fmt.Errorf("the configuration was written, but not all units of elastic-etcd: %w", err))
	}

	if err := m.Reload(ctx); err != nil {
		return exit.Unexpected(err)
	}

	return nil
}
