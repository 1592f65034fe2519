package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	butane "github.com/coreos/butane/config"
)

// withoutAddress runs a script of packaging/ as a build from a clone does.
func withoutAddress(t *testing.T, script string, args ...string) string {
	t.Helper()
	return shell(t, `unset PROJECT_URL RELEASE_URL; `+script, args...)
}

// TestAddressInRelease: the help, the packages and the units of a release name the repository.
func TestAddressInRelease(t *testing.T) {
	need(t, "dpkg", "dpkg")
	deb := filepath.Join(released(t), "elastic-etcd_1.2.3.rc.1_"+runtime.GOARCH+".deb")
	root := t.TempDir()
	if homepage := shell(t, `dpkg-deb --extract "$0" "$1" && dpkg-deb --field "$0" Homepage`, deb, root); homepage != projectURL+"\n" {
		t.Errorf("the homepage of the package is %s", homepage)
	}

	if help := shell(t, `"$0" --help`, root+"/usr/bin/elastic-etcd"); !strings.Contains(help, projectURL) {
		t.Errorf("the help lacks the address:\n%s", help)
	}

	for unit := range strings.FieldsSeq(shell(t, `ls "$0"/usr/lib/systemd/system/elastic-etcd*`, root)) {
		_, rest, _ := strings.Cut(bytesOf(t, unit), "\nDocumentation=man:")
		page, rest, _ := strings.Cut(rest, "(8)")
		if _, err := os.Stat(root + "/usr/share/man/man8/" + page + ".8"); err != nil || !strings.HasPrefix(rest, " "+projectURL+"\n") {
			t.Errorf("%s must name an installed manual page and the address: %v", unit, err)
		}
	}
}

// TestExamplesWithoutAddress: an example that does not know where the release is fails, and downloads nothing.
func TestExamplesWithoutAddress(t *testing.T) {
	sums := write(t, t.TempDir()+"/SHA256SUMS", 0o644, sumAMD64+"  elastic-etcd-"+version+"-linux-amd64\n")
	fill := func(file string) string {
		return withoutAddress(t, `../../packaging/fill.sh "$0" "$1" "$2" <"../$3"`, version, sums, token, file)
	}

	for _, file := range []string{flatcarFile, fcosFile} {
		_, report, err := butane.TranslateBytes([]byte(fill(file)), besideSecret(t))
		if err == nil || !strings.Contains(report.String(), "invalid url scheme") {
			t.Errorf("%s must keep a placeholder that Butane rejects: %v %s", file, err, report.String())
		}
	}

	fetch := exec.Command("/bin/sh", "-c", cloudConfigFiles(t, fill(coreosFile))["/opt/bin/elastic-etcd-fetch"])
	programs := t.TempDir()
	write(t, programs+"/curl", 0o755, "#!/bin/sh\necho curl has run >&2\n")
	fetch.Env = []string{"PATH=" + programs}
	if _, stderr, code := run(t, fetch); code != 78 || !strings.Contains(stderr, "RELEASE_URL=URL") || strings.Contains(stderr, "curl") {
		t.Errorf("the download script exits with %d: %s", code, stderr)
	}

	dist := t.TempDir()
	_, stderr, code := run(t, exec.Command("make", "-s", "-C", "../..", "examples", "DIST="+dist, "PROJECT_URL=", "RELEASE_URL="))
	if code == 0 || !strings.Contains(stderr, "set RELEASE_URL") {
		t.Errorf("make examples exits with %d: %s", code, stderr)
	}
}

func TestBadAddress(t *testing.T) {
	cmd := exec.Command("../../packaging/changelog.sh", version)
	cmd.Env = append(os.Environ(), `PROJECT_URL=https://git.example.org/a"b`)
	if _, stderr, code := run(t, cmd); code == 0 || !strings.Contains(stderr, "must look like") {
		t.Errorf("changelog.sh exits with %d: %s", code, stderr)
	}
}
