package etcdauth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// markOf returns the role, without rights, that marks a user whose certificate is its login: etcd does
// not tell whether a user has a password. The role outlives the user, because so do the certificates,
// which are the login of any later user of that name. No client's name has a colon.
func markOf(name string) string { return name + ":no-password" }

// WithoutPassword returns the client that logs in by the common name of its certificate.
func (c Client) WithoutPassword() Client {
	c.NoPassword, c.Roles = true, []string{c.Name, markOf(c.Name)}
	return c
}

func (c Client) subject() secret.Subject {
	if c.NoPassword {
		return secret.Login(c.Name)
	}
	return secret.Client(c.Name)
}

// checkCommonName refuses a certificate that would give a client more than its rights. Names that the
// members have or admit are taken, in any case of letters.
func checkCommonName(client Client, taken []string) error {
	same := func(name string) bool { return strings.EqualFold(strings.TrimSpace(name), client.Name) }
	switch {
	case !client.NoPassword:
		return nil
	case !validName.MatchString(client.Name), same(secret.AdminName), same(secret.MemberName), slices.ContainsFunc(taken, same):
		return exit.Usagef("a certificate with the common name %q could pass for a member or for the admin: choose another name", client.Name)
	case slices.Contains(client.Roles, root):
		return exit.Refused(fmt.Errorf("the user %s has the role root, so its certificate would be an admin's for ten years: first run etcdctl user revoke-role %[1]s root", client.Name))
	}
	return nil
}

// takenNames returns the names by which a certificate could pass for a member.
func (c *Cluster) takenNames() []string {
	names := append([]string{c.voter.Load().Subject.CommonName}, c.PeerNames...)
	for _, m := range c.Status.Cluster.Members {
		names = append(names, m.Name)
	}
	return names
}

// hadCertificateLogin reports whether a certificate may exist that is the login of this name.
func (c *Cluster) hadCertificateLogin(ctx context.Context, name string) (bool, error) {
	_, err := c.client.RoleGet(ctx, markOf(name))
	return err == nil, unless(err, rpctypes.ErrRoleNotFound)
}

// setLogin gives a client its password, or a user that has none. etcd cannot change whether a user has
// one, so a user of the other kind is deleted first.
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
	if err = unless(err, rpctypes.ErrUserAlreadyExist); err != nil {
		return err
	}
	_, err = c.client.RoleAdd(ctx, markOf(name))
	if err = unless(err, rpctypes.ErrRoleAlreadyExist); err != nil {
		return err
	}
	_, err = c.client.UserGrantRole(ctx, name, markOf(name))
	return err
}
