//go:build long

package security

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestGroupRotationWithService is like TestRotationByReplacement, but with a token of the discovery service.
func TestGroupRotationWithService(t *testing.T) { rotateByReplacement(t, scenario.New(t, 3)) }
