package upgrade

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is the part of host.Host that an upgrade uses.
type Host interface {
	restart.Host
	rolloutexec.Host
	ObserveWithV2(ctx context.Context) (joiner.Observation, error)
	PatroniWarnings(ctx context.Context) []string
	SaveSnapshot(ctx context.Context, to backup.Store) (backup.Snapshot, error)
}

func (m Member) settings() settings.Settings { return m.Host.Config().Settings }

func (m Member) log() logrus.FieldLogger { return m.Host.Config().Reporter.Log }
