package restart

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is the part of host.Host that a restart uses.
type Host interface {
	host.View

	// The restart lock and the leadership transfer are steps that package joiner decides on.
	joiner.World
	Run(ctx context.Context, decide host.Decision) (joiner.Plan, error)
	Steps() []joiner.Plan

	// The checks of the next start, of the endpoints, and of Patroni.
	With(s settings.Settings, r *logging.Reporter) (*host.Host, error)
	Serving() serving.Guard
	GuardPatroni(ctx context.Context, goal joiner.Version, ignore bool) (warnings []string, err error)
	WarnOfPatroni(ctx context.Context)

	// These methods add to the health history, by which doctor distinguishes a planned restart from an outage.
	RecordHealthSample(ctx context.Context, o joiner.Observation)
	AnnotateHistory(action incident.Cause)
}

// configuredHost is a Host with the settings and the reporter of one run.
type configuredHost struct {
	Host
	Settings settings.Settings
	Reporter *logging.Reporter
}

func configure(h Host) configuredHost {
	c := h.Config()
	return configuredHost{h, c.Settings, c.Reporter}
}
