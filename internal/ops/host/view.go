package host

import (
	"context"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// View is the part of a Host that can neither change the membership nor touch the data directory. Packages such as
// restart embed it in their own interface, which lists the methods of Host that they use.
type View interface {
	Config() Config
	Observe(ctx context.Context) (joiner.Observation, error)
	Latest() joiner.Observation
	Store(cluster joiner.ID) etcdapi.Store
}

// Config holds the fields of a Host that the command configured. They are documented in Host.
type Config struct {
	Settings  settings.Settings
	Etcd      *etcdbin.Program
	Reporter  *logging.Reporter
	NextStart func(context.Context, *etcdunit.Target) (settings.Settings, error)
}

// Config returns the current values of those fields.
func (h *Host) Config() Config {
	return Config{Settings: h.Settings, Etcd: &h.Etcd, Reporter: h.Reporter, NextStart: h.NextStart}
}

// Latest returns the latest observation, or the zero value before the first one.
func (h *Host) Latest() joiner.Observation { return h.Last }

// Steps returns the steps that have succeeded, in order.
func (h *Host) Steps() []joiner.Plan { return h.CompletedSteps }

// Store returns the key-value store of a cluster.
func (h *Host) Store(cluster joiner.ID) etcdapi.Store { return h.API.Store(cluster) }
