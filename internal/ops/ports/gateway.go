package ports

import (
	"context"
	"crypto/tls"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// NewProber returns a client that presents an application's certificate where possible, because the JSON gateway rejects
// the admin certificate while auth is enabled.
func NewProber(s settings.Settings) serving.Prober {
	ownTLS := s.ClientTLS.Clone()
	if ownTLS == nil {
		ownTLS, _ = s.Client.Load() // host.New has already reported any error, and nil means the system's CAs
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
func DeadGateways(ctx context.Context, prober serving.Prober, keys patroni.Store, s joiner.Status) map[joiner.ID]string {
	if !s.Quorum || s.Cluster.API != "v3" {
		return nil
	}
	dead := serving.DeadGateways(ctx, prober, s.Cluster.Members)
	if len(dead) == 0 || !patroni.HasKeys(ctx, keys, s.Cluster.ID) {
		return nil
	}
	return dead
}
