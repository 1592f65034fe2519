package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// printedPages and printedHeadings are what released programs print, or their packages install. Never remove one.
var (
	printedPages = strings.Fields(`adopt applications architecture backup certificates clients configuration decision-table defects dependencies
		disaster discovery doctor endpoints exit-codes glossary group hosts install json limits maintenance members
		metrics operations packages performance provisioning recovery reference removal restart rolling setup
		snapshots space status strategies systemd tls-and-auth troubleshooting trust upgrading verification`)
	printedHeadings = map[string]string{
		"Adopt a running cluster":              "adopt",
		"Back up":                              "backup",
		"Move a running cluster onto a secret": "tls-and-auth",
		"Remove the package":                   "removal",
		"Rotate the secret":                    "certificates",
	}
)

// installManual installs the manual as the packages do, and returns the directory that contains docs.
func installManual(t *testing.T) string {
	t.Helper()
	enterModule(t)
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: packaging/manual.sh needs the tools of Linux")
	}
	dir := t.TempDir()
	if out, err := exec.Command("packaging/manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("manual.sh: %v: %s", err, out)
	}
	return dir
}

// TestPrintedLinks: the installed manual has the pages and sections to which a released program refers, and their links
// to other pages work.
func TestPrintedLinks(t *testing.T) {
	docs := filepath.Join(installManual(t), "docs")
	anchors := map[string][]string{}
	for _, name := range printedPages {
		page := filepath.Join(docs, name+".md")
		for _, target := range relativeLinks(t, page) {
			if !leadsToCode.MatchString(target) {
				checkLink(t, page, target, anchors)
			}
		}
	}

	for title, name := range printedHeadings {
		if !regexp.MustCompile(`(?m)^#+ (Guide \d+: )?` + title + `$`).MatchString(read(t, filepath.Join(docs, name+".md"))) {
			t.Errorf("docs/%s.md has no heading %q", name, title)
		}
	}
}

var (
	// leadsToCode matches a link from docs/ into another directory of the repository, which is not part of the manual.
	leadsToCode = regexp.MustCompile(`^\.\./\.?[a-z0-9]+/`)

	pageInCode = regexp.MustCompile(`\b(docs/[a-z/-]+\.md)`)
)

// TestPagesInCode: the installed manual has each page that a message, a comment, a unit or an example names.
func TestPagesInCode(t *testing.T) {
	manual := installManual(t)
	files := filesForHosts(t)
	for _, p := range listed(t) {
		for _, file := range p.GoFiles {
			files = append(files, filepath.Join(p.Dir, file))
		}
	}

	for _, file := range files {
		for _, page := range firstGroups(pageInCode, read(t, file)) {
			if _, err := os.Stat(filepath.Join(manual, page)); err != nil {
				t.Errorf("%s names %s, which the installed manual lacks", file, page)
			}
		}
	}
}

// filesForHosts returns the files of contrib and packaging, without their tests.
func filesForHosts(t *testing.T) (files []string) {
	t.Helper()
	for _, dir := range []string{"contrib", "packaging"} {
		err := filepath.WalkDir(dir, func(name string, d os.DirEntry, err error) error {
			if name == "contrib/check" {
				return filepath.SkipDir
			}
			if err == nil && d.Type().IsRegular() {
				files = append(files, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	return files
}
