package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestEveryVersionIsInTheFiles checks the samples, scripts and pages that cannot use joiner.SupportedVersions.
func TestEveryVersionIsInTheFiles(t *testing.T) {
	enterModule(t)
	all := joiner.SupportedVersions()
	packaged := all[slices.Index(all, joiner.Version{Major: 3, Minor: 5}):]
	newest := []joiner.Version{joiner.NewestVersion()}

	for _, c := range []struct {
		versions   []joiner.Version
		file, text string // a glob and a regular expression, in which X.Y is the version
	}{
		{versions: all, file: "e2e/etcds/X.Y/*"},
		{versions: all, file: "e2e/etcds/etcds.go", text: `func Versions[^}]*"X.Y\.`},
		{versions: all, file: "internal/adapter/datadir/testdata/X.Y.*.tar.gz"},
		{versions: all, file: "internal/adapter/etcdapi/testdata/vars-X.Y-leader.json"},
		{versions: all, file: "internal/adapter/etcdapi/testdata/vars-X.Y-follower.json"},
		{versions: all, file: "internal/testenv/simulator/testdata/verdicts.txt", text: `# situation .* X.Y\.`},
		{versions: packaged, file: "packaging/etcd.sh", text: `all='.*X.Y`},
		{versions: newest, file: "packaging/packages.sh", text: `MINORS-X.Y`},
		{versions: newest, file: "internal/adapter/etcdapi/testdata/vitals-X.Y.*.txt"},
		{versions: newest, file: "e2e/Makefile", text: `ETCD_X.Y :=`},
		{versions: newest, file: "go.mod", text: `etcdutl/v3 vX.Y\.`},
		{versions: newest, file: "README.md", text: `to X.Y\b`},
		{versions: newest, file: "docs/install.md", text: `elastic-etcd-etcd-X.Y`},
	} {
		for _, v := range c.versions {
			glob := strings.ReplaceAll(c.file, "X.Y", v.String())
			want := regexp.MustCompile(strings.ReplaceAll(c.text, "X.Y", regexp.QuoteMeta(v.String())))
			switch files, _ := filepath.Glob(glob); {
			case len(files) == 0:
				t.Errorf("a file for etcd %s is missing, want %s", v, glob)
			case c.text != "" && !want.MatchString(read(t, files[0])):
				t.Errorf("%s lacks etcd %s, want a match of %s", files[0], v, want)
			}
		}
	}
}
