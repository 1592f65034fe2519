package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/command/client"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// connector opens this host and its cluster for a command.
type connector struct {
	in        *input
	term      *terminal
	resolver  resolver
	sandbox   *confiner
	lastTrial *host.PassedTrial
	deed      *deed
}

// connect opens etcd's unit, and then this host and its cluster. disconnect closes both.
func (c connector) connect(ctx context.Context, resolve role) (h *host.Host, t *etcdunit.Target, disconnect func(), err error) {
	if t, err = c.resolver.etcdUnit(ctx); err != nil {
		return nil, nil, nil, err
	}
	s, err := resolve(ctx, t)
	if err == nil {
		h, err = c.open(s)
	}
	if err != nil {
		t.Close()
		return nil, nil, nil, err
	}
	return h, t, func() { h.Close(); t.Close() }, nil
}

// openReadOnly connects as an observer, for a command that has no further use for etcd's unit.
func (c connector) openReadOnly(ctx context.Context, needsData bool, changes ...change) (*host.Host, error) {
	h, t, _, err := c.connect(ctx, c.resolver.asObserver(needsData).with(changes...))
	if err != nil {
		return nil, err
	}
	t.Close()
	return h, nil
}

// withOwnMember connects with the settings of this host's member, and calls the function work.
func (c connector) withOwnMember(ctx context.Context, o settings.Options, work func(*host.Host, *etcdunit.Target) error,
	changes ...change,
) error {
	return c.withMember(ctx, c.resolver.asMember(o).with(changes...), work)
}

func (c connector) withMember(ctx context.Context, member role, work func(*host.Host, *etcdunit.Target) error) error {
	h, t, disconnect, err := c.connect(ctx, member)
	if err != nil {
		return err
	}
	defer disconnect()
	c.revokeBootstrapPermit(h.Settings().Policy) // this covers promote, which runs after each start of etcd
	return work(h, t)
}

// open connects a command to this host and its cluster.
func (c connector) open(s settings.Settings) (*host.Host, error) {
	return c.openWith(s, host.Options{})
}

func (c connector) openWith(s settings.Settings, o host.Options) (*host.Host, error) {
	for _, warning := range s.Warnings {
		c.term.log.Warn(warning)
	}

	if warning := s.IgnoredSecret.Warning; warning != "" {
		c.term.log.Warn(warning)
	}

	layers := c.resolver.loader.layers()
	r := logging.NewReporter(c.term.log)
	r.History = decisionlog.NewRecorder(s.HistoryDir, version(), c.term.log)
	conf := c.resolver.loader.host().Config
	r.Configured, r.HasHook = conf != nil, conf.HasHook()
	r.Invocation = c.term.invocation

	o.Root, o.NextStart, o.LastTrial = c.in.hostRoot, layers.NextStart, c.lastTrial
	c.deed.settings = &s
	return host.New(s, r, o)
}

// openToStart is like open, for a start of etcd. It enters a sandbox with the rights, unless they are nil.
func (c connector) openToStart(s settings.Settings, rights *sandbox.Rights) (*host.Host, error) {
	h, err := c.openWith(s, host.Options{Starts: true})
	if err != nil || rights == nil {
		return h, err
	}

	if err := c.sandbox.confineHost(h, *rights); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// revokeBootstrapPermit removes the bootstrap permit once this host has the data of a member. The
// permit is the file in which setup has recorded --new. Without it, the host is no longer allowed to
// bootstrap a cluster.
func (c connector) revokeBootstrapPermit(p joiner.Policy) {
	permit := statedir.BootstrapPermitOf(c.in.hostRoot, p.Unit)
	if !permit.Exists() {
		return
	}
	if d, err := datadir.Read(p.DataDir, p.WALDir); err != nil || !statedir.SpendsBootstrapPermit(d) {
		return
	}

	if err := permit.Remove(); err != nil {
		c.term.printMessage("cannot revoke --new: " + err.Error())
	}
}

// asAdmin connects to the cluster as etcd's user root, and calls the function work. That is possible on
// any host that has the secret. The sandbox then allows writes only below writableDir.
func (c connector) asAdmin(ctx context.Context, writableDir string, work func(*host.Host, *etcdauth.Cluster) error) error {
	confine := func(h *host.Host) error { return c.sandbox.confineHost(h, rightsToReadAll().AlsoWriting(writableDir)) }
	return c.logInAsAdmin(ctx, confine, work)
}

func (c connector) asUnconfinedAdmin(ctx context.Context, work func(*host.Host, *etcdauth.Cluster) error) error {
	return c.logInAsAdmin(ctx, func(*host.Host) error { return nil }, work)
}

func (c connector) logInAsAdmin(ctx context.Context, confine func(*host.Host) error, work func(*host.Host, *etcdauth.Cluster) error) error {
	h, err := c.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()

	if !h.Settings().IssuesCertificates() {
		return client.ErrNoAdmin(h.Settings())
	}

	if err := confine(h); err != nil {
		return err
	}

	cluster, err := admin.Of(h).Dial(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()

	return work(h, cluster)
}
