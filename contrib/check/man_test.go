package check

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestManPages: each command has a manual page. groff and mandoc find no fault in them, and
// no link or table of Markdown is left.
func TestManPages(t *testing.T) {
	need(t, "man", "man-db")
	need(t, "mandoc", "mandoc")
	dir := t.TempDir()
	if stdout, stderr, code := run(t, exec.Command("../../packaging/man.sh", dir)); code != 0 {
		t.Fatalf("man.sh: %d\n%s%s", code, stdout, stderr)
	}

	pages, err := filepath.Glob(dir + "/man[578]/elastic-etcd*.[578]")
	commands := regexp.MustCompile("(?m)^## `elastic-etcd [a-z-]+`$").FindAllString(read(t, "../docs/reference/commands.md"), -1)
	if err != nil || len(commands) < 15 || len(pages) != 3+len(commands) {
		t.Fatalf("want three pages and one for each of %q, got %q (%v)", commands, pages, err)
	}

	for _, page := range pages {
		if stdout, stderr, code := run(t, exec.Command("mandoc", "-T", "lint", "-W", "warning", page)); code != 0 {
			t.Errorf("mandoc: %s%s", stdout, stderr)
		}
		cmd := exec.Command("man", "--warnings", "--local-file", page)
		cmd.Env = []string{"PATH=/usr/bin:/bin", "LC_ALL=C.UTF-8", "MANWIDTH=80"}
		text, stderr, code := run(t, cmd)
		if code != 0 || stderr != "" {
			t.Errorf("man %s: %d %s", page, code, stderr)
		}
		for _, left := range []string{"](", "|---", "⟨"} {
			if strings.Contains(text, left) {
				t.Errorf("%s has %q:\n%s", page, left, text)
			}
		}
	}
}
