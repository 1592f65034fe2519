package check

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// releasedPackages returns our package and that of etcd.
func releasedPackages(t *testing.T, suffix string) []string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(released(t), "*"+suffix))
	if len(files) != 2 {
		t.Fatalf("the release has the packages %q, want two", files)
	}
	return files
}

func TestLintian(t *testing.T) {
	need(t, "lintian", "lintian")
	cmd := exec.Command("lintian", "--allow-root", "--fail-on=error,warning",
		"--suppress-tags-from-file=testdata/lintian-exceptions.txt")
	cmd.Args = append(cmd.Args, releasedPackages(t, "_"+runtime.GOARCH+".deb")...)

	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Errorf("lintian exits with %d:\n%s%s", code, stdout, stderr)
	}
}

func TestRpmlint(t *testing.T) {
	need(t, "rpmlint", "rpmlint")
	need(t, "cpio", "cpio")

	// nfpm stores absolute paths, so rpmlint would otherwise unpack the packages into this machine's root directory.
	cpio := write(t, t.TempDir()+"/cpio", 0o755, "#!/bin/sh\nPATH=${PATH#*:}\nexec cpio --no-absolute-filenames \"$@\"\n")
	t.Setenv("PATH", filepath.Dir(cpio)+":"+os.Getenv("PATH"))

	cmd := exec.Command("rpmlint", "--strict", "--config=testdata/rpmlint.toml")
	cmd.Args = append(cmd.Args, releasedPackages(t, rpmArch+".rpm")...)

	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Errorf("rpmlint exits with %d:\n%s%s", code, stdout, stderr)
	}
}

// wantLicenses checks that a file has a licence for each module that a program says it links.
func wantLicenses(t *testing.T, program, dir string) {
	t.Helper()
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}

	text := bytesOf(t, dir+"/THIRD-PARTY-LICENSES")
	for _, module := range info.Deps {
		if !strings.Contains(text, "======== "+module.Path+"@"+module.Version+"/") {
			t.Errorf("%s lacks the licence of %s", dir, module.Path)
		}
	}
}

func TestPatchedGo(t *testing.T) {
	const fakeGo = `#!/bin/sh
case $2 in GOVERSION) echo "$INSTALLED" ;; GOTOOLCHAIN) echo "$GOTOOLCHAIN" ;; esac`
	dir := filepath.Dir(write(t, t.TempDir()+"/go", 0o755, fakeGo))

	for _, c := range []struct{ installed, toolchain, want string }{
		{"go1.21.13", "auto", "uses go1.27."},
		{"go1.26.0", "auto", "uses go1.27."},
		{"go1.27rc1", "auto", "uses go1.27."},
		{"go1.27.100 (Red Hat)", "local", "uses local"},
		{"go1.99.0", "auto", "uses auto"},
		{"go1.25.3 X:nodwarf5", "local", "install Go 1.27."},
		{"go1.27.0", "go1.27.0", "install Go 1.27."},
	} {
		cmd := exec.Command("sh", "-euc", `. ../../packaging/go.sh; echo "uses $GOTOOLCHAIN"`)
		cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "INSTALLED=" + c.installed, "GOTOOLCHAIN=" + c.toolchain}

		if stdout, stderr, _ := run(t, cmd); !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("%s with GOTOOLCHAIN=%s: got %q, want %q", c.installed, c.toolchain, stdout+stderr, c.want)
		}
	}
}
