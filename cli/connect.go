package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

// An opener resolves a command's settings from its flags and etcd's unit, and opens the host with them.
type opener func(context.Context, *etcdunit.Target) (*host.Host, error)

// connect opens etcd's unit, and then this host and its cluster. disconnect closes both.
func (a *app) connect(ctx context.Context, open opener) (h *host.Host, t *etcdunit.Target, disconnect func(), err error) {
	if t, err = a.etcdUnit(ctx); err != nil {
		return nil, nil, nil, err
	}
	if h, err = open(ctx, t); err != nil {
		t.Close()
		return nil, nil, nil, err
	}
	return h, t, func() { h.Close(); t.Close() }, nil
}

// asObserver returns the opener for a command that can run on any host that reaches the cluster. Unless
// needsData is set, the command continues if the user is not allowed to read the data directory.
func (a *app) asObserver(needsData bool) opener {
	return func(ctx context.Context, t *etcdunit.Target) (*host.Host, error) {
		s, err := confload.Resolve(ctx, a.settingsInput(t, a.options.WithoutDeadAfter()), confload.Observer)
		if err != nil {
			return nil, err
		}
		s.Etcd = etcdbin.Source{Given: true} // the version of this host's etcd does not matter
		s.SkipsDeniedData, s.FindsSuccessor = !needsData, true
		return a.open(s)
	}
}

// asMember returns the opener for a command that acts for this host's member while its etcd is running.
func (a *app) asMember(o settings.Options) opener {
	return func(ctx context.Context, t *etcdunit.Target) (*host.Host, error) {
		s, err := confload.Resolve(ctx, a.settingsInput(t, o), confload.Member)
		if err != nil {
			return nil, err
		}
		return a.open(s)
	}
}

// asMemberInUnit is asMember for a command that restarts etcd. It fails with errNoUnit if etcd does
// not run in a systemd unit.
func (a *app) asMemberInUnit(errNoUnit error) opener {
	return func(ctx context.Context, t *etcdunit.Target) (*host.Host, error) {
		if t.Manager == nil {
			return nil, errNoUnit
		}
		return a.asMember(a.options.WithoutDeadAfter())(ctx, t)
	}
}

// asNextStart returns the opener for a command that prepares the data for the next start of etcd. It
// resolves the settings of that start, and lets the function adjust change them.
func (a *app) asNextStart(adjust func(*settings.Settings)) opener {
	return func(ctx context.Context, t *etcdunit.Target) (*host.Host, error) {
		s, err := a.dryRunSettings(ctx, t)
		if err != nil {
			return nil, err
		}
		adjust(&s)
		return a.open(s)
	}
}

// openReadOnly connects as an observer, for a command that has no further use for etcd's unit.
func (a *app) openReadOnly(ctx context.Context, needsData bool) (*host.Host, error) {
	h, t, _, err := a.connect(ctx, a.asObserver(needsData))
	if err != nil {
		return nil, err
	}
	t.Close()
	return h, nil
}

// changeOwnMember makes and carries out a decision about this host's member, such as to leave. Unlike
// a start, it prints no configuration for etcd.
func (a *app) changeOwnMember(ctx context.Context, o settings.Options, decide host.Decision) error {
	return a.withOwnMember(ctx, o, func(h *host.Host, t *etcdunit.Target) error {
		if err := a.confineHost(h, rightsOfMember(h.Settings)); err != nil {
			return err
		}
		plan, err := h.RunAsMember(ctx, t, decide)
		if err != nil {
			return err
		}
		return a.reportResult(h, plan)
	})
}

// withOwnMember connects with the settings of this host's member, and calls the function work.
func (a *app) withOwnMember(ctx context.Context, o settings.Options, work func(*host.Host, *etcdunit.Target) error) error {
	h, t, disconnect, err := a.connect(ctx, func(ctx context.Context, t *etcdunit.Target) (*host.Host, error) {
		if _, err := a.wantsJSON(); err != nil {
			return nil, err
		}
		return a.asMember(o)(ctx, t)
	})
	if err != nil {
		return err
	}
	defer disconnect()
	a.revokeBootstrapPermit(h.Settings) // this covers promote, which runs after each start of etcd
	return work(h, t)
}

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

// openToStart is like open, for the start of a unit. The command plan uses it too, in order to make the
// same checks as the real start.
func (a *app) openToStart(s settings.Settings, t *etcdunit.Target) (*host.Host, error) {
	h, err := a.open(s)
	if err != nil {
		return nil, err
	}
	h.CheckConfigWritable = func() error { return t.CheckDeliverable(s.BootstrapConfig()) }
	return h, nil
}
