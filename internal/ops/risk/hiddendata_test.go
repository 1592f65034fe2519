package risk

import (
	"context"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
)

// timersWithoutHome is a systemd whose timers run, and whose services cannot see /home.
type timersWithoutHome struct{ etcdunit.Manager }

func (timersWithoutHome) State(context.Context, string) (generator.State, error) {
	return generator.State{Active: "active"}, nil
}

func (timersWithoutHome) Unit(context.Context, string) (generator.Unit, error) {
	return generator.Unit{Execution: generator.Execution{Hidden: []string{"/home"}}}, nil
}

func TestDataIsHiddenOnlyFromItsOwnTimers(t *testing.T) {
	const unit = "events.service"
	for owner, want := range map[string]bool{unit: true, "etcd.service": false} {
		root := t.TempDir()
		if err := hookstate.HookFileOf(root, unit).Save(hookstate.Hook{}, false); err != nil {
			t.Fatal(err)
		}
		if err := (hookstate.Owner{Unit: owner, Scope: hookstate.All}).Save(root); err != nil {
			t.Fatal(err)
		}

		s := settings.Settings{Config: conffile.ReadHost(root).For(unit).Config}
		s.Policy.DataDir = "/home/events"
		got := FindHiddenData(t.Context(), &etcdunit.Target{Name: unit, Manager: timersWithoutHome{}}, s)
		if (got != nil) != want {
			t.Errorf("if the timers work for %s, got %v, want a warning: %t", owner, got, want)
		}
	}
}
