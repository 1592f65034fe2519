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

// Founding returns the file by which a founder knows that auth is due.
func (h *Host) Founding() statedir.AuthDue {
	if h.Settings.Certs == nil {
		return ""
	}
	return statedir.AuthDueIn(string(h.Settings.Certs.Dir))
}

// noteFounding makes auth due in a cluster that the etcd of this host is about to found.
func (h *Host) noteFounding(c joiner.EtcdConfig) error {
	if err := h.Founding().Record(c); err != nil {
		return exit.WriteFailed(fmt.Errorf("record that auth is due: %w", err))
	}
	return nil
}

// AuthRequest returns this host's inputs to the decision about auth.
func (h *Host) AuthRequest(t etcdauth.Trigger) etcdauth.AuthRequest {
	return etcdauth.AuthRequest{Trigger: t, Declined: h.Settings.DeclinesAuth, Founding: h.Founding()}
}

// AuthPending reports whether this host is a founder that has not seen auth settled. It asks no member.
func (h *Host) AuthPending() bool { return h.Founding().Pending() }

// AwaitAuth switches auth on if that is due. Once that is done, it asks no member any more.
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

// SettleAuth is the routine of a host on which auth is pending.
func (h *Host) SettleAuth(ctx context.Context, cluster *etcdauth.Cluster) (etcdauth.Auth, error) {
	auth, err := cluster.SettleAuth(ctx, h.AuthRequest(etcdauth.Routine))
	if err != nil {
		return auth, err
	}
	if err := h.Founding().Forget(); err != nil {
		h.Reporter.Log.Warn(err) // the next run finds auth settled
	}
	return auth, nil
}

// ReportAuth logs that auth was switched on, if it was.
func (h *Host) ReportAuth(cluster *etcdauth.Cluster, auth etcdauth.Auth) {
	if auth.Switched {
		h.Reporter.Log.Infof("auth is on in cluster %s: elastic-etcd client add gives an application its login", cluster.Status.Cluster.ID)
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

// AdminOf connects to the cluster of an observation, if that has a quorum and is this host's.
func (h *Host) AdminOf(o joiner.Observation) (*etcdauth.Cluster, error) {
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	if err := StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return nil, err
	}
	return etcdauth.Dial(h.withHTTPS(s), h.withoutDropped(s))
}

// AuthState returns "" without a secret, and if the cluster does not answer.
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
