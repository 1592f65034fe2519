package cli

import (
	"cmp"
	"context"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
)

// resolver derives a command's settings from its flags, the host's configuration and etcd's unit.
type resolver struct {
	in     *input
	term   *terminal
	loader *configLoader
}

// etcdUnit returns the unit that runs etcd. It queries systemd only if --unit or the host's
// configuration names a unit. Without a unit, etcd's settings come from its configuration file.
func (r resolver) etcdUnit(ctx context.Context) (t *etcdunit.Target, err error) {
	switch {
	case r.loader.hostConfig != nil:
		t, err = etcdunit.Configured(ctx, r.loader.hostConfig)
	case r.in.unit == "":
		return r.etcdWithoutUnit(), nil
	default:
		t, err = etcdunit.Named(ctx, r.in.unit)
	}

	if err != nil {
		return nil, err
	}

	if err := t.UseFile(r.in.options.EtcdFile); err != nil {
		t.Close()
		return nil, err
	}

	return t, nil
}

// etcdWithoutUnit returns the settings of an etcd that is started by a script. ETCD_CONFIG_FILE may be
// a path inside a container, so it is ignored if the file cannot be read.
func (r resolver) etcdWithoutUnit() *etcdunit.Target {
	t := etcdunit.OfFile(cmp.Or(r.in.options.EtcdFile, r.in.env.Get("ETCD_CONFIG_FILE")))
	if r.in.options.EtcdFile == "" && t.Next().Etcd.ReadErr != nil {
		return etcdunit.OfFile("")
	}
	return t
}

// settingsInput collects the flags, the environment and the unit, from which confload resolves the settings.
func (r resolver) settingsInput(start *etcdunit.Start, o settings.Options) confload.Input {
	return confload.Input{
		Options: o, Env: r.in.env, Root: r.in.hostRoot, Unit: start, Log: r.term.log,
		Config: r.loader.layers().Config, Installed: r.loader.host().Config,
	}
}

// dryRunSettings resolves the settings as a start does, for a command that does not start etcd. While etcd runs, they
// are those of that etcd.
func (r resolver) dryRunSettings(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	return confload.ResolveStart(ctx, r.settingsInput(t.Current(), r.in.options), confload.DryRun)
}

// settingsWithBootstrapPermit returns the settings of a start, including the --new that setup has recorded for it.
func (r resolver) settingsWithBootstrapPermit(ctx context.Context, next *etcdunit.Start, purpose confload.Purpose) (settings.Settings, error) {
	in := r.settingsInput(next, r.in.options)
	in.UseBootstrapPermit = true
	return confload.ResolveStart(ctx, in, purpose)
}

// observerSettings returns the settings of a command that may run on any host that reaches the
// cluster.
func (r resolver) observerSettings(ctx context.Context, o settings.Options) (settings.Settings, error) {
	t, err := r.etcdUnit(ctx)
	if err != nil {
		return settings.Settings{}, err
	}
	defer t.Close()
	return confload.Resolve(ctx, r.settingsInput(t.Current(), o), confload.Observer)
}

// A role resolves the settings with which a command acts, for example as a member or as an observer.
type role func(context.Context, *etcdunit.Target) (settings.Settings, error)

// A change adjusts the resolved settings to the needs of one command.
type change = func(*settings.Settings)

// patient is the change for a command that waits for slow members.
func patient(s *settings.Settings) { s.Patient = true }

// diagnosing is the change for an observation that has to explain an etcd that systemd keeps restarting. It can take
// a few seconds longer.
func diagnosing(s *settings.Settings) { s.Diagnoses = true }

// fromElsewhere is the change for a command that neither removes nor stops a member, and so needs no proof that the
// member in its settings is this host's.
func fromElsewhere(s *settings.Settings) { s.ActsFromElsewhere = true }

// fromElsewhereWithoutUnit is the change for a command that takes or releases the restart lock. It is fromElsewhere,
// but only on a machine without a unit for etcd. A machine with such a unit asks about its own reboot, so the member
// must be its own. If its settings were a copy of another host's, it would take a lock that no start releases, or would
// release the lock of that host.
func fromElsewhereWithoutUnit(s *settings.Settings) { s.ActsFromElsewhere = s.Policy.Unit == "" }

// with returns the role with changes to its settings.
func (resolve role) with(changes ...change) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		s, err := resolve(ctx, t)
		if err != nil {
			return s, err
		}

		for _, change := range changes {
			change(&s)
		}
		return s, nil
	}
}

// asObserver returns the role for a command that can run on any host that reaches the cluster. Unless
// needsData is set, the command continues if the user is not allowed to read the data directory.
func (r resolver) asObserver(needsData bool) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		s, err := confload.Resolve(ctx, r.settingsInput(t.Current(), r.in.options.WithoutDeadAfter()), confload.Observer)
		s.Etcd = etcdbin.Source{Given: true} // the version of this host's etcd does not matter
		s.SkipsDeniedData = !needsData
		s.FindsSuccessor = true
		return s, err
	}
}

// asMember returns the role for a command that acts for the member that this host's etcd is, or was until it stopped.
func (r resolver) asMember(o settings.Options) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		return confload.Resolve(ctx, r.settingsInput(t.OfMember(), o), confload.Member)
	}
}

// asMemberInUnit is like asMember, for a command that restarts etcd, or starts it as the unit says now. It fails with
// errNoUnit if etcd does not run in a systemd unit.
func (r resolver) asMemberInUnit(errNoUnit error) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		if t.Manager == nil {
			return settings.Settings{}, errNoUnit
		}
		return confload.Resolve(ctx, r.settingsInput(t.Current(), r.in.options.WithoutDeadAfter()), confload.Member)
	}
}

// asNextStart returns the role for a command that prepares the data for the next start of etcd. It
// resolves the settings of that start.
func (r resolver) asNextStart(changes ...change) role { return role(r.dryRunSettings).with(changes...) }
