package host

import (
	"context"
	"crypto/tls"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// Serving returns the guard of this host's member, as of the last observation.
func (h *Host) Serving() serving.Guard {
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	if s.Self == 0 || s.Cluster.API == "v2" {
		return serving.Guard{}
	}
	g := serving.Guard{Status: s, Prober: h.prober(), Log: h.Reporter.Log}
	if s.Quorum {
		g.Store = h.API.Store(s.Cluster.ID)
	}
	return g
}

// prober poses as an application where it can, because with auth on the JSON gateway rejects the admin's
// certificate.
func (h *Host) prober() serving.Prober {
	if simulated, canProbe := h.Observer.(serving.Prober); canProbe {
		return simulated
	}
	s := h.Settings
	own := s.ClientTLS.Clone()
	if own == nil {
		own, _ = s.Client.Load() // New has reported a failure, and nil verifies with the system's CAs
	}
	if own != nil && len(s.CipherSuites) > 0 {
		own.CipherSuites = slices.Clone(s.CipherSuites)
		for _, suite := range tls.CipherSuites() {
			own.CipherSuites = append(own.CipherSuites, suite.ID)
		}
	}
	if own == nil || s.CAs == nil {
		return serving.Client{Identities: []*tls.Config{own}}
	}
	application := own.Clone()
	application.GetClientCertificate = s.CAs.ClientTLS(secret.Client("elastic-etcd")).GetClientCertificate
	return serving.Client{Identities: []*tls.Config{application, own}}
}

// DeadGateways returns why Patroni cannot use the JSON gateway of a member, by its ID. It returns nothing for
// a cluster without keys of Patroni, and reads those only if a gateway is dead.
func (h *Host) DeadGateways(ctx context.Context, s joiner.Status) map[joiner.ID]string {
	if !s.Quorum || s.Cluster.API != "v3" {
		return nil
	}
	dead := serving.DeadGateways(ctx, h.prober(), s.Cluster.Members)
	if len(dead) == 0 || !patroni.HasKeys(ctx, h.API, s.Cluster.ID) {
		return nil
	}
	return dead
}
