package check

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const etcdServerModule = "go.etcd.io/etcd/server/v3"

// TestNewerEtcd runs .ci/newer-etcd in a repository that pins 3.5.9, 3.6.9 and 3.7.9.
func TestNewerEtcd(t *testing.T) {
	const pinned = "v3.5.9 v3.6.9 v3.7.9 "
	for name, c := range map[string]struct {
		released string
		linked   string // by default v3.7.9
		code     int
		report   string
	}{
		"all are current":       {released: pinned + "v3.6.8"},
		"a new minor version":   {released: pinned + "v3.8.0"},
		"a release candidate":   {released: pinned + "v3.7.10-rc.0"},
		"the proxy has no etcd": {code: 1},
		"another release is linked": {released: pinned + "v3.7.8", linked: "v3.7.8", code: 1,
			report: "go.mod links etcd 3.7.8, but the packages have 3.7.9\n"},
		"new patch releases": {released: pinned + "v3.5.10 v3.7.10 v3.7.11", code: 1,
			report: "etcd 3.5.10 is released, but e2e/etcds/3.5 pins 3.5.9\netcd 3.7.11 is released, but e2e/etcds/3.7 pins 3.7.9\n"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := repositoryPinning(t, pinned)
			writeModule(t, dir, cmp.Or(c.linked, "v3.7.9"))

			cmd := exec.Command("sh", dir+"/.ci/newer-etcd")
			cmd.Env = envWithReleases(t, c.released)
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

// repositoryPinning returns a directory with our scripts, and with a module for each of these releases of etcd.
func repositoryPinning(t *testing.T, releases string) string {
	t.Helper()
	dir := t.TempDir()
	for _, script := range []string{".ci/newer-etcd", "packaging/etcd.sh"} {
		write(t, filepath.Join(dir, script), 0o755, read(t, "../"+script))
	}

	for release := range strings.FieldsSeq(releases) {
		writeModule(t, dir+"/e2e/etcds/"+release[1:strings.LastIndex(release, ".")], release)
	}

	return dir
}

// writeModule makes a directory a module that requires a release of etcd.
func writeModule(t *testing.T, dir, release string) {
	t.Helper()
	write(t, dir+"/go.mod", 0o644, fmt.Sprintf("module pin\ngo 1.27.0\nrequire %s %s\n", etcdServerModule, release))

	cmd := exec.Command("go", "-C", dir, "list", "-mod=mod", "-m", "all")
	cmd.Env = envWithReleases(t, release)
	if _, stderr, code := run(t, cmd); code != 0 {
		t.Fatalf("write go.sum: %s", stderr)
	}
}

// envWithReleases returns an environment in which the go command finds only these releases of etcd, in a local directory.
func envWithReleases(t *testing.T, releases string) []string {
	t.Helper()
	dir := t.TempDir()
	versions := dir + "/" + etcdServerModule + "/@v/"
	write(t, versions+"list", 0o644, strings.ReplaceAll(releases, " ", "\n"))
	for release := range strings.FieldsSeq(releases) {
		write(t, versions+release+".info", 0o644, fmt.Sprintf(`{"Version": %q}`, release))
		write(t, versions+release+".mod", 0o644, "module "+etcdServerModule+"\n")
	}
	return append(os.Environ(), "GOPROXY=file://"+dir, "GONOPROXY=none", "GOSUMDB=off", "GOMODCACHE="+t.TempDir())
}
