package setup

// A new host takes over what the members set for themselves: see clusterconf.Heir.

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// inherits reports whether this run inherits. By default only the first run on a host does, and not if its command line
// seems to come from a machine image. If each new host inherited from its predecessors, a new image could never get rid
// of a setting.
func (r *run) inherits(vars environ.Vars) bool {
	if r.Inherit != "" {
		return r.Inherit == "yes"
	}

	hasToken := vars.Get(environ.OfFlag("discovery")) != "" || vars.Get(environ.OfFlag("discovery-token")) != ""
	isImage := r.NoBlock || r.settings.Policy.Group || hasToken
	return r.choices.IsFirst && !isImage
}

// planInheritance gives the draft what the host is to inherit. If no cluster answers, that is left to the join or the restore.
func (r *run) planInheritance(ctx context.Context, draft *conffile.Config) error {
	planned := &draft.Cluster.Inherited
	if r.Inherit == "no" || r.choices.IsFirst { // the host may have been in another cluster
		*planned = clusterconf.Inheritance{}
	}

	if !r.inherits(draft.Variables()) {
		return nil
	}

	planned.Due = true
	if r.New || r.NoStart {
		return nil
	}

	s, err := r.check.Settings(ctx, draft)
	if err != nil {
		return err
	}

	if value := r.Flags["auto-compaction"]; value != "" && s.HostValues != nil { // even if it equals the default of setup
		s.HostValues[clusterconf.CompactionRetention] = clusterconf.HostValue{Value: value, Source: clusterconf.FromHost}
	}

	inherited, warnings := r.askMembers(ctx, s)
	planned.Due = inherited.Due
	if !inherited.IsEmpty() {
		*planned = inherited
	}

	for _, w := range warnings {
		r.report.warn(w.String())
	}

	return nil
}

// askMembers returns an inheritance that is still due if it cannot read the members' reports.
func askMembers(ctx context.Context, s settings.Settings) (clusterconf.Inheritance, []advice.Warning) {
	due := clusterconf.Inheritance{Due: true}
	s.WaitsForAllAddresses = true
	h, err := openQuietly(s)
	if err != nil {
		return due, nil
	}
	defer h.Close()

	status, _, _ := h.Observe(ctx) // the start reports any error
	if !status.Quorum || !host.CanUseKeys(status.Cluster) {
		return due, nil
	}

	stored, err := h.SettingsStore(status.Cluster).Read(ctx, clusterconf.Copy{})
	if err != nil {
		return due, nil
	}

	return h.PlanInheritance(ctx, status, stored)
}

// checkDraft validates the draft. It gives up the inheritance if etcd can start only without it.
func (r *run) checkDraft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) error {
	warnings, err := r.check.CheckDraft(ctx, draft, t)
	if err != nil && !draft.Cluster.Inherited.IsEmpty() {
		r.report.warnf("this host inherits nothing from the members, because etcd would not start with their settings: %s", format.OneLine(err))
		draft.Cluster.Inherited = clusterconf.Inheritance{}
		warnings, err = r.check.CheckDraft(ctx, draft, t)
	}

	r.report.warn(warnings...)
	r.cluster = draft.Cluster
	return err
}

// saveInheritance writes what planInheritance has chosen. A later run without --inherit leaves the file to the other commands.
func (r *run) saveInheritance() error {
	if !r.choices.IsFirst && r.Inherit == "" {
		return nil
	}

	before, _ := r.cluster.File.Inherited() // a damaged file is replaced
	after := r.cluster.Inherited
	switch {
	case maps.Equal(before.Values, after.Values) && before.Listeners == after.Listeners:
	case after.IsEmpty():
		r.report.recordChange(Disinherit, strings.Join(before.Describe(), ", "))
	default:
		r.report.recordChange(Inherit, strings.Join(after.Describe(), ", "))
	}

	if r.DryRun {
		return nil
	}

	if err := r.cluster.File.SaveInherited(after); err != nil {
		return exit.WriteFailed(err)
	}

	return nil
}

// changesInheritance reports whether this run adds or removes inherited settings.
func (r Report) changesInheritance() bool {
	return slices.ContainsFunc([]Action{Inherit, Disinherit}, r.hasAction)
}
