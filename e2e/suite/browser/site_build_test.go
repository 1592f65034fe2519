package browser

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const projectURL = "https://git.example.org/elastic-etcd"

// makeSite runs "make site" in root, and writes the site to dir.
func makeSite(t *testing.T, root, dir string, variables ...string) (output string, err error) {
	t.Helper()
	need.Programs(t, `the site ("make site" installs the program, with Node.js 26)`, repo.Path("site/node_modules/.bin/vitepress"))
	// With -o, make never installs the modules again, which the tests share.
	args := append([]string{
		"-s", "-C", root, "-o", "site/node_modules/.package-lock.json", "site",
		"CACHE=" + repo.Path(".cache"), "SITE_DIR=" + dir, "PROJECT_URL=", "SITE_URL=",
	}, variables...)
	out, err := exec.CommandContext(t.Context(), "make", args...).CombinedOutput()
	return string(out), err
}

// smallManual returns a repository that can build a site, with a few pages and then these files.
func smallManual(t *testing.T, changes map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	err := errors.Join(
		os.CopyFS(filepath.Join(root, "site/public"), os.DirFS(repo.Path("site/public"))),
		os.CopyFS(filepath.Join(root, "site/.vitepress/theme"), os.DirFS(repo.Path("site/.vitepress/theme"))),
		os.Symlink(repo.Path("site/node_modules"), filepath.Join(root, "site/node_modules")),
	)
	files := map[string]string{
		"e2e/Makefile": "", "packaging/Makefile.inc": "",
		"README.md":           "# Home\n",
		"SECURITY.md":         "# Security\n",
		"contrib/example.yml": "a: b\n",
		"docs/README.md":      "# Contents\n\n## Getting started\n\n- First steps\n  - [Steps](steps.md)\n",
		"docs/steps.md":       "# Steps\n",
	}

	// The directory site is not copied as a whole, because another build may have temporary files in it.
	source := os.DirFS(repo.Path("."))
	for _, pattern := range []string{"Makefile", "site/*.json", "site/.vitepress/*.ts"} {
		names, globErr := fs.Glob(source, pattern)
		err = errors.Join(err, globErr)
		for _, name := range names {
			text, readErr := fs.ReadFile(source, name)
			files[name], err = string(text), errors.Join(err, readErr)
		}
	}

	maps.Copy(files, changes)
	for name, text := range files {
		path := filepath.Join(root, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}

	return root
}

func TestSiteRefusesMistakes(t *testing.T) {
	slots.Parallel(t)
	for _, c := range []struct{ page, text, want string }{
		{"docs/steps.md", "[a](lost.md)", "lost.md"},
		{"docs/steps.md", "[a](../SECURITY.md#lost)", "#lost"},
		{"docs/steps.md", "[a](../contrib/lost)", "contrib/lost"},
		{"docs/steps.md", "```mermaid\n```", "must be an SVG file"},
		{"docs/steps.md", "Run it on <HOST>.", "without backquotes"},
		{"docs/unlisted.md", "No page links here.", "docs/unlisted.md"},
	} {
		root := smallManual(t, map[string]string{c.page: "# Title\n\n" + c.text + "\n"})
		output, err := makeSite(t, root, t.TempDir(), "PROJECT_URL="+projectURL)
		if err == nil || !strings.Contains(output, c.want) {
			t.Errorf("%s with %q: want a failure that says %q, got %v:\n%s", c.page, c.text, c.want, err, output)
		}
	}
}

// TestSiteReadsMarkdownAsGitHubDoes also checks the links to files that are not pages.
func TestSiteReadsMarkdownAsGitHubDoes(t *testing.T) {
	slots.Parallel(t)
	root := smallManual(t, map[string]string{"docs/steps.md": strings.Join([]string{
		"# Steps",
		"## Use `--new`, once",
		"## Use `--new`, once",
		"1. first", "", "   ```text", "   a &lt; b", "   ```", "2. second", "   - inner", "",
		"| a |", "|---|", "| `x \\| y` |", "",
		"{{ text }} `{{ code }}` `<NAME>` &lt;HOST&gt; :100: {braces}", "",
		"[anchor](steps.md#use---new-once-1) [home](../README.md)",
		"[page](../SECURITY.md) [file](../contrib/example.yml) [directory](../contrib)",
	}, "\n")})
	always := []string{
		`id="use---new-once"`, `id="use---new-once-1"`, "Getting started", "First steps",
		"a &amp;lt; b</span></span></code></pre></div></li><li><p>second</p><ul><li>inner</li>",
		"{{ text }} <code>{{ code }}</code> <code>&lt;NAME&gt;</code> &lt;HOST&gt; :100: {braces}",
		`<a href="steps.html#use---new-once-1">anchor`, `<a href="../index.html">home</a> <a`,
		"<code>x | y</code>", `<a href="../SECURITY.html">page`,
	}
	for url, links := range map[string][]string{
		"":         {`<a href="../contrib/example.yml.txt">file`, `<abbr title="contrib in the source tree">directory`},
		projectURL: {projectURL + `/blob/HEAD/contrib/example.yml">file`, projectURL + `/tree/HEAD/contrib">directory`},
	} {
		dir := t.TempDir()
		if output, err := makeSite(t, root, dir, "PROJECT_URL="+url); err != nil {
			t.Fatalf("make site: %v\n%s", err, output)
		}

		html, err := os.ReadFile(filepath.Join(dir, "docs/steps.html"))
		if err != nil {
			t.Fatal(err)
		}

		oneLine := strings.Join(strings.Fields(string(html)), " ")
		for _, want := range append(links, always...) {
			if !strings.Contains(oneLine, want) {
				t.Errorf("with PROJECT_URL=%s, the page lacks %s", url, want)
			}
		}

		if _, err := os.Stat(filepath.Join(dir, "contrib/example.yml.txt")); (err == nil) != (url == "") {
			t.Errorf("with PROJECT_URL=%s: want a copy of the example only without an address, got %v", url, err)
		}
	}
}
