package cli

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/etcdbin"
)

func (a *app) logger() (*logrus.Logger, error) { return newLogger(a.logOptions, a.stderr) }

// open connects a command to this host and its cluster.
func (a *app) open(s settings) (*host, error) {
	log, err := a.logger()
	if err != nil {
		return nil, err
	}
	r := newReporter(log)
	r.history = newRecorder(s.history, version(), log)
	if h, _ := readHostConfig(a.hostRoot); h != nil {
		r.annotate = func(hint string) string { return inFile(hint, variables()) }
	}
	return newHost(s, r)
}

// etcdUnit returns the unit that runs etcd. It asks systemd only if --unit or the configuration of
// the host names one.
func (a *app) etcdUnit(ctx context.Context) (*target, error) {
	if a.host != nil {
		return configuredTarget(ctx, a.host)
	}
	return namedTarget(ctx, a.common.unit)
}

// startSettings returns the settings for the next start of etcd. On a configured host, the
// generator sees to it that elastic-etcd promote follows that start.
func (a *app) startSettings(t *target) (settings, error) {
	s, err := t.startSettings(a.options, a.env, a.hostRoot)
	s.policy.Promotes = a.host != nil
	return s, err
}

// observerSettings returns the settings of a command that may run on any host that reaches the
// cluster.
func (a *app) observerSettings(ctx context.Context, o options) (settings, error) {
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return settings{}, err
	}
	defer t.close()
	return t.observerSettings(o, a.env, a.hostRoot)
}

// openToLook connects a command that changes nothing. Unless it needs this host's data, it goes
// on without data that the user cannot read.
func (a *app) openToLook(ctx context.Context, needsData bool) (*host, error) {
	s, err := a.observerSettings(ctx, a.options.WithoutDeadAfter())
	if err != nil {
		return nil, err
	}
	s.etcd = etcdbin.Source{Given: true} // its version does not matter
	s.dataDenied = !needsData
	return a.open(s)
}

// openOwnMember connects to the cluster of this host's member, whose etcd runs.
func (a *app) openOwnMember(t *target, o options) (*host, error) {
	s, err := t.memberSettings(o, a.env, a.hostRoot)
	if err != nil {
		return nil, err
	}
	return a.open(s)
}

// changeOwnMember runs a decision about this host's member. It prints no configuration.
func (a *app) changeOwnMember(ctx context.Context, o options, decide decision) error {
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.close()
	if _, err := a.wantsJSON(); err != nil {
		return err
	}
	w, err := a.openOwnMember(t, o)
	if err != nil {
		return err
	}
	defer w.close()
	if err := a.confineHost(w, rightsOfMember(w.s)); err != nil {
		return err
	}
	plan, err := w.runAsMember(ctx, t, decide)
	if err != nil {
		return err
	}
	return a.finish(w, plan)
}
