package doctor

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestSummaryNamesUnfinishedCommandOnUnadoptedHost(t *testing.T) {
	const want = "the command recover apply has not finished on this host"
	r := Report{Risks: []risk.Risk{{Code: risk.Unfinished, Text: want}}}
	r = r.withFirstAid(firstaid.Diagnosis{Verdict: "etcd is down"}, advice.Invocation{})
	if got := r.summary()[0]; !strings.HasPrefix(got, want) {
		t.Errorf("the summary begins with %q, want %q", got, want)
	}
}
