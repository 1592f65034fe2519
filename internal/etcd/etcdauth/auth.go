package etcdauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

var settledKey = records.Auth.Name

const (
	// ReservedPrefix is the prefix of elastic-etcd's own keys.
	ReservedPrefix = records.Prefix
	root           = secret.AdminName // the user, and its role
)

// AuthRequest holds this host's inputs to the decision whether to enable auth.
type AuthRequest struct {
	Trigger  Trigger
	Declined bool             // --auth=no
	AuthDue  statedir.AuthDue // names the cluster that this host has bootstrapped with a secret, if any
}

// Auth is the state of a cluster after SettleAuth.
type Auth struct {
	On       bool
	Switched bool // this call enabled auth
}

// SettleAuth enables auth if Decide says so, and records in the cluster that the decision has been made. Several hosts
// can call it simultaneously, because every request is idempotent.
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
		if !f.Bootstrapped {
			return ignoreErrors(err, rpctypes.ErrNoSpace) // only the host of an initial member needs the key, so that it does not enable auth twice
		}

		return err
	})

	return a, err
}

// AuthState reports whether auth is on, and whether promote or maintain would enable it (due). It changes nothing.
func (c *Cluster) AuthState(ctx context.Context, r AuthRequest) (on, due bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	f, err := c.facts(ctx, r)
	return f.On, err == nil && Decide(f) == Enable, err
}

// facts gathers the inputs of Decide. It reads settledKey after the auth state. In the opposite order, auth could be
// enabled, recorded and disabled again between the two reads, and would then wrongly be enabled a second time.
func (c *Cluster) facts(ctx context.Context, r AuthRequest) (f Facts, err error) {
	f = Facts{Trigger: r.Trigger, Declined: r.Declined, Bootstrapped: r.AuthDue.Cluster() == c.Status.Cluster.ID.String()}
	if r.Trigger == NewClient {
		if f.Unused, err = c.isUnused(ctx); err != nil {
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

func (c *Cluster) isUnused(ctx context.Context) (bool, error) {
	users, err := c.client.UserList(ctx)
	if err != nil || slices.ContainsFunc(users.Users, func(name string) bool { return name != root }) {
		return false, err
	}
	keys, err := c.client.Txn(ctx).Then(
		clientv3.OpGet("\x00", clientv3.WithRange(ReservedPrefix), clientv3.WithCountOnly()),
		clientv3.OpGet(clientv3.GetPrefixRangeEnd(ReservedPrefix), clientv3.WithFromKey(), clientv3.WithCountOnly()),
	).Commit()
	if err != nil {
		return false, err
	}
	return keys.Responses[0].GetResponseRange().Count+keys.Responses[1].GetResponseRange().Count == 0, nil
}

// enable creates the root user and role, and enables auth. If root already exists, its password is kept.
func (c *Cluster) enable(ctx context.Context, f Facts) error {
	if !f.Bootstrapped {
		if err := c.checkMembers(ctx); err != nil {
			return err
		}
	}

	_, err := c.client.UserAddWithOptions(ctx, root, "", &clientv3.UserAddOptions{NoPassword: true})
	if err = ignoreErrors(err, rpctypes.ErrUserAlreadyExist); err != nil {
		return err
	}

	_, err = c.client.RoleAdd(ctx, root)
	if err = ignoreErrors(err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}

	if _, err := c.client.UserGrantRole(ctx, root, root); err != nil {
		return err
	}

	_, err = c.client.AuthEnable(ctx)
	return err
}

// checkMembers refuses to enable auth while a member runs without the secret, because its host could no longer log in.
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
			return exit.Refused(advice.Errorf("auth stays off, because member %q would reject the admin "+
				"certificate from the secret: %w: "+
				"run `elastic-etcd status` to see the progress of the migration to the secret", m.Name, err))
		}
	}

	return nil
}

// Trigger is the kind of command that asks whether auth should be enabled.
type Trigger int

// The triggers.
const (
	Routine   Trigger = iota // promote, maintain and status
	NewClient                // client add
	Request                  // auth enable
)

// Facts holds the inputs of Decide.
type Facts struct {
	Trigger      Trigger
	Declined     bool // --auth=no
	Bootstrapped bool // this host bootstrapped this cluster with a secret
	On           bool
	Settled      bool // the cluster has settledKey, which records that the decision has been made
	Unused       bool // the cluster has no application keys, and no user but root
}

// Step is what to do about auth.
type Step int

// The steps.
const (
	Leave  Step = iota // do nothing
	Enable             // enable auth, and then record the decision
	Settle             // only record the decision; from then on, auth is up to the operator
)

// Decide enables auth automatically once in the life of a cluster that was bootstrapped with a secret. In any other
// cluster, enabling auth would lock applications out, so it needs an explicit request. The exception is the first
// client of an unused cluster, which also enables auth: no application can be locked out there, and client add may
// run on a host that does not know how the cluster was bootstrapped.
//
// The decision is recorded after auth is enabled. So if a run is interrupted between the two, auth stays on, and the
// next run writes the record.
func Decide(f Facts) Step {
	firstClient := f.Trigger == NewClient && f.Unused
	due := f.Bootstrapped || firstClient
	switch {
	case f.Trigger == Request && !f.On:
		return Enable
	case f.Settled:
		return Leave
	case f.On, f.Declined && f.Bootstrapped:
		return Settle
	case due && !f.Declined:
		return Enable
	}

	return Leave
}

// AuthIsOff is the warning that explains what a cluster without auth means for its clients.
var AuthIsOff = advice.Of("auth is off, so every certificate from the secret may read and write all keys, " +
	"and change the membership. Once each application has its login, run: `elastic-etcd auth enable`")

// Warnings returns the reasons why a client of this cluster could access keys outside its prefix.
func (c *Cluster) Warnings(auth Auth) (all []string) {
	if !auth.On {
		all = append(all, AuthIsOff.String())
	}
	for _, e := range accessDefects(c.Status.Cluster) {
		d := e.Defect
		m := e.Members[0]
		fixedIn := cmp.Or(strings.Join(d.Fixed(), ", "), d.FixedMinor.String())
		all = append(all, fmt.Sprintf("etcd %s of member %q has a defect (%s): %s. It is fixed in %s",
			m.Details.Version, m.Name, d.Reference(), d.Effect, fixedIn))
	}
	return all
}

// accessDefects returns the etcd defects that give a client of this cluster more access than its rights allow. Unlike
// Status.Exposures, it includes defects that are fixed only in a later minor version.
func accessDefects(c joiner.Cluster) (all []joiner.Exposure) {
	for _, d := range joiner.Defects() {
		affected := filter.Drop(c.Members, func(m joiner.Member) bool {
			release, _ := joiner.ParseRelease(m.Details.Version) // an unknown release has no defect
			return !d.Affects(release)
		})
		if len(affected) > 0 && slices.Contains(d.During, joiner.DuringAccess) {
			all = append(all, joiner.Exposure{Defect: d, Members: affected})
		}
	}
	return all
}
