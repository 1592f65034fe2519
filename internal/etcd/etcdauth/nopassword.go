package etcdauth

import (
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// noPasswordRole returns the name of a role without rights that marks a user who logs in with a certificate. It is
// needed because etcd does not report whether a user has a password. The role is kept when the user is removed,
// because the certificates stay valid, and would log in as any later user of the same name. It cannot collide with a
// client's role, because client names contain no colon.
func noPasswordRole(name string) string { return name + ":no-password" }

// WithoutPassword returns a copy of the client that logs in by the common name of its certificate.
func (c Client) WithoutPassword() Client {
	c.NoPassword, c.Roles = true, []string{c.Name, noPasswordRole(c.Name)}
	return c
}

func (c Client) subject() secret.Subject {
	if c.NoPassword {
		return secret.Login(c.Name)
	}
	return secret.Client(c.Name)
}

// checkCommonName refuses a certificate that would give a client more than its rights. The names that members use or
// accept are reserved, in upper or lower case.
func checkCommonName(client Client, taken []string) error {
	same := func(name string) bool { return strings.EqualFold(strings.TrimSpace(name), client.Name) }
	switch {
	case !client.NoPassword:
		return nil
	case !validName.MatchString(client.Name), same(secret.AdminName), same(secret.MemberName), slices.ContainsFunc(taken, same):
		return exit.Usagef("a certificate with the common name %q could pass for a member or for the admin: choose another name", client.Name)
	case slices.Contains(client.Roles, root):
		return exit.Refused(advice.Errorf("the user %s has the role root, "+
			"so its certificate would have admin rights for ten years: first run `etcdctl user revoke-role %s root`",
			client.Name, client.Name))
	}
	return nil
}

// takenNames returns the common names with which a certificate could be mistaken for a member's.
func (c *Cluster) takenNames() []string {
	names := append([]string{c.voterCert.Load().Subject.CommonName}, c.PeerNames...)
	for _, m := range c.Status.Cluster.Members {
		names = append(names, m.Name)
	}
	return names
}

// hadCertificateLogin reports whether a certificate may exist that logs in under this name.
func (c *Cluster) hadCertificateLogin(ctx context.Context, name string) (bool, error) {
	_, err := c.client.RoleGet(ctx, noPasswordRole(name))
	return err == nil, ignoreErrors(err, rpctypes.ErrRoleNotFound)
}

// setLogin sets a client's password, or creates a user without a password. etcd cannot change whether an existing user
// has a password, so a user of the other kind is deleted first.
func (c *Cluster) setLogin(ctx context.Context, client Client, password string) error {
	name := client.Name
	user, err := c.user(ctx, name)
	if err != nil {
		return err
	}

	if user != nil && user.NoPassword != client.NoPassword {
		if _, err := c.client.UserDelete(ctx, name); err != nil {
			return err
		}
	}

	if !client.NoPassword {
		return c.setPassword(ctx, name, password)
	}

	_, err = c.client.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
	if err = ignoreErrors(err, rpctypes.ErrUserAlreadyExist); err != nil {
		return err
	}

	_, err = c.client.RoleAdd(ctx, noPasswordRole(name))
	if err = ignoreErrors(err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}

	_, err = c.client.UserGrantRole(ctx, name, noPasswordRole(name))
	return err
}
