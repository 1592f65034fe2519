package hookunits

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
	RecordedScope hookstate.Scope // "" unless this unit owns the timers
	// TimersServeOtherUnit means that the timers work for another unit, which still has its hook or its configuration.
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
	case f.IsAdopted:
		return hookstate.Enabled
	case !f.HasSecret:
		return ""
	case f.HasStarted:
		return hookstate.Renewal
	}
	return hookstate.All
}

// timersOf returns the timers of a scope. The generator adds that of the frequent snapshots.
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

// IsOutdated reports whether the next start would give the hook of a configuration other timers. conf may be nil.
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

// addingFlags make the generator add units or priorities.
var addingFlags = []string{"group", "priority", "snapshot-every"}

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

	if !u.ShowsApply() {
		in.Wrapper = conf.HookWrapper()
	}
	return in
}
