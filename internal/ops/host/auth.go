package host

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// AuthDueFile returns the file in which an initial member records that it still has to enable auth.
func (h *Host) AuthDueFile() statedir.AuthDue {
	if h.Settings.Certs == nil {
		return ""
	}
	return statedir.AuthDueIn(string(h.Settings.Certs.Dir))
}

// recordAuthDue records that auth must be enabled in the cluster that this host's etcd is about to bootstrap.
func (h *Host) recordAuthDue(c joiner.EtcdConfig) error {
	if err := h.AuthDueFile().Record(c); err != nil {
		return exit.WriteFailed(fmt.Errorf("record that auth still has to be enabled: %w", err))
	}
	return nil
}

// AuthRequest returns this host's inputs to the decision about auth.
func (h *Host) AuthRequest(t etcdauth.Trigger) etcdauth.AuthRequest {
	return etcdauth.AuthRequest{Trigger: t, Declined: h.Settings.DeclinesAuth, AuthDue: h.AuthDueFile()}
}

// AuthPending reports whether this host bootstrapped its cluster, and has not yet seen that auth was either enabled or
// declined. It contacts no member.
func (h *Host) AuthPending() bool { return h.AuthDueFile().Pending() }

// AwaitAuth enables auth if this host still has to do so. Once that is done, further calls contact no member.
func (h *Host) AwaitAuth(ctx context.Context) error {
	if !h.AuthPending() {
		return nil
	}
	cluster, err := h.DialAdmin(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	auth, err := h.SettleAuth(ctx, cluster)
	h.ReportAuth(cluster, auth)
	return err
}

// SettleAuth enables auth if the cluster needs it, and then clears this host's record that auth is pending.
func (h *Host) SettleAuth(ctx context.Context, cluster *etcdauth.Cluster) (etcdauth.Auth, error) {
	auth, err := cluster.SettleAuth(ctx, h.AuthRequest(etcdauth.Routine))
	if err != nil {
		return auth, err
	}
	if err := h.AuthDueFile().Remove(); err != nil {
		h.Reporter.Log.Warn(err) // the next run finds nothing left to do, and clears the record
	}
	return auth, nil
}

// ReportAuth logs a message if this run has enabled auth.
func (h *Host) ReportAuth(cluster *etcdauth.Cluster, auth etcdauth.Auth) {
	if auth.Switched {
		h.Reporter.Log.Infof("auth is on in cluster %s: to create a login for an application, run elastic-etcd client add", cluster.Status.Cluster.ID)
	}
}

// DialAdmin connects to the cluster as etcd's user root. It waits a few seconds for a quorum.
func (h *Host) DialAdmin(ctx context.Context) (*etcdauth.Cluster, error) {
	limited, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for {
		o, err := h.Observe(ctx)
		if err != nil {
			return nil, exit.Refused(err)
		}
		cluster, err := h.AdminOf(o)
		if exit.Code(err) != joiner.ExitNotNow {
			return cluster, err
		}
		sleep.For(limited, RetryPause)
		if limited.Err() != nil {
			return cluster, err
		}
	}
}

// AdminOf connects as root to the observed cluster, provided that it is this host's cluster and has a quorum.
func (h *Host) AdminOf(o joiner.Observation) (*etcdauth.Cluster, error) {
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	if err := StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return nil, err
	}
	return etcdauth.Dial(h.withHTTPS(s), h.validSecrets(s))
}

// AuthState returns whether auth is on, off or about to be enabled. It returns "" if the host has no secret, or if the
// cluster does not answer.
func (h *Host) AuthState(ctx context.Context, o joiner.Observation) joiner.AuthState {
	if h.Settings.CAs == nil {
		return ""
	}
	cluster, err := h.AdminOf(o)
	if err != nil {
		return ""
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	on, due, err := cluster.AuthState(ctx, h.AuthRequest(etcdauth.Routine))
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
