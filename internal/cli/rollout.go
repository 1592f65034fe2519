package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

// rolloutHandlers returns this host's handler for each kind of rolling operation. A handler checks and executes what a
// command such as restart --all, usually on another host, asks of this one.
func (c connector) rolloutHandlers(h *host.Host, t *etcdunit.Target) map[rollout.Verb]rolloutexec.Handler {
	handlers := map[rollout.Verb]rolloutexec.Handler{
		rollout.Restart: rolloutexec.RestartHandler{Host: h, Unit: t},
		rollout.Prefer:  secretrotate.NewHandler(h, t, c.in.options.Fleet.SecretFile),
		rollout.Drop:    secretrotate.NewHandler(h, t, c.in.options.Fleet.SecretFile),
		rollout.Retire:  secretrotate.NewSigningHandler(h, t),
		rollout.Remove:  secretrotate.NewSigningHandler(h, t),
		rollout.Upgrade: c.upgradeHandler(h, t),

		rollout.ApplySettings: c.settingsHandler(h, t),
		rollout.StoreSettings: c.settingsHandler(h, t),
	}
	for verb, handler := range handlers {
		handlers[verb] = rolloutexec.ServingGuard{Handler: handler, Host: h, Unit: t}
	}

	return handlers
}

// openForRollout connects afresh for a rolling operation that maintain takes part in.
func (c connector) openForRollout(ctx context.Context) (rolloutexec.HostState, error) {
	h, t, disconnect, err := c.connect(ctx, c.resolver.asMember(c.in.options.WithoutDeadAfter()))
	if err != nil {
		return rolloutexec.HostState{}, err
	}
	return rolloutexec.HostState{Keys: rolloutexec.KeysOf(h.Settings().Identity), Handlers: c.rolloutHandlers(h, t), Reporter: h.Reporter(), Close: disconnect}, nil
}

// upgradeHandler returns the handler that upgrades this host's member.
func (c connector) upgradeHandler(h *host.Host, t *etcdunit.Target) upgrade.Member {
	return upgrade.Member{Host: h, Unit: t, Packages: etcdbin.Of(c.in.hostRoot, t.Name)}
}

// settingsHandler returns the handler that changes this host's share of the cluster's settings.
func (c connector) settingsHandler(h *host.Host, t *etcdunit.Target) clusterconfexec.Handler {
	return clusterconfexec.Handler{Host: h, Unit: t}
}
