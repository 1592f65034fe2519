package joiner

import (
	"testing"
)

func TestSummary(t *testing.T) {
	moveTo := func(name string) Plan { return *Cluster{ID: 0xc1}.leaderTransferStep(Member{ID: 0xa2, Name: name}) }
	interrupted := moveTo("n2")
	interrupted.Text = "interrupted: " + interrupted.Text
	reworded := moveTo("n2")
	reworded.Text = "another text"

	for name, c := range map[string]struct {
		plan Plan
		want string
	}{
		"a plain name":    {moveTo("n2"), "moving the leadership to n2"},
		"an odd name":     {moveTo("n 2"), `moving the leadership to "n 2"`},
		"no name":         {moveTo(""), "moving the leadership to member a2"},
		"an addition":     {interrupted, "interrupted: moving the leadership to n2"},
		"a replaced text": {reworded, "another text"},
		"no summary":      {Plan{Text: "the text"}, "the text"},
	} {
		t.Run(name, func(t *testing.T) {
			if got, _ := c.plan.Summary(); got != c.want {
				t.Errorf("summary = %q, want %q", got, c.want)
			}
		})
	}
}

func TestSummaryHasTheAddressOfAMachineID(t *testing.T) {
	m := Member{Name: "0123456789abcdef0123456789abcdef", PeerURLs: []string{"https://10.0.0.2:2380"}}
	if got, want := m.displayName(), m.Name+" at 10.0.0.2"; got != want {
		t.Errorf("displayName() = %q, want %q", got, want)
	}
}
