package confload

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

func TestDataDirIsNotGuessedWithoutUnit(t *testing.T) {
	for _, c := range []struct {
		loaded      bool
		given, want string
	}{{true, "", "n1.etcd"}, {false, "", ""}, {false, "/nonexistent", "/nonexistent"}} {
		in := Input{Options: defaults(), Unit: unitWith("NAME=n1", "INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380")}
		in.Unit.Manager, in.Unit.Unit.Loaded = noMounts{}, c.loaded
		in.Options.DataDir, in.Options.Given.DataDir = c.given, c.given != ""
		s, err := Resolve(t.Context(), in, Observer)
		if err != nil || !strings.HasSuffix(s.Policy.DataDir, c.want) || strings.Contains(s.NoDataDir, "etcd.service is missing") != (c.want == "") {
			t.Errorf("%+v: got %q, %q, %v", c, s.Policy.DataDir, s.NoDataDir, err)
		}
	}
}

type noMounts struct{ *generator.Manager }

func (noMounts) Unmounted(context.Context, string) (string, error) { return "", nil }

func (noMounts) State(context.Context, string) (generator.State, error) {
	return generator.State{}, nil
}

type activeTimer struct {
	noMounts
	since time.Time
}

func (a activeTimer) State(context.Context, string) (generator.State, error) {
	return generator.State{Active: "active", ActiveSince: a.since}, nil
}

func TestSnapshotTimerNeedsNoLink(t *testing.T) {
	timer := activeTimer{since: time.Unix(1e9, 0)}
	in := Input{Unit: unitWith()}
	in.Unit.Manager = timer
	s := in.withSnapshotTimer(t.Context(), settings.Settings{})
	if got := s.Backup.TimerEnabled; !got.Equal(timer.since) || !s.Policy.Snapshots {
		t.Errorf("the timer is on since %v, with snapshots %t, want %v and true", got, s.Policy.Snapshots, timer.since)
	}
}
