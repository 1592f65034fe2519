package joiner

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestDefectsPage: the table in docs/defects.md matches the one in the code.
func TestDefectsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/defects.md")
	if err != nil {
		t.Fatal(err)
	}
	if want := "<!-- table -->\n" + defectsTable() + "<!-- end -->\n"; !strings.Contains(string(page), want) {
		t.Errorf("docs/defects.md does not have this:\n%s", want)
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
