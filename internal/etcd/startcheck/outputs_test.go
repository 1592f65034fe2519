package startcheck

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

func TestOutputsUnderSystemd(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("/dev/stdout", dir+"/link"); err != nil {
		t.Fatal(err)
	}

	execution := generator.Execution{JournalStreams: []string{"stdout"}, Managed: []string{dir + "/run/etcd"}}

	for flags, want := range map[string]bool{
		"--log-outputs=/dev/stdout":                       true,
		"--log-outputs=stderr,file:///dev/fd/1":           true,
		"--log-outputs=DIR/link":                          true,
		"--log-outputs=/dev/stderr":                       false,
		"--log-outputs=/dev/stdout,/dev/null":             false,
		"--log-outputs=/dev/stdout --enable-log-rotation": false,
		"--listen-client-http-urls=unix://DIR/missing/s":  true,
		"--listen-client-http-urls=unix://DIR/run/etcd/s": false,
	} {
		u := generator.Unit{Command: strings.Fields("/usr/bin/etcd " + strings.ReplaceAll(flags, "DIR", dir)), Execution: execution}

		problems := Of(u, etcdconf.OfUnit(u, "")).Check(t.Context(), Program{})

		if got := slices.ContainsFunc(problems, Problem.IsFatal); got != want {
			t.Errorf("%s is refused = %t, want %t: %v", flags, got, want, problems)
		}
	}
}
