// Package client implements the commands client and auth enable, which manage the logins of applications. Package
// etcdauth makes the changes in etcd, and this one adds the advice that depends on the host and its cluster.
//
// A client is an application's user and role in etcd, with a certificate that is signed with the cluster's secret. The
// admin certificate, which comes from the same secret, logs in as etcd's user root. A secret that "only signs" issues
// no certificates, so these commands cannot use it.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Add creates a client. It fills in the fields Auth and Guard of the addition.
func Add(ctx context.Context, h *host.Host, cluster *etcdauth.Cluster, a etcdauth.Addition, ignorePatroni bool) (etcdauth.Issued, error) {
	if !ignorePatroni {
		a.Guard = func(ctx context.Context, loses etcdauth.Client, keeps []etcdauth.Client) error {
			return guardPatroni(ctx, h, cluster.Status.Cluster.ID, loses, keeps)
		}
	}

	warnOfPatronisPrefix(h.Reporter(), h.Options().Root, a.Client)
	a.Auth = admin.Of(h).Request(etcdauth.NewClient)
	return cluster.Add(ctx, a)
}

// PatroniPrefixes reads the prefixes as Patroni reads a namespace, which it puts between single slashes. If Patroni can
// use one of them as it is, the others may be meant for other keys, so none is changed.
func PatroniPrefixes(log *logrus.Logger, given []string) (prefixes []string) {
	isPath := func(p string) bool { return strings.HasPrefix(p, "/") && !strings.Contains(p, "//") }
	if slices.ContainsFunc(given, isPath) {
		return given
	}
	for _, p := range given {
		if dir := path.Join("/", p); dir != "/" {
			log.Infof("Patroni keeps the keys of the namespace %q below %q, so that is the prefix", p, dir+"/")
			p = dir + "/"
		}
		prefixes = append(prefixes, p)
	}
	return prefixes
}

// warnOfPatronisPrefix warns if a client for Patroni has no access to the keys of this host's Patroni.
// That is a common mistake on Debian, whose configurations do not use Patroni's default namespace.
func warnOfPatronisPrefix(r *logging.Reporter, root string, client etcdauth.Client) {
	if !strings.Contains(client.Name, "patroni") || client.MetricsOnly {
		return
	}
	dirs := patroni.LocalDirs(root)
	isCovered := func(dir string) bool {
		return slices.ContainsFunc(client.Rights, func(r etcdauth.Right) bool { return r.Prefix && strings.HasPrefix(dir, r.Key) })
	}
	if len(dirs) > 0 && !slices.ContainsFunc(dirs, isCovered) {
		r.Warn(fmt.Sprintf("Patroni on this host stores its keys under %q, which %s cannot access", dirs[0], client.Name),
			advice.Of("if the client is meant for this Patroni, "+
				"run client add again with that --prefix and with --replace"))
	}
}

// Complete logs the warnings about a client that was added or renewed, and chooses the URLs for its settings.
func Complete(ctx context.Context, h *host.Host, cluster *etcdauth.Cluster, issued *etcdauth.Issued) {
	admin.Of(h).ReportAuth(cluster, issued.Auth)
	for _, warning := range cluster.Warnings(issued.Auth) {
		h.Log().Warn(warning)
	}

	for _, warning := range issued.Warnings() {
		logrole.Warn(h.Log(), warning)
	}

	size := cmp.Or(cluster.Status.Cluster.Size, h.Settings().Policy.Size)
	if h.Settings().Policy.Group { // a group's cluster size is only an upper limit
		size = cluster.GroupMinimum
	}

	behindBalancer := issued.Balancer != ""
	if !behindBalancer {
		c := cluster.Status.Cluster
		behindBalancer = cluster.UseBalancer(issued, balancerNames(ctx, h.Settings().BalancerName, h.Store(c.ID), c))
	}

	listsGroupMembers := h.Settings().Policy.Group && !behindBalancer && !issued.Client.MetricsOnly
	if listsGroupMembers {
		h.Reporter().Warn("the printed settings list the members' addresses, which stop working when the group's hosts are replaced",
			advice.Of("if the hosts have a load balancer in --cert-names, "+
				"run this command again with its name as --load-balancer. "+
				"Otherwise keep the application's list up to date with elastic-etcd endpoints"))
	}

	if voters := cluster.Status.Voters; voters < size && !behindBalancer {
		h.Log().Warnf("the cluster has %d of its %d voters, so the printed settings list only these members. "+
			"Once all have joined, give the application the URLs that elastic-etcd endpoints prints", voters, size)
	}
}

