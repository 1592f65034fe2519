//go:build tour

package readme

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// TestSystemdRolloutsUnderOldPatroni is like TestSystemdRolloutsUnderPatroni, but each rolling operation must first ask for
// a pause. The test runs the commands that they print.
func TestSystemdRolloutsUnderOldPatroni(t *testing.T) { rolloutsUnderPatroni(t, cluster.OldPatroni3) }
