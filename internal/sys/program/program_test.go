package program

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestRun: a program gets the path as one argument, and no passwords.
func TestRun(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"$# $1\"\nenv\nexit 3\n"), 0o700); err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	env := environ.Vars{"ELASTIC_ETCD_PASSWORD=secret", "ETCD_NAME=n1", "KEY=kept"}
	err := Run(t.Context(), program, "a path; with spaces", env, &out)
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.HasPrefix(out.String(), "1 a path; with spaces\n") {
		t.Errorf("%v: %s", err, out.String())
	}

	if strings.Contains(out.String(), "ETCD") || !strings.Contains(out.String(), "KEY=kept") {
		t.Errorf("the environment is %s", out.String())
	}
}

func TestOutput(t *testing.T) {
	out, err := Output(t.Context(), time.Hour, environ.Vars{"WORD=out"}, "/bin/sh", "-c", "echo $WORD; echo why >&2; exit 1")
	if out != "out\n" || Stderr(err) != "why" {
		t.Errorf("printed %q and %q: %v", out, Stderr(err), err)
	}
	if _, err := Output(t.Context(), time.Millisecond, nil, "/bin/sleep", "3600"); err == nil {
		t.Error("a tool that hangs has succeeded")
	}
}
