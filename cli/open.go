package cli

import (
	"cmp"
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

func (a *app) logger() (*logrus.Logger, error) { return logging.New(a.logOptions, a.stderr) }

// open connects a command to this host and its cluster.
func (a *app) open(s settings.Settings) (*host.Host, error) {
	log, err := a.logger()
	if err != nil {
		return nil, err
	}
	for _, warning := range s.Warnings {
		log.Warn(warning)
	}
	if warning := s.IgnoredSecret.Warning; warning != "" {
		log.Warn(warning)
	}
	r := logging.NewReporter(log)
	r.History = decisionlog.NewRecorder(s.HistoryDir, version(), log)
	if conf, _ := conffile.Read(a.hostRoot); conf != nil {
		r.Configured = true
	}
	h, err := host.New(s, r)
	if err != nil {
		return nil, err
	}
	h.NextStart, h.Root = a.nextStart, a.hostRoot
	return h, nil
}

// openToStart is open for the start of a unit, and for its plan, which so makes the same checks.
func (a *app) openToStart(s settings.Settings, t *etcdunit.Target) (*host.Host, error) {
	h, err := a.open(s)
	if err != nil {
		return nil, err
	}
	h.Deliverable = func() error { return t.Deliverable(s.FounderConfig()) }
	return h, nil
}

// etcdUnit returns the unit that runs etcd. It asks systemd only if --unit or the configuration of
// the host names one. Without a unit, etcd's configuration file stands in for it.
func (a *app) etcdUnit(ctx context.Context) (t *etcdunit.Target, err error) {
	switch {
	case a.host != nil:
		t, err = etcdunit.Configured(ctx, a.host)
	case a.common.unit == "":
		return a.etcdWithoutUnit(), nil
	default:
		t, err = etcdunit.Named(ctx, a.common.unit)
	}
	if err != nil {
		return nil, err
	}
	if err := t.UseFile(a.common.etcdFile); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// etcdWithoutUnit returns the settings of an etcd that a script starts. ETCD_CONFIG_FILE may be meant
// for an etcd in a container, so it counts only if it can be read.
func (a *app) etcdWithoutUnit() *etcdunit.Target {
	t := etcdunit.OfFile(cmp.Or(a.common.etcdFile, a.env.Get("ETCD_CONFIG_FILE")))
	if a.common.etcdFile == "" && t.Etcd.Unread != nil {
		return etcdunit.OfFile("")
	}
	return t
}

// input returns what this command knows before it reads anything about etcd.
func (a *app) input(t *etcdunit.Target, o settings.Options) confload.Input {
	return confload.Input{Options: o, Env: a.env, Root: a.hostRoot, Unit: t, Logf: a.warnf, Provisional: a.host != nil && a.host.Provisional}
}

// warnf logs before the command has opened its host. A wrong flag of the log is reported then.
func (a *app) warnf(format string, args ...any) {
	if log, err := a.logger(); err == nil {
		log.Warnf(format, args...)
	}
}

// rehearsedSettings returns the settings of the next start of etcd, for a command that is not that start.
func (a *app) rehearsedSettings(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	return a.startSettings(ctx, a.input(t, a.options), confload.Rehearsal)
}

// markedSettings returns the settings of a start with the --new that setup has kept for it.
func (a *app) markedSettings(ctx context.Context, t *etcdunit.Target, purpose confload.Purpose) (settings.Settings, error) {
	in := a.input(t, a.options)
	in.Marked = true
	return a.startSettings(ctx, in, purpose)
}

// startSettings adds what only the start of a unit has. On a configured host, the generator makes
// elastic-etcd promote follow that start, so the host can join as a learner.
func (a *app) startSettings(ctx context.Context, in confload.Input, purpose confload.Purpose) (settings.Settings, error) {
	t := in.Unit
	t.Etcd.Vouched = a.wrapperPassesEnv
	s, err := confload.Resolve(ctx, in, purpose)
	s.Policy.Promotes = a.host != nil
	conf, _ := conffile.Read(a.hostRoot)
	s.Slips, s.Doubts = t.Slips(conf)
	s.Doubts = append(s.Doubts, s.Ignored...)
	s.LastStart = t.LastStart(s)
	if err != nil {
		return s, err
	}
	if doubt := t.Etcd.Doubt(s.FounderConfig()); doubt != "" {
		s.Doubts = append(s.Doubts, doubt)
	}
	return s, nil
}

// observerSettings returns the settings of a command that may run on any host that reaches the
// cluster.
func (a *app) observerSettings(ctx context.Context, o settings.Options) (settings.Settings, error) {
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return settings.Settings{}, err
	}
	defer t.Close()
	return confload.Resolve(ctx, a.input(t, o), confload.Observer)
}
