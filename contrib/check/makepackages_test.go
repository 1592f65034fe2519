package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// TestMakePackages: "make packages" builds the two packages and nothing else, and the pattern in the command that it
// prints matches only them. They contain the same programs as those of a release. It also leaves the program for this
// machine, with which the user creates the secret.
func TestMakePackages(t *testing.T) {
	need(t, "dpkg", "dpkg")
	dir := t.TempDir()
	write(t, dir+"/elastic-etcd_0.9.0_"+runtime.GOARCH+".deb", 0o644, "of an earlier build")
	binary := t.TempDir() + "/bin/elastic-etcd" // other tests are running the repository's
	cmd := exec.Command("make", "-s", "-C", "../..", "packages", "VERSION="+version, "PROJECT_URL="+projectURL, "DIST="+dir, "BINARY="+binary)
	cmd.Env = slices.Concat(os.Environ(), cheapEtcd(t))
	stdout, stderr, code := run(t, cmd)
	if code != 0 {
		t.Fatalf("make packages: %d\n%s%s", code, stdout, stderr)
	}

	// Go has removed this setting, which only our entry point tolerates.
	if got := shell(t, `GODEBUG=x509sha1=1 "$0" version`, binary); !strings.Contains(got, version) || !strings.Contains(stdout, binary+" secret new") {
		t.Errorf("the program is %s, and the output must name it:\n%s", got, stdout)
	}

	built := sums(t, dir)
	if len(built) != 4 {
		t.Errorf("want two packages in two formats, got %v", built)
	}

	for name := range built {
		if !strings.Contains(stdout, filepath.Join(dir, name)) {
			t.Errorf("the output does not name %s:\n%s", name, stdout)
		}
	}

	_, pattern, _ := strings.Cut(stdout, "apt install ")
	pattern, _, _ = strings.Cut(pattern, " ")
	root := t.TempDir()
	shell(t, `cd "$0" && for deb in `+pattern+`; do dpkg-deb --extract "$deb" "$1" || exit; done`, dir, root)
	if bytesOf(t, root+"/usr/bin/elastic-etcd") != bytesOf(t, released(t)+"/elastic-etcd-"+version+"-linux-"+runtime.GOARCH) {
		t.Error("the package has a different elastic-etcd than the release")
	}

	generator := root + "/usr/lib/systemd/system-generators/elastic-etcd-generator"
	if got := shell(t, `! GODEBUG=x509sha1=1 "$0" 2>&1`, generator); !strings.HasPrefix(got, "usage:") {
		t.Errorf("with a removed setting in GODEBUG, the generator prints %q, want its usage", got)
	}

	if got := shell(t, `"$0" --version`, root+etcdLibexec+"/etcd"); !strings.Contains(got, etcdRelease(t)) {
		t.Errorf("the package has a different etcd than the release: %s", got)
	}
}

// TestMakePackagesRejects: a typo is reported before anything is compiled or deleted.
func TestMakePackagesRejects(t *testing.T) {
	for variable, want := range map[string]string{"ARCH=i386": "ARCH=amd64 or ARCH=arm64", "MINORS=3.4": "only of etcd 3.5 3.6 3.7"} {
		dir := t.TempDir()
		write(t, dir+"/elastic-etcd_0.9.0_amd64.deb", 0o644, "of an earlier build")
		_, stderr, code := run(t, exec.Command("make", "-s", "-C", "../..", "packages", "DIST="+dir, variable))
		if left := sums(t, dir); code == 0 || !strings.Contains(stderr, want) || len(left) != 1 {
			t.Errorf("with %s, make exits with %d and leaves %v: %s", variable, code, left, stderr)
		}
	}
}
