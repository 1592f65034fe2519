package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestReasons: docs/reference/recovery-details.md lists each reason.
func TestReasons(t *testing.T) {
	page, declared := readFile(t, "../../../docs/reference/recovery-details.md"), regexp.MustCompile(`(?m)^\t[A-Za-z]+ +Reason = "([a-z-]+)"`).FindAllStringSubmatch(sources(t), -1)
	if len(declared) == 0 {
		t.Fatal("no reason found")
	}
	for _, m := range declared {
		if !strings.Contains(page, "`"+m[1]+"`") {
			t.Errorf("docs/reference/recovery-details.md does not list %s", m[1])
		}
	}
}

// TestReasonsHaveCases: each reason of Choose is the result of at least one case.
func TestReasonsHaveCases(t *testing.T) {
	cases := readFile(t, "testdata/refuse.txt")
	for _, m := range regexp.MustCompile(`refusef\(([A-Za-z]+),`).FindAllStringSubmatch(readFile(t, "rules.go"), -1) {
		code := regexp.MustCompile(`\t` + m[1] + ` +Reason = "([a-z-]+)"`).FindStringSubmatch(sources(t))
		if code == nil || !strings.Contains(cases, "refused: "+code[1]+"\n") {
			t.Errorf("no case results in %s %q", m[1], code)
		}
	}
}

// sources are all source files of this package.
func sources(t *testing.T) string {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			all.WriteString(readFile(t, file))
		}
	}
	return all.String()
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestLostNamesakes: a new host was added while a dead member with the same name was still listed. The option that the
// hint suggests must be accepted.
func TestLostNamesakes(t *testing.T) {
	s := readSurvivor(t, "n1", nil)
	s.Members = append(s.Members, Member{ID: 0xabc, Name: "n3", Learner: true})
	files := []Survivor{s.Sealed()}
	var refused *Refusal
	if _, err := Choose(files, Options{}); !errors.As(err, &refused) {
		t.Fatalf("got %v, want a refusal", err)
	}
	_, lost, _ := strings.Cut(refused.Hint, "--lost=")
	if _, err := Choose(files, Options{Lost: strings.Split(lost, ",")}); err != nil || !strings.HasPrefix(lost, "n2,") {
		t.Errorf("--lost=%s: %v", lost, err)
	}
}
