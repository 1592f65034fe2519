package render

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestOneOfOneIsNotCalledTooFew(t *testing.T) {
	got := SummaryLine(joiner.Status{Voters: 1, Healthy: 1, Tolerance: -1})
	if !strings.HasPrefix(got, "NO QUORUM") || !strings.Contains(got, "may be incomplete") {
		t.Errorf("SummaryLine() = %q, want NO QUORUM, with a list that may be incomplete", got)
	}
}
