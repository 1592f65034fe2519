package decisionlog

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

// The sample is never rewritten. It is from one of three hosts, whose database was truncated while its etcd was stopped.
func TestStoredSelfRepairIsReplayed(t *testing.T) {
	r, err := Read("testdata/self-repair-1.json")
	if err != nil {
		t.Fatal(err)
	}

	want := &joiner.SelfRepairFacts{
		Running:       joiner.Divergence{Revision: 19, Agreeing: []joiner.ID{0x223bd2635bdbc3e1, 0x4e350e802e66fc4f}},
		HasUsualPaths: true,
	}
	if diff := cmp.Diff(want, r.Observation.SelfRepair); diff != "" {
		t.Errorf("self_repair (-want +got):\n%s", diff)
	}

	d := r.Decision()
	if d.Plan.Step != joiner.StepArchive || d.Plan.Reason != joiner.SelfRepair {
		t.Errorf("the stored plan is %+v, want that of a self-repair", d.Plan)
	}
	if replayed := d.Replay(); !replayed.SameAs(d.Plan) {
		t.Errorf("the replay decides %+v, want %+v", replayed, d.Plan)
	}
}
