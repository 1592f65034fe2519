package etcdauth

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Addition describes a client to add.
type Addition struct {
	Client  Client
	Out     Out
	Replace bool // replace an existing user of that name
	Auth    AuthRequest
	// IgnoresDefects accepts that etcd does not keep the client within its prefixes.
	IgnoresDefects bool
	// Guard, if set, may refuse to replace a login. It gets the present client, and those that work afterwards with the
	// same password.
	Guard func(ctx context.Context, loses Client, keeps []Client) error
}

// Add adds a client. It writes the files first, and then creates the role and the user. That way the cluster never has
// a password that was not saved, and repeating an interrupted call completes it.
func (c *Cluster) Add(ctx context.Context, a Addition) (Issued, error) {
	if err := c.checkConfinement(ctx, a); err != nil {
		return Issued{}, err
	}

	if a.Client.MetricsOnly {
		return c.addForMetrics(ctx, a)
	}

	var existing existingClient
	err := retry(ctx, "read the users", func(ctx context.Context) (err error) {
		existing, err = c.checkAddition(ctx, a)
		if err != nil || existing.outHasLogin || a.Client.NoPassword {
			return err
		}
		return c.checkPasswordIsSafe(ctx)
	})
	if err != nil {
		return Issued{}, err
	}

	if err := c.guardReplacement(ctx, a, existing); err != nil {
		return Issued{}, err
	}

	password := a.Out.password()
	if !existing.outHasLogin {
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

	if auth.On && existing.losesAccessTo(a.Client) {
		_ = os.Remove(a.Out.path(revokedFile)) // an unchanged file would keep its time
		if _, err := atomicfile.Write(a.Out.path(revokedFile), nil, 0o600); err != nil {
			return Issued{}, exit.WriteFailed(err)
		}
		issued.Revokes = true
	} else if a.Replace {
		issued.RevokedAt = a.Out.revokedAt()
	}

	issued.formerLogins = existing.hadCertificateLogin && !(a.Client.NoPassword && existing.outHasLogin)
	return issued, retry(ctx, "add the client", func(ctx context.Context) error {
		if err := c.grant(ctx, a.Client); err != nil {
			return err
		}
		if !existing.outHasLogin || a.Client.NoPassword {
			if err := c.setLogin(ctx, a.Client, password); err != nil {
				return err
			}
		}
		_, err := c.client.UserGrantRole(ctx, a.Client.Name, a.Client.Name)
		return err
	})
}

func (p existingClient) losesAccessTo(successor Client) bool {
	isLost := func(r Right) bool { return !p.outHasLogin || !successor.Covers(r.Key) }
	return p.user != nil && slices.ContainsFunc(p.user.Rights, isLost)
}

func (c *Cluster) guardReplacement(ctx context.Context, a Addition, existing existingClient) error {
	if existing.user == nil || !a.Replace || a.Guard == nil {
		return nil
	}

	var keeps []Client
	if existing.outHasLogin {
		keeps = []Client{a.Client}
	}

	var isOn bool
	err := retry(ctx, "read the state of auth", func(ctx context.Context) (err error) {
		isOn, err = c.authIsOn(ctx)
		return err
	})
	if err != nil || !isOn {
		return err
	}
	return a.Guard(ctx, *existing.user, keeps)
}

// checkAddition returns what the cluster already has under the client's name. It refuses to change anything that
// another application may rely on.
func (c *Cluster) checkAddition(ctx context.Context, a Addition) (p existingClient, err error) {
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

	if p.hadCertificateLogin, err = c.hadCertificateLogin(ctx, name); err != nil {
		return p, err
	}

	switch {
	case p.user == nil:
	case a.Client.NoPassword:
		interrupted := len(p.user.Roles) == 0 // an earlier call created the user, but granted no role
		logsInByCertificate := p.user.NoPassword || interrupted
		p.outHasLogin = a.Out.commonName() == name && logsInByCertificate
	case !p.user.NoPassword:
		if p.outHasLogin, err = c.acceptsPassword(ctx, name, a.Out.password()); err != nil {
			return p, err
		}
	}

	if why := whyCannotAdd(a, p); why != nil {
		return p, exit.Refused(advice.Errorf("nothing was changed: %s", why))
	}

	return p, nil
}

// existingClient describes what a cluster already has under the name of a client.
type existingClient struct {
	user                *Client
	rights              []Right // the rights of the role with that name
	otherHolder         string  // another user who has that role
	outHasLogin         bool    // the output directory has the user's password, or the certificate that the user logs in with
	hadCertificateLogin bool    // a user of this name logs in by certificate, or did so in the past
}

// whyCannotAdd returns the reason why a client cannot be added, or "" if it can be.
func whyCannotAdd(a Addition, p existingClient) advice.Advice {
	name := a.Client.Name
	current := Client{Rights: p.rights}
	foreignRole := func(role string) bool { return role != name && role != noPasswordRole(name) }
	losesRights := len(rightsNotIn(p.rights, a.Client.Rights)) > 0
	gainsRights := p.user != nil && len(rightsNotIn(a.Client.Rights, p.rights)) > 0
	switch {
	case p.otherHolder != "":
		return advice.Of("the user %q has a role named %s: choose another name", p.otherHolder, name)
	case p.user != nil && p.user.MetricsOnly:
		return advice.Of("the client %s exists, and is for metrics only: choose another name", name)
	case p.user != nil && slices.ContainsFunc(p.user.Roles, foreignRole):
		return advice.Of("the user %s exists with the roles %q, which client add did not create: "+
			"choose another name. To issue only a certificate, run: `%s`",
			name, p.user.Roles, advice.Shell(a.renewCommand()))
	case a.Replace:
		return nil
	case p.user == nil && p.hadCertificateLogin:
		return advice.Of("the certificate of a removed client %s is valid until the secret is rotated, "+
			"and could be used to log in as the new client: choose another name, or accept that with --replace", name)
	case p.user != nil && p.user.NoPassword && !p.outHasLogin:
		return advice.Of("the client %s exists, and logs in with its certificate. To print its settings again, "+
			"pass --no-password and its --out. For another certificate, run: `%s`",
			name, advice.Shell(a.renewCommand()))
	case p.user != nil && a.Client.NoPassword && !p.outHasLogin:
		return advice.Of("the client %s exists with a password. --replace removes the password, and locks out any application that uses it", name)
	case p.user != nil && !p.outHasLogin:
		return advice.Of("the client %s exists, and %s does not have its password. --replace gives it a new one, "+
			"and locks out any application that uses the old one. To issue only a new certificate, run: `%s`",
			name, a.Out, advice.Shell(a.renewCommand()))
	case losesRights || gainsRights:
		return advice.Of("%s exists with other rights (%s): --replace replaces them with the requested rights", name, current.Describe())
	}

	return nil
}

func (a Addition) renewCommand() string {
	return fmt.Sprintf("elastic-etcd client renew %s --out %s", a.Client.Name, format.ShellWord(string(a.Out)))
}

// acceptsPassword reports whether the cluster accepts this password. While auth is off, etcd does not check passwords, so
// any non-empty password is accepted.
func (c *Cluster) acceptsPassword(ctx context.Context, name, password string) (bool, error) {
	if password == "" {
		return false, nil
	}
	_, err := c.client.Authenticate(ctx, name, password)
	return !isEtcdError(err, rpctypes.ErrAuthFailed), ignoreErrors(err, rpctypes.ErrAuthFailed, rpctypes.ErrAuthNotEnabled)
}

func (c *Cluster) setPassword(ctx context.Context, name, password string) error {
	if err := c.checkPasswordIsSafe(ctx); err != nil {
		return err
	}
	_, err := c.client.UserAdd(ctx, name, password)
	if isEtcdError(err, rpctypes.ErrUserAlreadyExist) {
		_, err = c.client.UserChangePassword(ctx, name, password)
	}
	return err
}

// Renew writes the CAs and a certificate for an existing user. The password and the rights are unchanged.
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

// issue writes a client's files. It signs the certificate with the CA that signed the connected member's own
// certificate, because all members accept that CA even during a rotation. The new certificate gets the same start
// date as the member's certificate, so that it is valid immediately even if this host's clock is ahead.
func (c *Cluster) issue(ctx context.Context, client Client, out Out, password string, auth Auth) (Issued, error) {
	if client.NoPassword || client.MetricsOnly {
		password = ""
	}

	voter := c.voterCert.Load()
	signer := c.cas.SignerOf(voter)
	cert, err := out.write(client, password, c.cas, signer, voter.NotBefore, time.Now())
	if err != nil {
		return Issued{}, exit.WriteFailed(err)
	}

	return Issued{
		Client:             client,
		Out:                out,
		Password:           password,
		Endpoints:          Endpoints(c.Status.Cluster),
		Auth:               auth,
		Etcd:               c.Status.Cluster.Version,
		Secret:             signer.ID,
		Expires:            cert.NotAfter,
		namespace:          c.namespaceLines(ctx, client),
		targets:            scrapeTargets(c.Status.Cluster),
		accessWithoutLogin: accessWithoutLogin(c.Status, auth),
	}, nil
}

// etcd 3.5 writes the hash of a password to the raft log in a field that 3.4 does not know, and leaves the old
// password field empty. A 3.4 member then accepts that user with an empty password (etcd#11943). Both versions
// understand the entry that 3.4 writes. So as long as a cluster may have a 3.4 member, passwords must be set through
// a member that runs 3.4.

func isBefore35(v joiner.Version) bool { return v.Known() && v.Major == 3 && v.Minor < 5 }

// membersThatMayRun34 returns the members that run etcd 3.4, or might. etcd raises the cluster version only after all members
// have reported a newer version, so the cluster version also covers members that are down.
func membersThatMayRun34(c joiner.Cluster) (old []joiner.Member) {
	has36 := slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.Version.Major > 3 || m.Version.Minor > 5 })
	clusterIsPast34 := c.Version.Known() && !isBefore35(c.Version)
	allUpgraded := has36 || clusterIsPast34
	for _, m := range c.Members {
		mightBeOld := !m.Version.Known() && !allUpgraded
		if isBefore35(m.Version) || mightBeOld {
			old = append(old, m)
		}
	}
	return old
}

// checkPasswordIsSafe returns an error unless all members would understand a password that is set
// through this connection.
func (c *Cluster) checkPasswordIsSafe(ctx context.Context) error {
	old := membersThatMayRun34(c.Status.Cluster)
	if len(old) == 0 {
		return nil
	}
	answer, err := pb.NewMaintenanceClient(c.client.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
	if err != nil || strings.HasPrefix(answer.Version, "3.4.") {
		return err
	}
	return exit.NotNow(fmt.Errorf("no password is set, because member %q may still run etcd 3.4, which would store an empty one, "+
		"and no voter with 3.4 answers: start that member, or finish the upgrade to 3.5, and run the command again", old[0].Name))
}
