package joiner

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// For every defect, the releases on both sides of each boundary are checked.
func TestExposures(t *testing.T) {
	for _, c := range []struct{ name, has, has2, before, after string }{
		{"promotion-lost", "3.5.1", "3.5.19", "3.5.0", "3.5.20"},
		{"promotion-replayed", "3.6.0", "3.6.3", "3.5.35", "3.6.4"},
		{"unstarted-promoted", "3.5.0", "3.5.6", "3.4.24", "3.5.7"},
		{"unstarted-promoted", "3.4.0", "3.4.23", "3.3.27", "3.4.24"},
		{"removed-members-return", "3.5.0", "3.5.25", "3.4.45", "3.5.26"},
		{"update-forgets-learner", "3.5.0", "3.5.30", "3.3.27", "3.5.31"},
		{"update-forgets-learner", "3.6.0", "3.6.11", "3.5.31", "3.6.12"},
		{"update-forgets-learner", "3.4.0", "3.4.45", "3.3.27", "3.7.0"},
		{"adds-refused", "3.5.0", "3.5.29", "3.0.17", "3.5.30"},
		{"adds-refused", "3.6.0", "3.6.10", "3.5.30", "3.6.11"},
		{"adds-refused", "3.1.0", "3.4.45", "2.3.8", "3.7.0"},
		{"defrag-corrupts", "3.4.0", "3.4.37", "3.4.45", "3.4.38"},
		{"defrag-corrupts", "3.5.0", "3.5.22", "3.4.38", "3.5.23"},
		{"defrag-corrupts", "3.6.0", "3.6.4", "3.7.0", "3.6.5"},
		{"watch-leaks", "3.5.0", "3.5.32", "3.7.1", "3.5.33"},
		{"watch-leaks", "3.6.13", "3.7.0", "3.6.14", "3.7.1"},
		{"range-leaks", "3.4.45", "3.5.36", "3.7.0", "3.5.37"},
		{"range-leaks", "3.6.0", "3.6.17", "3.5.37", "3.6.18"},
		{"nospace-skips-auth", "3.4.45", "3.5.35", "3.6.0", "3.5.36"},
		{"defrag-unsynced", "3.4.45", "3.5.36", "2.3.8", "3.5.37"},
		{"defrag-unsynced", "3.6.17", "3.7.4", "3.6.18", "3.7.5"},
		{"stop-fails-requests", "3.4.23", "3.5.17", "3.5.18", "3.6.0"},
		{"leases-revoked", "3.4.30", "3.5.12", "3.4.31", "3.5.13"},
		{"forced-learners", "3.4.0", "3.4.45", "3.3.27", "3.7.3"},
		{"forced-learners", "3.5.0", "3.5.24", "3.3.27", "3.5.25"},
		{"forced-learners", "3.6.0", "3.6.5", "3.5.35", "3.6.6"},
	} {
		for release, want := range map[string]bool{c.has: true, c.has2: true, c.before: false, c.after: false, "": false} {
			found := false
			for _, e := range (Status{Cluster: cluster("healthy healthy", oneRuns(2, release))}).Exposures() {
				found = found || e.Defect.Name == c.name
				if len(e.Members) != 1 || e.Members[0].ID != initialMemberID(2) {
					t.Errorf("%s of %s: members %v", e.Defect.Name, release, e.Members)
				}
			}
			if found != want {
				t.Errorf("%s has %s: %v, want %v", release, c.name, found, want)
			}
		}
	}
}

// A defect without a fixed release is in the table but not in the status.
func TestExposuresOfAll(t *testing.T) {
	for _, release := range []string{"3.4.34", "3.5.35", "3.6.16", "3.7.3"} {
		if r, err := ParseRelease(release); err != nil || !removalPanics().Affects(r) {
			t.Errorf("%s does not have removal-panics", release)
		}
		for _, e := range (Status{Cluster: cluster("healthy", oneRuns(1, release))}).Exposures() {
			if e.Defect.Name == removalPanics().Name {
				t.Errorf("the status of %s shows it", release)
			}
		}
	}
}

// oneRuns sets another release for member n.
func oneRuns(n int, release string) func(*Cluster) {
	return func(c *Cluster) { c.Members[n-1].Details.Version = release }
}

// TestDefectsPage: the table in docs/reference/defects.md matches the one in the code.
func TestDefectsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/defects.md")
	if err != nil {
		t.Fatal(err)
	}
	if want := "<!-- table -->\n" + defectsTable() + "<!-- end -->\n"; !strings.Contains(string(page), want) {
		t.Errorf("docs/reference/defects.md does not have this:\n%s", want)
	}
}

func defectsTable() string {
	var b strings.Builder
	b.WriteString("| defect | during | affected | fixed in | what happens | upstream | what to do | what elastic-etcd does |\n|---|---|---|---|---|---|---|---|\n")
	for _, d := range Defects() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s | %s | %s |\n", d.Name, listOf(d.During), listOf(d.Affected), fixedIn(d), d.Effect, links(d.Upstream)+d.Advisory, d.Workaround, d.Handling)
	}
	return b.String()
}

func listOf[T any](items []T) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = fmt.Sprint(item)
	}
	return strings.Join(texts, ", ")
}

func fixedIn(d Defect) string {
	if d.FixedMinor.Known() {
		return d.FixedMinor.String()
	}
	if len(d.Fixed()) == 0 {
		return "none known"
	}
	return strings.Join(d.Fixed(), ", ")
}

func links(numbers []int) string {
	texts := make([]string, len(numbers))
	for i, n := range numbers {
		texts[i] = fmt.Sprintf("[%d](https://github.com/etcd-io/etcd/issues/%d)", n, n)
	}
	return strings.Join(texts, ", ")
}

func TestDefectReference(t *testing.T) {
	for want, d := range map[string]Defect{
		"leak":                 {Name: "leak"},
		"leak, etcd#1, etcd#2": {Name: "leak", Upstream: []int{1, 2}},
	} {
		if got := d.Reference(); got != want {
			t.Errorf("Reference() = %q, want %q", got, want)
		}
	}
}
