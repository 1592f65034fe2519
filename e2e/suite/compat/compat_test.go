package compat

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/sttts/elastic-etcd"

var record = flag.String("record", "", "describe the code as the release of this `name`, in testdata")

// TestReleases checks that everything which a release offered to programs still exists.
func TestReleases(t *testing.T) {
	product := load(t)
	if *record != "" {
		recordRelease(t, filepath.Join("testdata", *record), product)
	}

	releases, _ := filepath.Glob("testdata/*")
	if len(releases) == 0 {
		t.Fatal("testdata has no release")
	}

	today := namesOf(t, product)
	today.inherit()
	for _, dir := range releases {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			breaks := apiBreaks(t, read(t, dir, "api.txt"), product)
			breaks = append(breaks, parseNames(read(t, dir, "names.txt")).lostIn(today)...)
			wantOnly(t, breaks, knownBreaks(t, dir))
		})
	}
}

// change is something that a release had, and how it differs today.
type change struct{ what, how string }

func wantOnly(t *testing.T, breaks []change, known []string) {
	t.Helper()
	for _, b := range breaks {
		if !slices.Contains(known, b.what) {
			t.Errorf("%s: %s", b.what, b.how)
		}
	}
	for _, what := range known {
		if !slices.ContainsFunc(breaks, func(b change) bool { return b.what == what }) {
			t.Errorf("%s is not broken: delete it from broken.txt", what)
		}
	}
}

// knownBreaks returns the lines of broken.txt without comments.
func knownBreaks(t *testing.T, dir string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "broken.txt"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// load returns the packages of the product, with their syntax and types.
func load(t *testing.T) []*packages.Package {
	t.Helper()
	const mode = packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	product, err := packages.Load(&packages.Config{Mode: mode, Dir: "../../.."}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	if packages.PrintErrors(product) > 0 {
		t.Fatal("the product does not compile")
	}
	product = slices.DeleteFunc(product, func(p *packages.Package) bool { return len(p.Syntax) == 0 })
	slices.SortFunc(product, func(a, b *packages.Package) int { return strings.Compare(a.PkgPath, b.PkgPath) })
	return product
}

// recordRelease writes the description of a release to dir. It refuses to overwrite an existing one.
func recordRelease(t *testing.T, dir string, product []*packages.Package) {
	t.Helper()
	api, names := declarations(t, product), namesOf(t, product).String()
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{"api.txt": api, "names.txt": names} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func read(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
