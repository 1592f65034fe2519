// Package admin manages etcd's auth: it connects as the user root, enables auth in a cluster that this host has
// bootstrapped, and explains what a restore or a recovery does to the users.
//
// Nothing in a cluster shows whether it was bootstrapped with a secret, or got one later, and only in the first case
// may auth be enabled without the operator. So each initial member writes a file at the bootstrap (statedir.AuthDue).
// Auth is "due" or "pending" while that file exists, and to "settle" it is to enable it if necessary and delete the
// file.
package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Access is this host's access to its cluster as etcd's user root.
type Access struct {
	settings *settings.Settings
	observe  host.ObserveFunc
	secrets  secrets.Manager
	log      *logrus.Logger
}

// Of returns the Access of a host. It sends no request.
func Of(h *host.Host) Access {
	manager := h.Secrets()
	return Access{settings: manager.Settings, observe: h.Observe, secrets: manager, log: h.Log()}
}

// Detached returns an Access for use beside other goroutines. Connecting removes dropped secrets from the host's
// settings (see secrets.Manager.Valid), and the result does that only in a copy of them.
func (a Access) Detached() Access {
	a.secrets.Settings = new(*a.settings)
	if certs := a.settings.Certs; certs != nil {
		a.secrets.Settings.Certs = new(*certs)
	}
	return a
}

// Request returns this host's inputs to the decision about auth.
func (a Access) Request(t etcdauth.Trigger) etcdauth.AuthRequest {
	return etcdauth.AuthRequest{Trigger: t, Declined: a.settings.DeclinesAuth, AuthDue: host.AuthDueFile(a.settings.Certs)}
}

// AwaitAuth enables auth if this host still has to do so. Once that is done, further calls contact no member.
// It returns the status for which it has waited, or the zero value.
func (a Access) AwaitAuth(ctx context.Context) (s joiner.Status, err error) {
	if !host.AuthDueFile(a.settings.Certs).Pending() {
		return s, nil
	}
	cluster, err := a.Dial(ctx)
	if err != nil {
		return s, err
	}
	defer cluster.Close()
	auth, err := a.SettleAuth(ctx, cluster)
	a.ReportAuth(cluster, auth)
	return cluster.Status, err
}

// SettleAuth enables auth if the cluster needs it, and then clears this host's record that auth is pending.
func (a Access) SettleAuth(ctx context.Context, cluster *etcdauth.Cluster) (etcdauth.Auth, error) {
	auth, err := cluster.SettleAuth(ctx, a.Request(etcdauth.Routine))
	if err != nil {
		return auth, err
	}
	if err := host.AuthDueFile(a.settings.Certs).Remove(); err != nil {
		a.log.Warn(err) // the next run finds nothing left to do, and clears the record
	}
	return auth, nil
}

// ReportAuth logs a message if this run has enabled auth.
func (a Access) ReportAuth(cluster *etcdauth.Cluster, auth etcdauth.Auth) {
	if auth.Switched {
		form := advice.Form{
			Verdict: "Authentication is now enabled.",
			Effect:  "Each application needs a login from elastic-etcd client add.",
		}
		logrole.Result.WithForm(a.log, form).Infof("auth is on in cluster %s: "+
			"to create a login for an application, run elastic-etcd client add", cluster.Status.Cluster.ID)
	}
}

// Dial connects to the cluster as etcd's user root. It waits a few seconds for a quorum.
func (a Access) Dial(ctx context.Context) (*etcdauth.Cluster, error) {
	limited, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()
	for {
		_, o, err := a.observe(ctx)
		if err != nil {
			return nil, exit.Refused(err)
		}
		cluster, err := a.DialObserved(o)
		if exit.Code(err) != joiner.ExitNotNow {
			return cluster, err
		}
		sleep.For(limited, host.RetryPause)
		if limited.Err() != nil {
			return cluster, err
		}
	}
}

// DialObserved connects as root to the observed cluster, provided that it is this host's cluster and has a quorum.
func (a Access) DialObserved(o joiner.Observation) (*etcdauth.Cluster, error) {
	s, _ := joiner.StatusOf(a.settings.Policy, o)
	if err := host.RequireQuorum(a.settings.Policy, o, s); err != nil {
		return nil, err
	}

	cluster, err := etcdauth.Dial(withHTTPS(*a.settings, s), a.secrets.Valid(s))
	if err == nil {
		cluster.GroupMinimum, _ = o.Discovery.GroupMinimum()
	}
	return cluster, err
}

// AuthState returns whether auth is on, off or about to be enabled. It returns "" if the host has no secret, or if the
// cluster does not answer.
func (a Access) AuthState(ctx context.Context, o joiner.Observation) joiner.AuthState {
	if !a.settings.IssuesCertificates() {
		return ""
	}

	cluster, err := a.DialObserved(o)
	if err != nil {
		return ""
	}
	defer cluster.Close()

	ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()
	on, due, err := cluster.AuthState(ctx, a.Request(etcdauth.Routine))
	switch {
	case err != nil:
		return ""
	case on:
		return joiner.AuthOn
	case due:
		return joiner.AuthDue
	}

	return joiner.AuthOff
}

// withHTTPS changes the client URLs to https for members that still advertise http, but already serve TLS with the
// secret on the same port. That lets applications get their certificates before http is turned off.
func withHTTPS(own settings.Settings, s joiner.Status) joiner.Status {
	if !secrets.MigratesFromHTTP(own, s.Cluster.Members) {
		return s
	}
	s.Cluster.Members = slices.Clone(s.Cluster.Members)
	for i, seen := range trustprobe.Members(context.Background(), etcdconn.NewDialer(s), own.CAs, s.Cluster.Members) {
		if m := &s.Cluster.Members[i]; seen.PlainClients && len(seen.Accepts) > 0 {
			m.ClientURLs = strings.Split(strings.ReplaceAll(strings.Join(m.ClientURLs, ","), "http://", "https://"), ",")
		}
	}
	return s
}

// loginCounter is etcdapi.API.Logins.
type loginCounter func(context.Context, []joiner.Member) []joiner.LoginCount

// KeptLogins estimates how much memory the members use for the tokens of logins. It assumes that they have the same
// settings as this host's etcd.
func KeptLogins(ctx context.Context, count loginCounter, etcd etcdconf.Config, s joiner.Status) joiner.KeptLogins {
	if s.Auth != joiner.AuthOn || strings.HasPrefix(etcd.Get("auth-token"), "jwt") {
		return joiner.KeptLogins{}
	}
	ttl := 365 * 24 * time.Hour // the default with a secret, for a machine that is not a member and so has no setting
	if seconds, err := strconv.ParseUint(etcd.Get("auth-token-ttl"), 10, 32); err == nil {
		ttl = time.Duration(seconds) * time.Second
	}
	return joiner.EstimateLogins(count(ctx, s.Cluster.Members), ttl)
}
