package docs

import (
	"os"
	"path/filepath"
	"regexp"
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

// TestPrintedLinks: the pages and sections to which a released program refers still exist.
func TestPrintedLinks(t *testing.T) {
	enterModule(t)
	for _, name := range printedPages {
		if _, err := os.Stat("docs/" + name + ".md"); err != nil {
			t.Error(err)
		}
	}
	for title, name := range printedHeadings {
		if !regexp.MustCompile(`(?m)^#+ (Guide \d+: )?` + title + `$`).MatchString(read(t, "docs/"+name+".md")) {
			t.Errorf("docs/%s.md has no heading %q", name, title)
		}
	}
}

var pageInCode = regexp.MustCompile(`\b(docs/[a-z/-]+\.md)`)

// TestPagesInCode: each page that a message or a comment names exists.
func TestPagesInCode(t *testing.T) {
	for _, p := range listed(t) {
		for _, file := range p.GoFiles {
			for _, page := range firstGroups(pageInCode, read(t, filepath.Join(p.Dir, file))) {
				if _, err := os.Stat(page); err != nil {
					t.Errorf("%s/%s names %v", p.ImportPath, file, err)
				}
			}
		}
	}
}
