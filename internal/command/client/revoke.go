package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// lockedOut returns a running Patroni cluster whose keys one client may write, and none of the others.
func lockedOut(clusters []patroni.Cluster, loses etcdauth.Client, others []etcdauth.Client) (c patroni.Cluster, found bool) {
	for _, c := range clusters {
		usesIt := func(client etcdauth.Client) bool { return !client.NoPassword && client.MayWrite(c.Dir+"/") }
		if c.HasNodes() && !c.Paused && usesIt(loses) && !slices.ContainsFunc(others, usesIt) {
			return c, true
		}
	}
	return c, false
}

// guardPatroni refuses to take a login from a running Patroni, which then demotes its primary.
func guardPatroni(ctx context.Context, h *host.Host, cluster joiner.ID, loses etcdauth.Client, others []etcdauth.Client) error {
	found, err := patroni.Read(ctx, h.API().PatroniKeys, cluster)
	if err != nil {
		return exit.NotNow(fmt.Errorf("nothing was changed: look for Patroni: %w", err)).WithHint(advice.Text(patroni.RetryHint))
	}

	c, isLockedOut := lockedOut(found.Clusters, loses, others)
	if !isLockedOut {
		return nil
	}

	return exit.Refused(fmt.Errorf("nothing was changed: the Patroni cluster %q may be using the login %s, and would demote its primary", c.Dir, loses.Name)).
		WithHintf(`first give Patroni a login of another name, as "When someone leaves" in the manual shows; `+
			"or pause Patroni, or take the risk with %s", patroni.Override)
}

// Removal is client remove.
type Removal struct {
	Name          string
	IgnorePatroni bool
	RestartAll    RestartAll
}

// RestartAll restarts each member in turn, unless that would cause an outage.
type RestartAll func(context.Context) error

// Run deletes a client's user and role, and ends its watches. It returns an error if the client still has access.
func (r Removal) Run(ctx context.Context, h *host.Host, cluster *etcdauth.Cluster) (removal etcdauth.Removal, err error) {
	all, err := cluster.List(ctx)
	if err != nil {
		return removal, err
	}

	var removed etcdauth.Client
	if i := slices.IndexFunc(all.Clients, func(c etcdauth.Client) bool { return c.Name == r.Name }); i >= 0 {
		removed = all.Clients[i]
		all.Clients = slices.Delete(all.Clients, i, i+1)
	}

	if all.Auth && !r.IgnorePatroni {
		if err := guardPatroni(ctx, h, cluster.Status.Cluster.ID, removed, all.Clients); err != nil {
			return removal, err
		}
	}

	if removal, err = cluster.Remove(ctx, r.Name); err != nil {
		return removal, err
	}

	if !removal.Auth {
		return removal, exit.Refused(fmt.Errorf("the user %s was removed, but its certificate still opens all keys, because auth is off", r.Name)).
			WithHintf("give each other application its login, and run: `elastic-etcd auth enable && elastic-etcd restart --all`")
	}

	if len(removed.Rights) > 0 {
		if err := EndWatches(ctx, h, cluster.Status.Cluster, r.Name, r.RestartAll); err != nil {
			return removal, err
		}
	}

	logrole.Result.In(h.Log()).Infof("client %s was removed, and the keys that it stored were kept. "+
		"Its certificate stays valid until the secret is rotated, but gives no access to any key", r.Name)
	for _, warning := range append([]string{etcdauth.AfterRemoval}, cluster.Warnings(etcdauth.Auth{On: true})...) {
		h.Log().Warn(warning)
	}
	return removal, nil
}

// HasRestartedSince reports whether all members are known to have started after a time, and so have no watch from before.
func HasRestartedSince(ctx context.Context, h *host.Host, c joiner.Cluster, since time.Time) bool {
	return !slices.ContainsFunc(c.Members, func(m joiner.Member) bool {
		v, err := h.API().Probes.HealthSample(ctx, m)
		return err != nil || v.Started.Add(-v.ClockAhead).Before(since)
	})
}

// EndWatches restarts the members, because etcd checks the permission for a watch only when it begins. etcd does not tell
// whose watches it has, so only a cluster without any is left alone.
func EndWatches(ctx context.Context, h *host.Host, c joiner.Cluster, name string, restartAll RestartAll) error {
	mayHaveWatches := func(m joiner.Member) bool {
		v, err := h.API().Probes.HealthSample(ctx, m)
		return err != nil || v.Watchers > 0
	}
	if !slices.ContainsFunc(c.Members, mayHaveWatches) {
		return nil
	}

	h.Log().Infof("the former access of %s is revoked; restarting the members one at a time, to end any watch that it has open", name)
	err := restartAll(ctx)
	if err == nil {
		return nil
	}

	return exit.Refused(fmt.Errorf("the former access of %s is revoked, but a watch that it has open still receives new values, "+
		"because the members were not restarted: %s", name, exit.Unexpected(err).Message())).WithHint(etcdauth.EndWatches(c))
}
