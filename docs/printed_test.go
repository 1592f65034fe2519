package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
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

var pageInCode = regexp.MustCompile(`\b(docs/[a-z/-]+\.md)`)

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
