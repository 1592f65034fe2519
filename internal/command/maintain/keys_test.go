package maintain

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOwnResultLastsUntilAQuorumAgrees(t *testing.T) {
	dir := statedir.ComparisonsOf(t.TempDir())
	for _, step := range []struct {
		name  string
		found joiner.Divergence
		want  bool
	}{
		{name: "a tie", found: joiner.Divergence{Differing: []joiner.ID{1, 2}}},
		{name: "another differs", found: joiner.Divergence{Agreeing: []joiner.ID{1, 3}, Differing: []joiner.ID{2}}},
		{name: "it differs", found: joiner.Divergence{Agreeing: []joiner.ID{2, 3}, Differing: []joiner.ID{1}}, want: true},
		{name: "it does not answer", found: joiner.Divergence{Agreeing: []joiner.ID{2, 3}}, want: true},
		{name: "it agrees", found: joiner.Divergence{Agreeing: []joiner.ID{1, 2}}},
	} {
		if err := recordOwnResult(dir, joiner.Status{Self: 1, Divergence: step.found}); err != nil {
			t.Fatal(err)
		}
		if got := dir.HasDiverged(1); got != step.want {
			t.Errorf("%s: HasDiverged() = %t, want %t", step.name, got, step.want)
		}
	}
}
