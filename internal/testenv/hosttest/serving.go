package hosttest

import (
	"context"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/serving"
)

// Probe returns the event of a client's request to an API.
func Probe(api serving.API) Event { return Event("probe-" + api) }

// Probe implements serving.Prober. A member serves each API at the URLs that it advertises.
func (w *World) Probe(_ context.Context, api serving.API, url string) error {
	for _, m := range w.Cluster.Members {
		if slices.Contains(m.ClientURLs, url) && m.Health.Reached != "" {
			return w.read(Probe(api))
		}
	}
	return errors.New("connection refused")
}
