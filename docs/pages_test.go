package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pages returns the paths of the documentation pages in the repository.
func pages(t *testing.T) []string {
	t.Helper()
	enterModule(t)
	var list []string
	err := filepath.WalkDir("docs", func(name string, d os.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && filepath.Ext(name) == ".md" { // troubleshooting.md is a symbolic link
			list = append(list, name)
		}
		return err
	})
	if err != nil || len(list) == 0 {
		t.Fatalf("no pages in docs: %v", err)
	}

	return append(list, "README.md", "CONTRIBUTING.md", "SECURITY.md", "contrib/README.md", "contrib/ansible/README.md", "contrib/opentofu/aws/README.md",
		"CHANGELOG.md", "packaging/README.md", "joiner/testdata/README.md", "internal/rules/recovery/testdata/README.md")
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	htmlID  = regexp.MustCompile(`<a id="([^"]+)">`)
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	coded   = regexp.MustCompile("`[^`\n]*`")

	// noAnchor matches the characters that GitHub omits from the anchor of a heading.
	noAnchor = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// TestLinks: each relative link leads to a file, and each anchor to a heading.
func TestLinks(t *testing.T) {
	anchors := map[string][]string{}
	for _, page := range pages(t) {
		for _, target := range relativeLinks(t, page) {
			checkLink(t, page, target, anchors)
		}
	}
}

// relativeLinks returns the targets of a page's links, except URLs.
func relativeLinks(t *testing.T, page string) []string {
	t.Helper()
	text := coded.ReplaceAllString(fenced.ReplaceAllString(read(t, page), ""), "")
	return slices.DeleteFunc(firstGroups(link, text), func(target string) bool { return strings.Contains(target, "://") })
}

// checkLink checks one link. It caches the anchors of the pages that it reads in anchors.
func checkLink(t *testing.T, page, target string, anchors map[string][]string) {
	t.Helper()
	file, anchor, anchored := strings.Cut(target, "#")
	path := filepath.Join(filepath.Dir(page), file)
	if file == "" {
		path = page
	}

	if _, err := os.Stat(path); err != nil {
		t.Errorf("%s links to %s: %v", page, target, err)
		return
	}

	if anchored && anchors[path] == nil {
		anchors[path] = anchorsOf(t, path)
	}

	if anchored && !slices.Contains(anchors[path], anchor) {
		t.Errorf("%s links to %s: there is no such heading", page, target)
	}
}

// anchorsOf returns the anchors that GitHub generates for the headings of a page, and the explicit ones.
func anchorsOf(t *testing.T, page string) []string {
	t.Helper()
	all := firstGroups(htmlID, read(t, page))
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(read(t, page), ""), -1) {
		text := link.ReplaceAllString(strings.ToLower(m[1]), "]")
		all = append(all, strings.ReplaceAll(noAnchor.ReplaceAllString(text, ""), " ", "-"))
	}
	return all
}

// path matches a file name in a page, which is relative to the root of the repository or to the page.
var path = regexp.MustCompile("`([a-z][a-z0-9_-]*(?:/[A-Za-z0-9._-]+)*/[A-Za-z0-9._-]+\\.(?:go|sh|md|example))`")

// TestPaths checks that each file that a page mentions exists.
func TestPaths(t *testing.T) {
	for _, page := range pages(t) {
		for _, m := range path.FindAllStringSubmatch(fenced.ReplaceAllString(read(t, page), ""), -1) {
			_, err := os.Stat(m[1])
			if _, beside := os.Stat(filepath.Join(filepath.Dir(page), m[1])); err != nil && beside != nil {
				t.Errorf("%s names %v", page, err)
			}
		}
	}
}
