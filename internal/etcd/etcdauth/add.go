package etcdauth

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Addition is a client to add.
type Addition struct {
	Client  Client
	Out     Out
	Replace bool // take over a user of that name
	Auth    AuthRequest
}

// Add writes the files first, and then creates the role and the user. So a password that the cluster
// knows is never lost, and a repetition of the call completes one that was interrupted.
func (c *Cluster) Add(ctx context.Context, a Addition) (Issued, error) {
	if a.Client.MetricsOnly {
		return c.addForMetrics(ctx, a)
	}
	var has present
	err := retry(ctx, "read the users", func(ctx context.Context) (err error) {
		has, err = c.checkAddition(ctx, a)
		if err != nil || has.login || a.Client.NoPassword {
			return err
		}
		return c.checkPasswordIsSafe(ctx)
	})
	if err != nil {
		return Issued{}, err
	}
	password := a.Out.password()
	if !has.login {
		password = rand.Text()
	}
	auth, err := c.SettleAuth(ctx, a.Auth)
	if err != nil {
		return Issued{}, err
	}
	issued, err := c.issue(ctx, a.Client, a.Out, password, auth)
	if err != nil {
		return Issued{}, err
	}
	issued.formerLogins = has.marked && !(a.Client.NoPassword && has.login)
	return issued, retry(ctx, "add the client", func(ctx context.Context) error {
		if err := c.grant(ctx, a.Client); err != nil {
			return err
		}
		if !has.login || a.Client.NoPassword {
			if err := c.setLogin(ctx, a.Client, password); err != nil {
				return err
			}
		}
		_, err := c.client.UserGrantRole(ctx, a.Client.Name, a.Client.Name)
		return err
	})
}

// checkAddition refuses to change what another application may rely on.
func (c *Cluster) checkAddition(ctx context.Context, a Addition) (p present, err error) {
	name := a.Client.Name
	if p.user, err = c.user(ctx, name); err != nil {
		return p, err
	}
	if err := checkCommonName(a.Client, c.takenNames()); err != nil {
		return p, err
	}
	if p.rights, err = c.rightsOf(ctx, name); err != nil {
		return p, err
	}
	if p.otherHolder, err = c.otherHolder(ctx, name); err != nil {
		return p, err
	}
	if p.marked, err = c.hadCertificateLogin(ctx, name); err != nil {
		return p, err
	}
	switch {
	case p.user == nil:
	case a.Client.NoPassword:
		cutShort := len(p.user.Roles) == 0
		p.login = a.Out.commonName() == name && (p.user.NoPassword || cutShort)
	case !p.user.NoPassword:
		if p.login, err = c.accepts(ctx, name, a.Out.password()); err != nil {
			return p, err
		}
	}
	if why := obstacle(a, p); why != "" {
		return p, exit.Refused(fmt.Errorf("nothing is changed: %s", why))
	}
	return p, nil
}

// present is what a cluster has under the name of a client.
type present struct {
	user        *Client
	rights      []Right // of the role
	otherHolder string  // of the role
	login       bool    // the directory has the user's password, or the certificate that is its login
	marked      bool    // a certificate is, or once was, the login of this name
}

