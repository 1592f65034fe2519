package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
)

// notRun has the reason why no test types a block, by the start of its first command.
var notRun = map[string]string{
	"make ":              "a make target",
	"GOTOOLCHAIN=":       "a make target, on the tag of a release",
	"cd e2e && ":         "it runs a test",
	"ansible":            "it needs hosts with ssh. The tests run the playbook on each host",
	"packaging/fill.sh ": "it needs the command butane. The tests have only its parser",
	"apt install ./":     "each line is for another system, and needs the files of a release",
}

// TestCommandsAreRun: a test names each block with commands. Those of make tour count.
func TestCommandsAreRun(t *testing.T) {
	named, used := namedCommands(t), map[string]bool{}
	for _, file := range pages(t) {
		for _, b := range page.Blocks(t, file) {
			if slices.Contains(generated, file) || !hasCommands(b) || named[b.Script()] {
				continue
			}
			start := exception(b)
			used[start] = true
			if start == "" {
				t.Errorf("no test runs the commands at %s: run page.After(t, %q, WORDS).Script(), or add them to notRun", b.Place, file)
			}
		}
	}
	for start := range notRun {
		if !used[start] {
			t.Errorf("no block needs the exception %q: remove it from notRun", start)
		}
	}
}

func exception(b page.Block) string {
	for start := range notRun {
		if strings.HasPrefix(b.Script(), start) {
			return start
		}
	}
	return ""
}

var onlySettings = regexp.MustCompile(`^((#.*|\w+=\S*)\n)*$`)

func hasCommands(b page.Block) bool {
	return len(b.Commands) > 0 || b.Language == "sh" && !onlySettings.MatchString(b.Text)
}

// blockCall is a call of a function that takes commands from a page.
var blockCall = regexp.MustCompile(`\b(After|follow|commands|Pasted|documented)\([\w.]+, "([^"]+\.md)", "([^"]+)"`)

// namedCommands returns the scripts that tests name. So equal blocks need one test.
func namedCommands(t *testing.T) map[string]bool {
	t.Helper()
	named := map[string]bool{}
	for _, source := range testsOfPages(t) {
		for _, m := range blockCall.FindAllStringSubmatch(source, -1) {
			named[namedScript(t, m[1], m[2], m[3])] = true
		}
	}
	return named
}

func namedScript(t *testing.T, function, file, words string) string {
	t.Helper()
	switch function {
	case "Pasted":
		return page.Pasted(t, file, words).Script()
	case "documented": // takes one command, by its start
		for _, b := range page.Blocks(t, file) {
			if len(b.Commands) == 1 && strings.HasPrefix(b.Script(), words) {
				return b.Script()
			}
		}
		return ""
	}
	return page.After(t, file, words).Script()
}
