package etcdauth

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Listing is the output of client list -o json.
type Listing struct {
	Auth    bool     `json:"auth"`
	Clients []Client `json:"clients"`
}

// List returns all users except root, including those that were added with etcdctl.
func (c *Cluster) List(ctx context.Context) (all Listing, err error) {
	err = retry(ctx, "list the users", func(ctx context.Context) error {
		all.Clients = []Client{}
		users, err := c.client.UserList(ctx)
		if err != nil {
			return err
		}

		for _, name := range slices.DeleteFunc(users.Users, func(name string) bool { return name == root }) {
			user, err := c.user(ctx, name)
			if err != nil {
				return err
			}
			if user != nil {
				all.Clients = append(all.Clients, *user)
			}
		}

		all.Auth, err = c.authIsOn(ctx)
		return err
	})

	return all, err
}

// user returns the user with this name, or nil if there is none.
func (c *Cluster) user(ctx context.Context, name string) (*Client, error) {
	answer, err := c.client.UserGet(ctx, name)
	if err != nil {
		return nil, ignoreErrors(err, rpctypes.ErrUserNotFound)
	}

	user := Client{Name: name, Roles: append([]string{}, answer.Roles...), Rights: []Right{}, NoPassword: slices.Contains(answer.Roles, noPasswordRole(name))}
	user.MetricsOnly = slices.Equal(user.Roles, []string{metricsRole})
	for _, role := range user.Roles {
		rights, err := c.rightsOf(ctx, role)
		if err != nil {
			return nil, err
		}
		user.Rights = append(user.Rights, rights...)
	}

	return &user, nil
}

func (c *Cluster) rightsOf(ctx context.Context, role string) (rights []Right, err error) {
	answer, err := c.client.RoleGet(ctx, role)
	if err != nil {
		return nil, ignoreErrors(err, rpctypes.ErrRoleNotFound)
	}
	for _, p := range answer.Perm {
		rights = append(rights, rightOf(p))
	}
	return rights, nil
}

// otherHolder returns another user who has the role of a client, or "".
func (c *Cluster) otherHolder(ctx context.Context, name string) (string, error) {
	users, err := c.client.UserList(ctx)
	if err != nil {
		return "", err
	}

	for _, other := range users.Users {
		user, err := c.client.UserGet(ctx, other)
		if err != nil {
			return "", err
		}
		if other != name && slices.Contains(user.Roles, name) {
			return other, nil
		}
	}

	return "", nil
}

// grant gives a client's role exactly the wanted rights. It is idempotent.
func (c *Cluster) grant(ctx context.Context, want Client) error {
	_, err := c.client.RoleAdd(ctx, want.Name)
	if err = ignoreErrors(err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}

	granted, err := c.rightsOf(ctx, want.Name)
	if err != nil {
		return err
	}

	for _, r := range rightsNotIn(want.Rights, granted) {
		kind, err := clientv3.StrToPermissionType(r.Access)
		if err != nil {
			return err
		}
		if _, err := c.client.RoleGrantPermission(ctx, want.Name, r.Key, r.End, kind); err != nil {
			return err
		}
	}

	// Revoke only after granting, so that a running application never loses access. A grant replaces an existing right
	// to the same keys, so read the rights again.
	if granted, err = c.rightsOf(ctx, want.Name); err != nil {
		return err
	}

	for _, r := range rightsNotIn(granted, want.Rights) {
		if _, err := c.client.RoleRevokePermission(ctx, want.Name, r.Key, r.End); err != nil {
			return err
		}
	}

	return nil
}

// Removal is the output of client remove -o json.
type Removal struct {
	Name string `json:"name"`
	Auth bool   `json:"auth"`
}

// Remove deletes a user, and also its role unless another user has that role.
func (c *Cluster) Remove(ctx context.Context, name string) (Removal, error) {
	r := Removal{Name: name}
	found := false
	err := retry(ctx, "remove the client", func(ctx context.Context) (err error) {
		if r.Auth, err = c.authIsOn(ctx); err != nil {
			return err
		}

		_, err = c.client.UserDelete(ctx, name)
		found = found || !isEtcdError(err, rpctypes.ErrUserNotFound)
		if err = ignoreErrors(err, rpctypes.ErrUserNotFound); err != nil {
			return err
		}

		other, err := c.otherHolder(ctx, name)
		if err == nil && other == "" {
			_, err = c.client.RoleDelete(ctx, name)
			found = found || err == nil
		}

		err = ignoreErrors(err, rpctypes.ErrRoleNotFound)
		if err == nil && !found {
			return errNoClient(name).WithHintf("an earlier client remove may have left a watch open; %s", EndWatches(c.Status.Cluster))
		}

		return err
	})

	return r, err
}

func errNoClient(name string) *exit.Error {
	return exit.Refused(fmt.Errorf("the cluster has no client %q: to see its clients, run elastic-etcd client list", name))
}

// Applications describes the applications that use a cluster.
type Applications struct {
	Exist   bool     // the cluster has a user other than root, or a key that is not elastic-etcd's
	Clients []string // the names of those users
}

// Applications finds out whether any application uses the cluster. It changes nothing.
func (c *Cluster) Applications(ctx context.Context) (found Applications, err error) {
	all, err := c.List(ctx)
	if err != nil {
		return found, err
	}

	for _, client := range all.Clients {
		found.Clients = append(found.Clients, client.Name)
	}

	err = retry(ctx, "count the keys", func(ctx context.Context) error {
		unused, err := c.isUnused(ctx)
		found.Exist = !unused
		return err
	})

	return found, err
}

// AfterRemoval describes what etcd still allows a removed client to do, and how to stop that.
const AfterRemoval = "its certificate alone can still grant leases until the database is full (NOSPACE), " +
	"and before etcd 3.4.42, 3.5.28 and 3.6.9 also compact the history and raise alarms: " +
	"to prevent that, rotate the secret: run elastic-etcd secret rotate for instructions"

// EndWatches returns the step that ends the watch of a client whose access was revoked.
func EndWatches(c joiner.Cluster) advice.Advice {
	if len(c.Members) < 3 {
		return advice.Of("to end it with a short outage, run on a member: `elastic-etcd restart --all --yes`")
	}
	return advice.Of("to end it, run on a member: `elastic-etcd restart --all`")
}
