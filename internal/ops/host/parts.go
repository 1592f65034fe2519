package host

import (
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/health"
	"github.com/sttts/elastic-etcd/internal/ops/patronicheck"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/joiner"
)

// Secrets returns the manager of this host's secrets. It may remove dropped secrets from h.Settings.
func (h *Host) Secrets() secrets.Manager {
	return secrets.Manager{Settings: &h.Settings, API: h.API, Reporter: h.Reporter, Starting: h.decidesStart}
}

// Patroni returns a checker for the Patroni clusters that use this host's etcd cluster.
func (h *Host) Patroni() patronicheck.Checker {
	return patronicheck.Checker{
		API: h.API, Root: h.Root, Policy: h.Settings.Policy, Log: h.Reporter.Log,
		Observe:  h.Observe,
		NextEtcd: func() joiner.Release { return h.Last.EtcdRelease },
		WarnOnce: func(text string) { h.warnOnce(text, text) },
	}
}

// Health returns the health history of this host's member.
func (h *Host) Health() health.History {
	return health.History{Settings: &h.Settings, LogFile: h.LogFile, API: h.API, Vitals: h.Client.Vitals, Log: h.Reporter.Log}
}

// Serving returns a serving.Guard for this host's member, based on the last observation.
func (h *Host) Serving() serving.Guard {
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	if s.Self == 0 || s.Cluster.API == "v2" {
		return serving.Guard{}
	}
	g := serving.Guard{Status: s, Prober: h.Prober(), Log: h.Reporter.Log}
	if s.Quorum {
		g.Store = h.API.Store(s.Cluster.ID)
	}
	return g
}

// Prober returns a client that probes the APIs on the members' client ports.
func (h *Host) Prober() serving.Prober {
	if simulated, canProbe := h.Observer.(serving.Prober); canProbe {
		return simulated
	}
	return ports.NewProber(h.Settings)
}

// BucketToken returns the discovery source if it is a token in a bucket, and otherwise nil.
func (h *Host) BucketToken() *tokenstore.Source {
	source, _ := h.Sources.Founding.(*tokenstore.Source)
	return source
}
