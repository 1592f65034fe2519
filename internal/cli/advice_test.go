package cli

import (
	"go/scanner"
	gotoken "go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	// gluedFlags matches verbs that stand for further flags, as in "restart%s".
	gluedFlags = regexp.MustCompile(`([a-z])(%s)+`)
	formatVerb = regexp.MustCompile(`%(\[\d\])?[sd]`)
)

// TestAdvisedCommands parses each command of elastic-etcd in a format of package advice. Where even the name of the
// command is an argument, the tests that follow the advice run it.
func TestAdvisedCommands(t *testing.T) {
	t.Parallel()
	calls := map[string]bool{}
	for _, text := range stringsInProduct(t) {
		for _, call := range callsIn(gluedFlags.ReplaceAllString(text, "$1")) {
			calls[strings.Join(call, " ")] = true
		}
	}

	for call := range calls {
		if strings.HasPrefix(strings.TrimPrefix(call, "secret "), "%s") {
			continue
		}
		if err := parses(strings.Fields(formatVerb.ReplaceAllString(call, "1"))); err != nil {
			t.Errorf("elastic-etcd %s: %v", call, err)
		}
	}

	if len(calls) < 50 {
		t.Errorf("only %d commands were found", len(calls))
	}
}

// stringsInProduct returns the string literals that contain a backquote.
func stringsInProduct(t *testing.T) (texts []string) {
	collect := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		source, err := os.ReadFile(path)
		var s scanner.Scanner
		s.Init(gotoken.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for _, kind, literal := s.Scan(); kind != gotoken.EOF; _, kind, literal = s.Scan() {
			if text, _ := strconv.Unquote(literal); strings.Contains(text, "`") {
				texts = append(texts, text)
			}
		}
		return err
	}

	for _, dir := range []string{"../../joiner", ".."} {
		if err := filepath.WalkDir(dir, collect); err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

func TestHelpEndsQuietlyWithoutReader(t *testing.T) {
	t.Parallel()
	reader, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	reader.Close()

	var stderr strings.Builder
	Run(t.Context(), []string{"elastic-etcd", "--help"}, nil, stdout, &stderr)

	if stderr.Len() > 0 {
		t.Errorf("it prints %q", stderr.String())
	}
}
