package adopt

import (
	"os"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
)

const timerCopy = unitcopy.Dir + "/" + maintainTimer

// newLoneMachine is like newMachine, for a host that has only the binary.
func newLoneMachine(t *testing.T) *testMachine {
	const program = "/opt/bin/elastic-etcd"
	m := newMachine(t)
	m.write(program, "")
	m.timers = map[string]generator.State{maintainTimer: {Load: "not-found"}, snapshotTimer: {Load: "not-found"}}
	m.command.installer = func(t *etcdunit.Target) confwrite.Host {
		h := m.installer(t)
		h.Program = program
		return h
	}
	return m
}

func TestProposalListsTheUnits(t *testing.T) {
	m := newLoneMachine(t)
	m.command.Yes = false

	report := m.mustAdopt()
	if !slices.Contains(report.InstalledUnits, timerCopy) {
		t.Errorf("it would install %q", report.InstalledUnits)
	}
	if len(report.Timers) != 2 {
		t.Errorf("it would enable %q", report.Timers)
	}
	if m.command.exists(timerCopy) {
		t.Error("a proposal has written a unit")
	}
}

func TestRepetitionWritesAMissingUnit(t *testing.T) {
	m := newLoneMachine(t)
	m.command.All = false
	m.mustAdopt()
	m.must(os.Remove(m.command.path(timerCopy)))

	m.mustAdopt()
	if !m.command.exists(timerCopy) {
		t.Error("the timer is still missing")
	}
	if state := m.mustAdopt().State; state != Unchanged {
		t.Errorf("the third run reports %q", state)
	}
}
