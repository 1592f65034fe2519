package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
)

// generated are the pages whose blocks a test writes.
var generated = []string{"docs/reference.md", "docs/troubleshooting.md"}

// notOutputs are pictures and inputs that look like outputs, by words in them.
var notOutputs = map[string][]string{
	"README.md":                   {"who founds, who joined"},
	"docs/architecture.md":        {"look: n3 is dead", "main.go"},
	"docs/operations.md":          {"/etc/cron.d/"},
	"contrib/README.md":           {"systemctl edit"},
	"joiner/testdata/README.md":   {"the case"},
	"recovery/testdata/README.md": {"the case"},
}

// TestOutputsAreCompared: a test names each output that is pasted into a page.
func TestOutputsAreCompared(t *testing.T) {
	named := namedOutputs(t)
	for _, file := range pages(t) {
		for _, b := range page.Blocks(t, file) {
			if !slices.Contains(generated, file) && isOutput(file, b) && !named[b.Place] {
				t.Errorf("no test compares the output at %s: call page.Pasted(t, %q, WORDS).Check, or add it to notOutputs", b.Place, file)
			}
		}
	}
}

func isOutput(file string, b page.Block) bool {
	input := slices.Contains([]string{"sh", "yaml", "toml", "mermaid"}, b.Language)
	settings := b.Language == "ini" && !strings.Contains(b.Text, "]\n") // a unit has sections
	listed := slices.ContainsFunc(notOutputs[file], func(words string) bool { return strings.Contains(b.Text, words) })
	return b.Output != "" && !input && !settings && !listed
}

// pastedCall is a call of page.Pasted, or of its counterpart in contrib/check.
var pastedCall = regexp.MustCompile(`\b[Pp]asted\([\w.]+, "([^"]+)", "([^"]+)"\)`)

// namedOutputs returns the places of the blocks that tests name. Files with a build tag do
// not count: make test does not run them.
func namedOutputs(t *testing.T) map[string]bool {
	t.Helper()
	named := map[string]bool{}
	for _, source := range testsOfPages(t) {
		if strings.HasPrefix(source, "//go:build") {
			continue
		}
		for _, m := range pastedCall.FindAllStringSubmatch(source, -1) {
			named[page.Pasted(t, m[1], m[2]).Place] = true
		}
	}
	return named
}

// testsOfPages returns the source of each test file that names a page.
func testsOfPages(t *testing.T) (sources []string) {
	t.Helper()
	enterModule(t)
	files, _ := filepath.Glob("*/*_test.go")
	contrib, _ := filepath.Glob("contrib/check/*_test.go")
	for _, file := range append(files, contrib...) {
		if source := read(t, file); strings.Contains(source, `.md"`) {
			sources = append(sources, source)
		}
	}
	return sources
}
