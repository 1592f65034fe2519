package etcdunit

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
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

// WireHook gives a unit with a hook the drop-in generator.HookName, and takes it from a unit without one. It reloads systemd
// unless that has no effect. flags are as for generator.Unit.HookWiring.
func (t *Target) WireHook(ctx context.Context, flags []string, logf func(string, ...any)) error {
	path := filepath.Join(filepath.Dir(t.DropIn), generator.HookName)
	isLoaded := slices.Contains(t.Unit.DropIns, path)
	if t.Wiring != ByHook && !isLoaded {
		return nil
	}

	changed, err := t.writeHookWiring(path, flags)
	isCurrent := isLoaded && !changed
	if err != nil || isCurrent || !t.reload {
		return err
	}

	if err := t.CheckReloadable(); err != nil {
		return err
	}
	if err := reloadWithRetry(ctx, t.Manager.Reload, MinReloadTimeout, logf); err != nil {
		return err
	}
	return t.readUnit(ctx)
}

func (t *Target) writeHookWiring(path string, flags []string) (changed bool, err error) {
	if t.Wiring != ByHook {
		return true, atomicfile.Remove(path)
	}

	binary, err := os.Executable()
	if err != nil {
		return false, err
	}

	content, err := t.Unit.HookWiring(binary, flags)
	if err != nil {
		return false, err
	}
	return atomicfile.Write(path, content, 0o644)
}

// HookConfig returns the configuration of a hook on a host without configuration files, or nil if there is no hook.
func (t *Target) HookConfig(root string) *conffile.Config {
	if t.Wiring != ByHook {
		return nil
	}
	return conffile.InHook(root, t.Name)
}

// OwnEtcdSettings returns etcd's settings with the member list that the operator has written beside a hook, and none
// for other units. A Start lacks that list after the first start, because each decision replaces or unsets it.
func (t *Target) OwnEtcdSettings() etcdconf.Config {
	if t.Wiring != ByHook {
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
