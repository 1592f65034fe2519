package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// nextStart is host.Host.NextStart. It reads the configuration anew, because this process may be older
// than its last change. On a host without one, the flags of this command stand for those of the unit.
func (a *app) nextStart(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	conf, err := conffile.Read(a.hostRoot)
	switch {
	case a.host == nil || conf == nil:
		return a.startSettings(ctx, a.input(t.AtNextStart(nil), a.options.WithoutDeadAfter()), confload.Rehearsal)
	case err != nil:
		return settings.Settings{}, fmt.Errorf("%w: %s", host.ErrMistakes, format.OneLine(err))
	}
	if err := t.CheckLoadable(conf); err != nil {
		return settings.Settings{}, fmt.Errorf("%w: %w", host.ErrMistakes, err)
	}
	next := t.AtNextStart(conf)
	s, err := configuredSettingsWith(ctx, conf, next, variablesOfUnit(next, conf))
	return s, cmp.Or(next.CheckEnvironment(), conf.Locate(err))
}

// recordStart lets later commands compare the next start with this one. A decision that no start of
// the unit follows records nothing.
func recordStart(h *host.Host, t *etcdunit.Target) {
	starts := t.Unit.Deciding || (!t.Gates && !h.Last.Disk.Running)
	if t.Manager == nil || !starts {
		return
	}
	if err := restart.RecordStart(h, t); err != nil {
		h.Reporter.Log.Warnf("status will not be able to show whether this etcd needs a restart: %v", err)
	}
}

// restartReasons is restart.Reasons for a command that has closed its unit. Only root can read the
// record of a start.
func (a *app) restartReasons(ctx context.Context, h *host.Host) []string {
	if a.host == nil || os.Geteuid() != 0 {
		return nil
	}
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return nil
	}
	defer t.Close()
	return restart.Reasons(ctx, h, t)
}

// variablesOfUnit returns the variables of elastic-etcd that only the unit of etcd sets.
func variablesOfUnit(t *etcdunit.Target, conf *conffile.Config) (env environ.Vars) {
	configured := conf.Variables()
	for name, value := range t.Unit.OnlyRoots().Process().Environ {
		if _, set := configured.Lookup(name); !set && strings.HasPrefix(name, environ.Prefix) {
			env = append(env, name+"="+value)
		}
	}
	return env
}
