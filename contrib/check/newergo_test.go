package check

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestNewerGo runs .ci/newer-go in a repository whose minimum of Go is 1.24.8 or 1.25.3.
// Those are older than the Go that runs the test, because the go command also lists its own release.
func TestNewerGo(t *testing.T) {
	for name, c := range map[string]struct {
		released string
		code     int
		report   string
	}{
		"both are current":    {released: "1.24.7 1.24.8 1.25.3"},
		"a new minor version": {released: "1.24.8 1.25.3 1.26.0"},
		"a new patch release": {released: "1.24.8 1.24.9 1.24.10 1.25.3", code: 1,
			report: "Go 1.24.10 is released, but packaging/go.sh accepts 1.24.8\n"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir+"/.ci/newer-go", 0o755, read(t, "../.ci/newer-go"))
			write(t, dir+"/packaging/go.sh", 0o644, "1.25.*) go_patched=1.25.3 ;;\n*) go_patched=1.24.8 ;;\n")

			cmd := exec.Command("sh", dir+"/.ci/newer-go")
			cmd.Env = envWithToolchains(t, c.released)
			stdout, stderr, code := run(t, cmd)

			if code != c.code {
				t.Errorf("exit status = %d, want %d: %s", code, c.code, stderr)
			}
			if report, _, _ := strings.Cut(stdout, "what to do"); report != c.report {
				t.Errorf("report = %q, want %q", report, c.report)
			}
		})
	}
}

// envWithToolchains returns an environment in which the go command lists these releases of Go, from a local directory.
func envWithToolchains(t *testing.T, releases string) []string {
	t.Helper()
	dir := t.TempDir()
	versions := dir + "/golang.org/toolchain/@v/"

	var list []string
	for release := range strings.FieldsSeq(releases) {
		version := "v0.0.1-go" + release + ".linux-amd64"
		list = append(list, version)
		write(t, versions+version+".info", 0o644, fmt.Sprintf(`{"Version": %q}`, version))
	}
	write(t, versions+"list", 0o644, strings.Join(list, "\n"))

	return append(os.Environ(), "GOPROXY=file://"+dir, "GONOPROXY=none", "GOSUMDB=off", "GOMODCACHE="+t.TempDir())
}
