package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/unitfile"
)

// UnitOfHook returns the unit that apply configures if no unit is named. That is the unit of this process if it is about
// to start an etcd, and otherwise etcd.service.
func UnitOfHook(ctx context.Context) (string, error) {
	own := generator.OwnUnit()
	if own == "" || own == generator.DefaultUnit || !systemdRuns() {
		return generator.DefaultUnit, nil
	}

	// Without an answer, the default might be the wrong unit, and this one would start etcd without a decision.
	u, err := ownUnit(ctx)
	if err != nil {
		return "", err
	}

	startsEtcd := u.LooksLikeEtcd() || etcdconf.OfUnit(u, "").Program() != ""
	if u.CanBeHooked() && startsEtcd {
		return u.Name, nil
	}
	return generator.DefaultUnit, nil
}

// FindOneshot is for apply. It sets the wiring to ByHook if this process runs in a oneshot unit that etcd's unit pulls
// in, and has settings there that are not from the host's configuration.
func (t *Target) FindOneshot(ctx context.Context, hasOwnSettings func(generator.Unit) bool) {
	if !slices.Contains(t.Unit.Needs, generator.OwnUnit()) || t.Unit.HasWiring() {
		return
	}

	if u, _ := t.FindRunner(ctx); u.Oneshot && hasOwnSettings(u) {
		t.oneshot = &u
		t.Wiring = ByHook
	}
}

// Runner returns the unit in which the hook runs.
func (t *Target) Runner() generator.Unit { return *cmp.Or(t.oneshot, &t.Unit) }

// WireHook gives the unit the drop-in generator.HookName, or takes it away if o is nil. It then reloads systemd, if
// anything has changed and that does no harm.
func (t *Target) WireHook(ctx context.Context, o *generator.HookOptions, logf func(string, ...any)) error {
	if err := t.writeHookDropIn(o); err != nil || !t.needsReload || !t.MayReloadEarly() {
		return err
	}
	return t.ReloadIfNeeded(ctx, logf)
}

func (t *Target) writeHookDropIn(o *generator.HookOptions) error {
	path := filepath.Join(filepath.Dir(t.DropIn), generator.HookName)
	if o == nil {
		return t.writeDropIn(path, nil)
	}

	content, err := t.Unit.HookDropIn(*o)
	if err != nil {
		return err
	}
	return t.writeDropIn(path, content)
}

// YieldToHook is for the gate, on a host whose configuration files name no cluster and so only add to a hook. The
// generator should not have added the gate there, but at boot it cannot see a script on a disk that is mounted later.
// So YieldToHook reloads systemd, which runs the generator again. It reports whether the hook now decides this start.
func (t *Target) YieldToHook(ctx context.Context, files generator.Config, logf func(string, ...any)) bool {
	isGenerated := t.IsGate && t.Wiring == ByGenerator
	if !isGenerated || files.NamesCluster() || !t.Unit.ShowsApply() {
		return false
	}

	t.MarkChanged()
	err := t.ReloadIfNeeded(ctx, logf)
	return err == nil && t.Unit.HasDropIn(generator.HookConfigName)
}

// CheckCertsShared refuses a hook that would issue certificates into a temporary file system, where etcd cannot find them.
// The prefix + does not lift TemporaryFileSystem=. tlsDir is "" for the default directory.
func (t *Target) CheckCertsShared(tlsDir string) error {
	dir := cmp.Or(tlsDir, string(t.CertsDir))
	isInDir := func(flag string) bool { return hasDirPrefix(cmp.Or(t.next.Get(flag), dir), dir) }
	if !isInDir("cert-file") && !isInDir("peer-cert-file") { // the unit has its own
		return nil
	}

	e := t.Runner().Execution
	shared := slices.Concat(e.Managed, filter.Drop(e.Mounted, func(dir string) bool { return slices.Contains(e.Emptied, dir) }))
	contains := func(parent string) bool { return hasDirPrefix(dir, parent) }
	i := slices.IndexFunc(e.Emptied, contains)
	if i < 0 || slices.ContainsFunc(shared, contains) {
		return nil
	}

	bound := cmp.Or(tlsDir, statedir.Dir) // the timers need the rest of that, too
	return exit.Refused(fmt.Errorf("TemporaryFileSystem=%s hides %s from the hook of %s, despite the prefix +", e.Emptied[i], bound, t.Name)).
		WithHintf("add BindPaths=%s to the unit, and run: `mkdir -p %s && systemctl daemon-reload`", bound, bound)
}

// hasDirPrefix reports whether path is dir or below it. Unlike fspath.IsBelow, it cleans neither of them.
func hasDirPrefix(path, dir string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}

// OwnEtcdSettings returns etcd's settings with the member list that the operator has written beside a hook, and none
// for other units. A Start lacks that list after the first start, because each decision replaces or unsets it.
func (t *Target) OwnEtcdSettings() etcdconf.Config {
	if t.Wiring != ByHook || t.oneshot != nil {
		return etcdconf.Config{}
	}

	u := t.Unit
	u.Unset = nil
	return etcdconf.OfUnit(u, t.ownEnvFile())
}

// hasListInEnvironment reports whether the unit of a hook sets its member list with Environment=. The decision then has to go
// into an environment file, because systemd reports only the last Environment= of a variable, and the next start would not find
// the list.
func (t *Target) hasListInEnvironment() bool {
	variable := unitfile.Variable("initial-cluster")
	if t.Wiring != ByHook || t.Unit.Environment[variable] == "" {
		return false
	}

	lastDecision, _ := boundedfile.Read(t.DropIn) // there is none before the first start
	return !strings.Contains(string(lastDecision), variable+"=")
}
