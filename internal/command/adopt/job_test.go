package adopt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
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
