package hookunits

// This file decides which timers a hook starts. A hook is "elastic-etcd apply" in a command that the operator has
// added to etcd's unit, such as ExecStartPre=. A host has one set of timers (maintain, snapshot and metrics), even if
// it runs several etcd units. Two terms follow from that:
//
//   - The owner is the one unit for which the timers work. The hooks of other units leave them alone.
//   - The scope says which timers the owner's hook starts. All is those that setup would enable. Renewal is only that
//     of maintain, which then just renews the certificates. Enabled is none, because the operator chooses them with
//     systemctl enable.
//
// Both are recorded in /var/lib/elastic-etcd, at the first start that has a scope.

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

const (
	maintainTimer = "elastic-etcd-maintain.timer"
	snapshotTimer = "elastic-etcd-snapshot.timer"
	metricsTimer  = "elastic-etcd-metrics.timer"
)

// Facts are what a hook knows of its host at a start.
type Facts struct {
	RecordedScope hookstate.Scope // from an earlier start; "" unless this unit is the owner
	// TimersServeOtherUnit means that the configuration files are for another unit, or that the owner is another unit
	// which still has its hook.
	TimersServeOtherUnit bool
	IsAdopted            bool // setup or adopt has written the configuration
	HasSecret            bool // one that issues certificates
	HasStarted           bool // elastic-etcd has started this unit's etcd before
}

// ScopeOf returns which timers a hook starts, or "" if it has nothing to do with them. The first answer is recorded and
// stays, so an upgrade of elastic-etcd begins neither snapshots nor defragmentations on a member that had none.
func ScopeOf(f Facts) hookstate.Scope {
	switch {
	case f.TimersServeOtherUnit:
		return ""
	case f.RecordedScope != "":
		return f.RecordedScope
	case f.IsAdopted: // that command has enabled the timers that the operator wants
		return hookstate.Enabled
	case !f.HasSecret: // there are no certificates that could expire
		return ""
	case f.HasStarted: // the member has run without timers, so add only what keeps its certificates valid
		return hookstate.Renewal
	}
	return hookstate.All
}

// timersOf returns the timers that a hook with this scope and these settings starts. The timer of the frequent
// snapshots (--snapshot-every) is not among them, because the systemd generator adds it.
func timersOf(scope hookstate.Scope, settings environ.Vars) []string {
	if scope == hookstate.Renewal {
		return []string{maintainTimer}
	}
	if scope != hookstate.All {
		return nil
	}

	timers := []string{maintainTimer}
	if !conffile.DeclinesSnapshots(settings) {
		timers = append(timers, snapshotTimer)
	}
	if settings.Get(environ.OfFlag("metrics-dir")) != "" {
		timers = append(timers, metricsTimer)
	}
	return timers
}

// IsOutdated reports whether the hook's settings have changed since its last start, so that the next start would run
// other timers, or save snapshots at another interval. conf may be nil.
func IsOutdated(conf *conffile.Config) bool {
	if !conf.HasHook() {
		return false
	}

	last, owner := hookstate.ReadGeneratorInput(conf.Root), hookstate.ReadOwner(conf.Root)
	if last.Unit != conf.Unit || owner.Unit != conf.Unit {
		return false
	}

	next := generatorInputFor(conf, generator.Unit{}, owner.Scope)
	interval := func(in hookstate.GeneratorInput) string {
		return slices.Concat(in.Flags, in.Environment).Get(environ.OfFlag("snapshot-every"))
	}
	return !slices.Equal(last.Timers, next.Timers) || interval(last) != interval(next)
}

// addingFlags make the generator add units or priorities. The scope Renewal withholds them, because it must change
// nothing but the certificates.
var addingFlags = []string{"group", "priority", "snapshot-every"}

// generatorInputFor returns the settings that the hook leaves in /run for the systemd generator, which cannot see the
// hook's flags otherwise. u is etcd's unit. The configuration files are omitted, because the generator reads them
// itself.
func generatorInputFor(conf *conffile.Config, u generator.Unit, scope hookstate.Scope) hookstate.GeneratorInput {
	isOmitted := func(variable string) bool {
		sets := func(flag string) bool { return strings.HasPrefix(variable, environ.OfFlag(flag)+"=") }
		return !strings.HasPrefix(variable, environ.Prefix) || (scope == hookstate.Renewal && slices.ContainsFunc(addingFlags, sets))
	}

	in := hookstate.GeneratorInput{Unit: conf.Unit, Timers: timersOf(scope, conf.Variables())}
	for _, layer := range conf.Stack() {
		switch layer.Origin {
		case conffile.FromHook:
			in.Flags = append(in.Flags, filter.Drop(layer.Vars, isOmitted)...)
		case conffile.FromUnit, conffile.FromDefaults:
			in.Environment = append(in.Environment, filter.Drop(layer.Vars, isOmitted)...)
		}
	}

	// If the unit's files do not show the call of apply, the generator looks for the program or the oneshot unit that
	// has made the call, to find out whether the hook is still there.
	if !u.ShowsApply() {
		in.Wrapper = conf.HookWrapper()
	}
	return in
}
