//go:build long

package patroni

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// Users of the v2 API often run an old Patroni.

func TestMoveOldPatroni3(t *testing.T) { movePatroni(t, cluster.OldPatroni3) }

func TestMoveOldPatroni4(t *testing.T) { movePatroni(t, scenario.OldPatroni4Modules(t)) }
