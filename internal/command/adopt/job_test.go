package adopt

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
)

func TestRepetitionFinishesTheJob(t *testing.T) {
	shared := secret.New().Reveal() + "\n"
	for name, all := range map[string]bool{"with --all": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			interrupt.EachWrite(t, func(t *testing.T) interrupt.Host {
				m := newMachine(t)
				m.command.All = all
				m.write("/given.secret", shared)

				run := func() error {
					_, err := m.adopt()
					return err
				}
				state := func() string {
					hasSnapshotDir := m.command.exists("/var/backups/etcd")
					return fmt.Sprintln(interrupt.Files(t, m.host.root), hasSnapshotDir, m.isWired, m.timers[maintainTimer].Active, m.timers[snapshotTimer].Active)
				}
				return interrupt.Host{Run: run, State: state}
			})
		})
	}
}

func TestSecondEtcdStaysUnmanaged(t *testing.T) {
	m := newMachine(t)
	m.mustAdopt()

	m.host.given["unit"] = "etcd-events.service"
	_, err := m.adopt()
	if want := "etcd-events.service stays unmanaged"; !strings.HasSuffix(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestSameUnitIsUnchanged(t *testing.T) {
	m := newMachine(t)
	m.host.given["unit"] = "etcd.service"
	m.mustAdopt()

	if got := m.mustAdopt().State; got != Unchanged {
		t.Errorf("got %s, want %s", got, Unchanged)
	}
}

func TestJobRepeatsTheCommand(t *testing.T) {
	m := newMachine(t)
	m.host.given["timeout"] = "9m"
	m.failing = "enable"

	_, err := m.adopt()

	got := statedir.JobFileOf(m.host.root).Read().Args
	for _, want := range []string{"adopt", "--yes", "--all", "--timeout=9m"} {
		if !slices.Contains(got, want) {
			t.Errorf("the job is %q (%v), want it to have %s", got, err, want)
		}
	}
}

func TestNewPasswordReplacesTheCopy(t *testing.T) {
	m := newMachine(t)
	m.host.given["password-file"] = "/tmp/password"

	for _, want := range []string{"first", "second"} {
		m.write("/tmp/password", want)
		m.adoptWithoutAll()

		if got, err := os.ReadFile(m.host.root + confwrite.CopiesDir + "/password-file"); string(got) != want {
			t.Errorf("the copy has %q (%v), want %q", got, err, want)
		}
	}
}
