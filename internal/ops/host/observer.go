package host

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// Observer reports the state of a member and its cluster, as a host with the given settings would find it. Tests use
// it to replace the data directory, the discovery sources and the probes: see package hosttest.
type Observer interface {
	Observe(ctx context.Context, s settings.Settings) (joiner.Observation, error)
}

// With returns a Host for the same machine with different settings, such as those of the next start. The caller must
// call Close.
func (h *Host) With(s settings.Settings, r *logging.Reporter) (*Host, error) {
	other, err := New(s, r)
	if err == nil && h.Observer != nil {
		other.API.Close()
		other.API, other.Client, other.Observer = h.API, h.Client, h.Observer
	}
	return other, err
}
