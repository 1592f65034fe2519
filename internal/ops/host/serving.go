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

// Serving returns a serving.Guard for this host's member, based on the last observation.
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

// prober returns a client that presents an application's certificate where possible, because the JSON gateway rejects
// the admin certificate while auth is enabled.
func (h *Host) prober() serving.Prober {
	if simulated, canProbe := h.Observer.(serving.Prober); canProbe {
		return simulated
	}
	s := h.Settings
	ownTLS := s.ClientTLS.Clone()
	if ownTLS == nil {
		ownTLS, _ = s.Client.Load() // New has already reported any error, and nil means the system's CAs
	}
	if ownTLS != nil && len(s.CipherSuites) > 0 {
		ownTLS.CipherSuites = slices.Clone(s.CipherSuites)
		for _, suite := range tls.CipherSuites() {
			ownTLS.CipherSuites = append(ownTLS.CipherSuites, suite.ID)
		}
	}
	if ownTLS == nil || s.CAs == nil {
		return serving.Client{Identities: []*tls.Config{ownTLS}}
	}
	application := ownTLS.Clone()
	application.GetClientCertificate = s.CAs.ClientTLS(secret.Client("elastic-etcd")).GetClientCertificate
	return serving.Client{Identities: []*tls.Config{application, ownTLS}}
}

// DeadGateways returns the members whose JSON gateway Patroni cannot use, each with the reason. It returns nothing if
// the cluster has no Patroni keys, and searches for those keys only if a gateway is broken.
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
