package keptoff

import (
	"context"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

type manager struct {
	etcdunit.Manager
	enabled []string
}

func (m *manager) Enable(_ context.Context, units ...string) error {
	m.enabled = append(m.enabled, units...)
	return nil
}
func (*manager) Reload(context.Context) error               { return nil }
func (*manager) RequestStart(context.Context, string) error { return nil }

func TestEndEnablesOnlyOurTimers(t *testing.T) {
	dir, m := t.TempDir(), &manager{}
	if err := datadir.KeepOff(dir, joiner.KeptOff{Timers: []string{"debug-shell.service", timers[0]}}); err != nil {
		t.Fatal(err)
	}

	err := End(t.Context(), dir, m, func(text advice.Advice) { t.Errorf("got the warning %q", text) })
	if err != nil || !slices.Equal(m.enabled, timers[:1]) || datadir.ReadKeptOff(dir) != nil {
		t.Errorf("End() = %v, has enabled %q, and has left %v; want %q and no record", err, m.enabled, datadir.ReadKeptOff(dir), timers[:1])
	}
}
