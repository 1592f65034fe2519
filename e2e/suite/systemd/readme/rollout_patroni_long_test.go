//go:build long

package readme

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestSystemdRolloutsUnderOldPatroni is like TestSystemdRolloutsUnderPatroni, but each rolling operation must first ask for
// a pause. The test runs the commands that they print.
func TestSystemdRolloutsUnderOldPatroni(t *testing.T) { rolloutsUnderPatroni(t, cluster.OldPatroni3) }

// TestSystemdUpgradeUnderOldPatroni does the same for one rolling operation.
func TestSystemdUpgradeUnderOldPatroni(t *testing.T) {
	scenario.NeedPatroni(t)
	s := newPatroniSite(t, cluster.OldPatroni3)
	s.rollout(s.hosts[1], "elastic-etcd upgrade --to 3.5", "0")
	s.wantUnharmed(3)
}