// obstacle returns why a client cannot be added, or "".
func obstacle(a Addition, p present) string {
	name, has := a.Client.Name, Client{Rights: p.rights}
	foreignRole := func(role string) bool { return role != name && role != markOf(name) }
	losesRights := len(beyond(p.rights, a.Client.Rights)) > 0
	gainsRights := p.user != nil && len(beyond(a.Client.Rights, p.rights)) > 0
	switch {
	case p.otherHolder != "":
		return fmt.Sprintf("the user %q has a role named %s: choose another name", p.otherHolder, name)
	case p.user != nil && p.user.MetricsOnly:
		return fmt.Sprintf("the client %s exists, and is for metrics only: choose another name", name)
	case p.user != nil && slices.ContainsFunc(p.user.Roles, foreignRole):
		return fmt.Sprintf("the user %s exists with the roles %q, which client add has not made: choose another name. For a certificate alone, run: %s", name, p.user.Roles, a.renewal())
	case a.Replace:
		return ""
	case p.user == nil && p.marked:
		return fmt.Sprintf("the certificate of a removed client %s is valid until the secret is rotated, and would be a login again: choose another name, or accept that with --replace", name)
	case p.user != nil && p.user.NoPassword && !p.login:
		return fmt.Sprintf("the client %s exists, and its certificate is its login. To print its lines again, give --no-password and its --out. For another certificate, run: %s", name, a.renewal())
	case p.user != nil && a.Client.NoPassword && !p.login:
		return fmt.Sprintf("the client %s exists with a password. --replace takes that away, and locks out what uses it", name)
	case p.user != nil && !p.login:
		return fmt.Sprintf("the client %s exists, and %s does not have its password. --replace gives it a new one, and locks out what uses the old one. For a new certificate alone, run: %s", name, a.Out, a.renewal())
	case losesRights || gainsRights:
		return fmt.Sprintf("%s exists with other rights (%s): --replace gives it these instead", name, has.Describe())
	}
	return ""
}

func (a Addition) renewal() string {
	return fmt.Sprintf("elastic-etcd client renew %s --out %s", a.Client.Name, format.ShellWord(string(a.Out)))
}

// accepts tries a login. While auth is off, etcd checks no password.
func (c *Cluster) accepts(ctx context.Context, name, password string) (bool, error) {
	if password == "" {
		return false, nil
	}
	_, err := c.client.Authenticate(ctx, name, password)
	return !is(err, rpctypes.ErrAuthFailed), unless(err, rpctypes.ErrAuthFailed, rpctypes.ErrAuthNotEnabled)
}

func (c *Cluster) setPassword(ctx context.Context, name, password string) error {
	if err := c.checkPasswordIsSafe(ctx); err != nil {
		return err
	}
	_, err := c.client.UserAdd(ctx, name, password)
	if is(err, rpctypes.ErrUserAlreadyExist) {
		_, err = c.client.UserChangePassword(ctx, name, password)
	}
	return err
}

// Renew writes the CAs and a certificate for a user. Password and rights stay.
func (c *Cluster) Renew(ctx context.Context, name string, out Out) (Issued, error) {
	var user *Client
	var auth Auth
	err := retry(ctx, "read the user", func(ctx context.Context) (err error) {
		if user, err = c.user(ctx, name); err == nil {
			auth.On, err = c.authIsOn(ctx)
		}
		return err
	})
	switch {
	case err != nil:
		return Issued{}, err
	case user == nil:
		return Issued{}, errNoClient(name)
	}
	if err := checkCommonName(*user, c.takenNames()); err != nil {
		return Issued{}, err
	}
	return c.issue(ctx, *user, out, out.password(), auth)
}

// issue signs with the CA of a member's own certificate. During a rotation, that is one which all
// members accept. The new certificate begins when that one does, in case this host's clock is ahead.
func (c *Cluster) issue(ctx context.Context, client Client, out Out, password string, auth Auth) (Issued, error) {
	if client.NoPassword || client.MetricsOnly {
		password = ""
	}
	voter := c.voter.Load()
	signer := c.cas.SignerOf(voter)
	cert, err := out.write(client, password, c.cas, signer, voter.NotBefore, time.Now())
	if err != nil {
		return Issued{}, exit.WriteFailed(err)
	}
	return Issued{
		Client: client, Out: out, Password: password, Endpoints: Endpoints(c.Status.Cluster), Auth: auth, Etcd: c.Status.Cluster.Version, Secret: signer.ID, Ends: cert.NotAfter,
		namespace: c.namespaceLines(ctx, client), targets: scrapeTargets(c.Status.Cluster), withoutLogin: keysWithoutLogin(c.Status, auth),
	}, nil
}
