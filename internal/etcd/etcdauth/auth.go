package etcdauth

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const (
	ownKeys    = "_elastic-etcd/"
	settledKey = ownKeys + "auth"
	root       = secret.AdminName // the user, and its role
)

// AuthRequest has this host's inputs to the decision about auth.
type AuthRequest struct {
	Trigger  Trigger
	Declined bool
	Founding statedir.AuthDue
}

// Auth is the state of a cluster after SettleAuth.
type Auth struct {
	On       bool
	Switched bool // by this call
}

// SettleAuth does what Decide says. Hosts may do so at once: each request can be repeated.
func (c *Cluster) SettleAuth(ctx context.Context, r AuthRequest) (a Auth, err error) {
	err = retry(ctx, "switch auth on", func(ctx context.Context) error {
		f, err := c.facts(ctx, r)
		if err != nil {
			return err
		}
		a.On = f.On
		switch Decide(f) {
		case Leave:
			return nil
		case Enable:
			if err := c.enable(ctx, f); err != nil {
				return err
			}
			a = Auth{On: true, Switched: true}
		}
		_, err = c.client.Put(ctx, settledKey, "settled")
		if !f.Founder {
			return unless(err, rpctypes.ErrNoSpace) // no routine of this host depends on the key
		}
		return err
	})
	return a, err
}

// AuthState changes nothing. due reports that a routine would switch auth on.
func (c *Cluster) AuthState(ctx context.Context, r AuthRequest) (on, due bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	f, err := c.facts(ctx, r)
	return f.On, err == nil && Decide(f) == Enable, err
}

// facts reads the key last. The other way round, auth could be switched on, settled and switched off
// between the two answers.
func (c *Cluster) facts(ctx context.Context, r AuthRequest) (f Facts, err error) {
	f = Facts{Trigger: r.Trigger, Declined: r.Declined, Founder: r.Founding.Cluster() == c.Status.Cluster.ID.String()}
	if r.Trigger == NewClient {
		if f.Unused, err = c.unused(ctx); err != nil {
			return f, err
		}
	}
	if f.On, err = c.authIsOn(ctx); err != nil {
		return f, err
	}
	key, err := c.client.Get(ctx, settledKey)
	if err != nil {
		return f, err
	}
	f.Settled = key.Count > 0
	return f, nil
}

func (c *Cluster) unused(ctx context.Context) (bool, error) {
	users, err := c.client.UserList(ctx)
	if err != nil || slices.ContainsFunc(users.Users, func(name string) bool { return name != root }) {
		return false, err
	}
	keys, err := c.client.Txn(ctx).Then(
		clientv3.OpGet("\x00", clientv3.WithRange(ownKeys), clientv3.WithCountOnly()),
		clientv3.OpGet(clientv3.GetPrefixRangeEnd(ownKeys), clientv3.WithFromKey(), clientv3.WithCountOnly()),
	).Commit()
	if err != nil {
		return false, err
	}
	return keys.Responses[0].GetResponseRange().Count+keys.Responses[1].GetResponseRange().Count == 0, nil
}

// enable leaves the password of a root that exists.
func (c *Cluster) enable(ctx context.Context, f Facts) error {
	if !f.Founder {
		if err := c.checkMembers(ctx); err != nil {
			return err
		}
	}
	_, err := c.client.UserAddWithOptions(ctx, root, "", &clientv3.UserAddOptions{NoPassword: true})
	if err = unless(err, rpctypes.ErrUserAlreadyExist); err != nil {
		return err
	}
	_, err = c.client.RoleAdd(ctx, root)
	if err = unless(err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}
	if _, err := c.client.UserGrantRole(ctx, root, root); err != nil {
		return err
	}
	_, err = c.client.AuthEnable(ctx)
	return err
}

// checkMembers refuses while a member runs without the secret. Its host could not log in any more.
func (c *Cluster) checkMembers(ctx context.Context) error {
	for _, m := range c.Status.Cluster.Members {
		if m.Health.Reached == "" && m.Health.Unclear == "" {
			continue // it is down, or has not started
		}
		err := errors.New("it has no https client URL")
		if urls := secureURLs(m); len(urls) > 0 {
			err = c.handshake(ctx, urls[0])
		}
		if err != nil {
			return exit.Refused(fmt.Errorf("auth stays off, because member %q would not let the secret's admin in: %w: elastic-etcd status shows how far the move onto the secret is", m.Name, err))
		}
	}
	return nil
}
