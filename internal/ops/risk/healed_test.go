package risk

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/healing"
)

func TestEachHealingIsAFinding(t *testing.T) {
	for kind, urgency := range map[healing.Kind]Urgency{
		healing.Repaired: Soon, healing.FreedSpace: Soon, healing.Stopped: Soon, healing.CompactedEarly: Advice,
	} {
		f := healthy(3)
		f.Healed = []healing.Event{{Kind: kind, Time: f.Now.Add(-time.Hour), Member: "n2", Cause: "of a cause", Archive: "/an/archive"}}

		all := Find(*f)
		i := slices.IndexFunc(all, func(r Risk) bool { return r.Code == Code(kind) })
		if i < 0 {
			t.Errorf("%s is not among %+v", kind, all)
			continue
		}
		r := all[i]
		if r.Urgency != urgency || len(r.Members) != 1 || !strings.Contains(r.Text, "of a cause") || !strings.Contains(r.Text, "/an/archive") {
			t.Errorf("%s: got %+v, want the urgency %v, the member, the cause and the archive", kind, r, urgency)
		}
	}
}

func TestRepairsOfTwoHostsStayApart(t *testing.T) {
	f := healthy(3)
	for _, member := range []string{"n1", "n2"} {
		f.Healed = append(f.Healed, healing.Event{Kind: healing.Repaired, Time: f.Now, Member: member})
	}
	if got := Findings(healed(*f)).merged(); len(got) != 2 {
		t.Errorf("got %+v, want two findings", got)
	}
}

func TestFormerDataIsKeptUntilTheMemberVotes(t *testing.T) {
	for member, mayDelete := range map[string]bool{"n2": true, "absent": false} {
		f := healthy(3)
		f.Healed = []healing.Event{{Kind: healing.Repaired, Time: f.Now, Member: member}}
		if got := healed(*f)[0].Remedy.String(); strings.Contains(got, "Delete") != mayDelete {
			t.Errorf("for %s, the remedy is %q", member, got)
		}
	}
}

func TestOneAlarmIsOneFinding(t *testing.T) {
	f := healthy(3)
	f.Healed = []healing.Event{
		{Kind: healing.FreedSpace, Time: f.Now.Add(-time.Hour), Member: "n3", Cause: "an earlier alarm"},
		{Kind: healing.FreedSpace, Time: f.Now.Add(-time.Minute), Member: "n1", Cause: "unused space"},
		{Kind: healing.FreedSpace, Time: f.Now, Member: "n2", Cause: "old revisions", Archive: "/a.db"},
	}
	got := healed(*f)
	if len(got) != 2 || !strings.HasSuffix(got[0].Text, "an earlier alarm") || !strings.Contains(got[1].Text, "old revisions") {
		t.Errorf("got %+v, want the earlier alarm, and the compaction of the later one", got)
	}
}
