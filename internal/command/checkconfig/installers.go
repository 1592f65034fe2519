package checkconfig

import (
	"context"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// unitsThatMayInstall returns the units that may still run before etcd starts, such as a download or a mount.
func unitsThatMayInstall(ctx context.Context, t *etcdunit.Target) []string {
	if t.Manager == nil {
		return nil
	}

	units := slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.Unit.Needs, t.Unit.After))))
	return filter.Keep(units, func(unit string) bool {
		state, err := t.Manager.State(ctx, unit)
		return err == nil && mayInstall(unit, state, t.Unit)
	})
}

// mayInstall reports whether a dependency of etcd's unit has work ahead.
func mayInstall(unit string, s generator.State, etcd generator.Unit) bool {
	installsNothing := strings.HasPrefix(unit, "elastic-etcd") || strings.HasPrefix(unit, "network")
	switch {
	case installsNothing || s.Load != "loaded":
		return false
	case s.Queued || s.Active == "activating":
		return true
	}

	restartsWithEtcd := slices.Contains(etcd.Parts, unit)
	return slices.Contains(etcd.Needs, unit) && (s.Active != "active" || restartsWithEtcd)
}