// balancerNames returns the names that a group's load balancer may have: the one in this command's own settings, and
// then those that the members' hosts have published.
func balancerNames(ctx context.Context, own string, store etcdapi.Store, c joiner.Cluster) []string {
	names := []string{own}
	infos, _ := hostinfo.ReadAll(ctx, store) // on an error, the settings list the members
	for _, m := range c.Members {
		names = append(names, infos[m.ID].BalancerName)
	}
	return names
}

// AdminAccess returns the settings with which etcdctl connects to this host's member as root.
func AdminAccess(ctx context.Context, s settings.Settings) (_ etcdctl.Access, err error) {
	switch {
	case !s.IssuesCertificates():
		return etcdctl.Access{}, ErrNoAdmin(s)
	case s.Certs == nil || len(s.OwnClientURLs) == 0:
		return etcdctl.Access{}, exit.Usagef("the admin certificate exists only on members: run this on a member, with the flags that it is started with, such as --data-dir")
	}

	dir := s.Certs.Dir
	if _, err := boundedfile.Read(dir.Path(membercerts.AdminKeyFile)); err != nil {
		return etcdctl.Access{}, exit.Refused(fmt.Errorf("%w: run this as root, on a member whose etcd has started", err))
	}

	var urls []string
	for _, own := range s.OwnClientURLs {
		urls = append(urls, etcdconn.Dialer{}.LocalURL(ctx, withHTTPS(own, s.EtcdConf.Get("listen-client-urls"))))
	}

	return etcdctl.Access{
		Endpoint: strings.Join(urls, ","),
		CA:       dir.Path(membercerts.CAFile),
		Cert:     dir.Path(membercerts.AdminFile),
		Key:      dir.Path(membercerts.AdminKeyFile),
	}, nil
}

// withHTTPS switches an advertised http URL to https if etcd serves both at its port, as it does during a migration. The
// admin certificate logs in only over https.
func withHTTPS(advertised, listenURLs string) string {
	own, err := url.Parse(advertised)
	if err != nil || own.Scheme != "http" {
		return advertised
	}
	for _, raw := range settings.SplitList(listenURLs) {
		if u, err := url.Parse(raw); err == nil && u.Scheme == "https" && u.Port() == own.Port() {
			own.Scheme = "https"
		}
	}
	return own.String()
}

// EnableAuth is auth enable.
func EnableAuth(ctx context.Context, h *host.Host, cluster *etcdauth.Cluster, ignorePatroni bool) (err error) {
	var afterwards []patroni.Notice
	if !ignorePatroni {
		if afterwards, err = h.Patroni().GuardAuth(ctx, cluster.Status.Cluster); err != nil {
			return err
		}
	}

	auth, err := cluster.SettleAuth(ctx, admin.Of(h).Request(etcdauth.Request))
	if err == nil && !auth.Switched {
		logrole.Result.WithForm(h.Log(), advice.Form{Verdict: "Authentication is already enabled."}).
			Infof("authentication is already enabled in cluster %s", cluster.Status.Cluster.ID)
	}

	admin.Of(h).ReportAuth(cluster, auth)
	if auth.Switched {
		// etcd takes a certificate without a common name for an unknown user, and the client does not answer that with a login.
		h.Reporter().Warn(`a running application that uses etcd's Go client gets "permission denied" until it logs in`,
			advice.Of("restart such applications"))
		for _, step := range afterwards {
			h.Patroni().WarnOnce(step)
		}
	}

	return err
}

// ErrNoAdmin returns the error for a command that would log in as root with a certificate from the secret, but cannot.
func ErrNoAdmin(s settings.Settings) error {
	if s.SecretMode == settings.SecretSigns {
		return exit.Usagef("this command needs certificates from the cluster's secret, but this host's secret only signs").
			WithHint(advice.Text(`use etcdctl with your own certificates and users, or see "Move a running cluster onto a secret" in the manual`))
	}
	return exit.With(exit.CodeUsage, errors.New("this command needs the cluster's secret: "+
		"run it as root on a host that was set up with elastic-etcd setup, or pass --secret-file and --hosts")).About("secret-file")
}
