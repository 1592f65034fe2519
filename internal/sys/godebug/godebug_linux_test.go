//go:build amd64 || arm64

package godebug

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestRemovedSettings runs a program with each setting that the installed Go has removed.
func TestRemovedSettings(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	runGo(t, "build", "-buildvcs=false", "-ldflags=-E elastic_etcd_entry", "-o", program, "./testdata")
	check := func(wantFIPS bool, env ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, "an", "argument")
		cmd.Env = append([]string{}, env...)
		got, err := cmd.CombinedOutput()
		if want := fmt.Sprint(wantFIPS, env); err != nil || string(got) != want {
			t.Errorf("with %q, the program prints %q (%v), want %q", env, got, err, want)
		}
	}

	var all string
	for _, name := range removedByGo(t) {
		all += name + "=0," + name + "=1," // either can be the value of former releases
		check(false, "GODEBUG="+name+"=0,"+name+"=1")
	}
	check(true, "A=", "GODEBUG="+all+"fips140=on", "OTHER=tlsrsakex=1")
	check(false, "GODEBUG=")
	check(false)
}

func removedByGo(t *testing.T) (names []string) {
	source, err := os.ReadFile(filepath.Join(runGo(t, "env", "GOROOT"), "src/internal/godebugs/table.go"))
	for _, row := range regexp.MustCompile(`Name: "(\w+)", Removed:`).FindAllSubmatch(source, -1) {
		names = append(names, string(row[1]))
	}
	if len(names) == 0 {
		t.Fatalf("found no removed setting in Go's table: %v", err)
	}
	return names
}

func runGo(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v", args[0], err)
	}
	return strings.TrimSpace(string(out))
}
