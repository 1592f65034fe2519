package compat

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/go/packages"
)

const (
	module     = "github.com/sttts/elastic-etcd"
	repository = "../../.."
)

var record = flag.String("record", "", "describe the code as the release of this `name`, in testdata")

// TestReleases checks that everything which the manual of a release showed still exists, unless it is listed as broken.
func TestReleases(t *testing.T) {
	today := namesOf(t, load(t))
	if *record != "" {
		recordRelease(t, filepath.Join("testdata", *record), today.shownIn(readManual(t)))
	}

	releases, _ := filepath.Glob("testdata/*")
	if len(releases) == 0 {
		t.Fatal("testdata has no release")
	}

	today.inherit()
	changelog := read(t, repository, "CHANGELOG.md")
	for _, dir := range releases {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			lost := parseNames(read(t, dir, "names.txt")).lostIn(today)
			for _, problem := range checkBreaks(lost, read(t, dir, "broken.txt"), changelog) {
				t.Error(problem)
			}
		})
	}
}

// behaviour begins a line of broken.txt about a change that no name shows.
const behaviour = "behaviour: "

// checkBreaks returns what is wrong with the text of a broken.txt, given the names that are lost.
func checkBreaks(lost []string, broken, changelog string) (problems []string) {
	var listed []string
	for line := range strings.Lines(broken) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		what, step, _ := strings.Cut(line, " => ")
		listed = append(listed, what)
		if !strings.HasPrefix(what, behaviour) && !slices.Contains(lost, what) {
			problems = append(problems, what+" is not broken: delete it from broken.txt")
		}
		if step == "" || !strings.Contains(changelog, "**"+step+"**") {
			problems = append(problems, what+" has no upgrade step: after =>, put a title that CHANGELOG.md has in bold")
		}
	}

	for _, what := range without(lost, listed) {
		problems = append(problems, what+" is lost: bring it back, or list it in broken.txt")
	}
	return problems
}

func TestCheckBreaks(t *testing.T) {
	const changelog = "- **Pass `--b`.** It replaces `--a`.\n"
	lost := []string{"flags: --a"}
	for name, c := range map[string]struct {
		broken string
		want   []string
	}{
		"listed":     {broken: "# a comment\n\nflags: --a => Pass `--b`.\nbehaviour: slower => Pass `--b`.\n"},
		"not listed": {want: []string{"flags: --a is lost: bring it back, or list it in broken.txt"}},
		"not broken": {
			broken: "flags: --a => Pass `--b`.\nflags: --c => Pass `--b`.\n",
			want:   []string{"flags: --c is not broken: delete it from broken.txt"},
		},
		"no step": {
			broken: "flags: --a\nbehaviour: slower => Wait.\n",
			want: []string{
				"flags: --a has no upgrade step: after =>, put a title that CHANGELOG.md has in bold",
				"behaviour: slower has no upgrade step: after =>, put a title that CHANGELOG.md has in bold",
			},
		},
	} {
		if diff := cmp.Diff(c.want, checkBreaks(lost, c.broken, changelog)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// load returns the packages of the product, with their syntax and types.
func load(t *testing.T) []*packages.Package {
	t.Helper()
	const mode = packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	product, err := packages.Load(&packages.Config{Mode: mode, Dir: repository}, "./...")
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
func recordRelease(t *testing.T, dir string, shown names) {
	t.Helper()
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{"names.txt": shown.String(), "broken.txt": ""} {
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
