package secretrotate

import (
	"context"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Cluster implements World on a member's host. Whatever it signs, it signs with the secrets that the secret file
// contained when the command started, even after this host has dropped one of them.
type Cluster struct {
	Host *host.Host
	Unit *etcdunit.Target
	File string
	// Begin starts a session, in which this host coordinates one or more rolling operations. It is called with the
	// first task of the session.
	Begin func(context.Context, rollout.Task) (*rolloutexec.Session, error)
	// Result is initialized by the caller, without any outcomes. End adds the outcome of each task.
	Result rolloutexec.Result

	session *rolloutexec.Session
	status  joiner.Status // from the last call of Observe
	ofData  joiner.ID     // the cluster of this host's data, likewise
}

// Applications returns what the cluster knows about the applications that use it.
func (c *Cluster) Applications(ctx context.Context) (etcdauth.Applications, error) {
	root, err := admin.Of(c.Host).Dial(ctx)
	if err != nil {
		return etcdauth.Applications{}, err
	}
	defer root.Close()
	return root.Applications(ctx)
}

// Observe implements World. It rereads the secret file each time, because the steps change it.
func (c *Cluster) Observe(ctx context.Context) ([]string, rotation.Members, error) {
	s, err := probeMembers(ctx, c.Host)
	if err != nil {
		return nil, nil, err
	}

	all, err := secret.ReadFile(c.File)
	switch {
	case err != nil:
		return nil, nil, exit.Refused(err)
	case len(s.members) == 0:
		return nil, nil, exit.NotNow(errors.New("no member answers: elastic-etcd status says why"))
	}

	c.status, c.ofData = s.status, s.observation.Disk.ClusterID
	// An old copy of the secret file may have brought a dropped secret back. That must not look like a new rotation.
	if left := all.Except(s.dropped); len(left) > 0 {
		all = left
	}

	return all.IDs(), s.members, nil
}

// RecordDropped records in the cluster that the old secret has been dropped. It is called at the end of a rotation, so
// that a host which joins immediately afterwards finds the record. If the write fails, the next run of maintain on any
// host repeats it.
func (c *Cluster) RecordDropped(ctx context.Context) {
	if c.Host.Settings().Certs == nil {
		return
	}
	if _, err := c.Host.Secrets().ShareDropped(ctx, c.status, false); err != nil {
		c.Host.Log().Warnf("the dropped secret is not recorded in the cluster yet: %v", err)
	}
}

// RenewSignatures signs three stored values again: the cluster size that resize has set, the record in which a restored
// cluster of an auto-scaling group declares itself the successor of the lost cluster, and the cluster's settings. It also
// encrypts the keys for the bucket in those with both secrets.
func (c *Cluster) RenewSignatures(ctx context.Context) error {
	if err := c.Host.Secrets().ResignSize(ctx, c.ofData); err != nil {
		return exit.NotNow(err)
	}

	if err := c.Host.Secrets().ResignSuccession(ctx, c.ofData); err != nil {
		return exit.NotNow(err)
	}

	own := clusterconfexec.Member{Host: c.Host, Unit: c.Unit}
	if !own.SharesSettings() {
		return nil
	}

	_, err := own.Sync(ctx, c.status, clusterconfexec.SyncOptions{})
	return err
}

// RunTask runs a task on all hosts. The session stays open, which keeps maintain running on the other hosts, so the
// next task does not have to wait until their timers start it again.
func (c *Cluster) RunTask(ctx context.Context, t rollout.Task) error {
	if c.session == nil {
		session, err := c.Begin(ctx, t)
		if err != nil {
			return err
		}
		c.session = session
	}
	return c.session.Run(ctx, t)
}

// HasChangedAnyHost reports whether a host has had something to do for a task of the open session.
func (c *Cluster) HasChangedAnyHost() bool {
	isDone := func(h rolloutexec.HostOutcome) bool { return h.State == rollout.Done }
	return slices.ContainsFunc(c.session.Outcomes(), func(o rolloutexec.Outcome) bool { return slices.ContainsFunc(o.Hosts, isDone) })
}

// End closes the session if there is one, and returns the outcomes of the tasks of all sessions. The parameter failed
// is the command's error, if any.
func (c *Cluster) End(ctx context.Context, failed error) rolloutexec.Result {
	if c.session != nil {
		c.addResult(c.session.End(ctx, failed))
		c.session = nil
	}
	c.Result.Complete = failed == nil
	if failed != nil {
		c.Result.Error = new(failed.Error())
	}
	return c.Result
}

// addResult adds the result of a session to that of the earlier ones.
func (c *Cluster) addResult(last rolloutexec.Result) {
	c.Result.Orders = append(c.Result.Orders, last.Orders...)
	c.Result.Patroni = last.Patroni
	for _, warning := range last.HostWarnings {
		if !slices.Contains(c.Result.HostWarnings, warning) {
			c.Result.HostWarnings = append(c.Result.HostWarnings, warning)
		}
	}
	for _, warning := range last.PatroniWarnings {
		if !slices.ContainsFunc(c.Result.PatroniWarnings, warning.Equal) {
			c.Result.PatroniWarnings = append(c.Result.PatroniWarnings, warning)
		}
	}
}
