//go:build long

package diagnosis

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestTourFailsafe shows that the remedy of TestDoctorPatroni works: the primary accepts writes throughout a disk stall
// that lasts longer than three of Patroni's attempts.
func TestTourFailsafe(t *testing.T) {
	slots.Parallel(t)
	for release, modules := range map[string]string{"current": cluster.CurrentPatroni, "old": cluster.OldPatroni3} {
		for _, version := range etcds.Some(t.Name()+release, etcds.Since("3.5")...) {
			t.Run(release+"_"+version, func(t *testing.T) {
				d := newPostgresSite(t, version, modules)
				d.maintainAll()
				d.enableFailsafe(d.doctor())
				stalled := d.stall(func() {
					d.Lab.WaitFor("three rounds in failsafe mode", func(ctx context.Context) error {
						if err := d.patroni.TryWrite(ctx); err != nil {
							t.Fatalf("%v\n%s", err, d.patroni.Log())
						}
						if strings.Count(d.patroni.Log(), "because failsafe mode is enabled") < 3 {
							return errors.New("not yet")
						}
						return nil
					})
				})

				if log := d.patroni.Log(); strings.Contains(strings.ToLower(log), "demot") {
					t.Fatalf("Patroni has demoted its primary:\n%s", log)
				}

				d.maintainAll()
				d.wantPatroniFindings(d.doctor(), stalled[0], "lasted longer than the retry_timeout", "failsafe_mode is currently on")
			})
		}
	}
}
