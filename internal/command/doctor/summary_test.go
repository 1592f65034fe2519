package doctor

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
)

func TestSummaryBeginsWithAnUnfinishedCommand(t *testing.T) {
	const want = "the command recover apply has not finished on this host"
	r := Report{Risks: risk.Findings{{Code: risk.Unfinished, Text: want}, {Code: risk.NoQuorum, Verdict: "etcd is down"}}, QuorumLost: true}
	if got := r.summary()[0]; !strings.HasPrefix(got, want) {
		t.Errorf("the summary begins with %q, want %q", got, want)
	}
}
