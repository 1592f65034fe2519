package check

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// The release that the tests build contains one etcd package, for this machine's architecture.
const (
	etcdMinor   = "3.6"
	etcdPackage = "elastic-etcd-etcd-" + etcdMinor
	etcdDir     = "/usr/lib/elastic-etcd/etcd/" + etcdMinor
	etcdLibexec = "/usr/libexec/elastic-etcd/etcd-" + etcdMinor
)

// cheapEtcd returns the variables that make a release build that package from what "make etcd" has already compiled.
func cheapEtcd(t *testing.T) []string {
	t.Helper()
	overlay := shell(t, `go -C ../../e2e run ./cmd/buildetcd -overlay="$0" 2>"$0/log" || { cat "$0/log"; exit 1; }`, t.TempDir())
	return []string{"MINORS=" + etcdMinor, "ETCD_PACK=" + runtime.GOARCH, "ETCD_OVERLAY=" + strings.TrimSpace(overlay)}
}

// etcdRelease returns the release of etcdMinor that the end-to-end tests pin.
func etcdRelease(t *testing.T) string {
	t.Helper()
	return regexp.MustCompile(`go\.etcd\.io/etcd/server/v3 v(\S+)`).FindStringSubmatch(read(t, "../e2e/etcds/"+etcdMinor+"/go.mod"))[1]
}

// etcdPackageVersion is etcdRelease with the revision of our package, and the version of Go.
func etcdPackageVersion(t *testing.T) string {
	t.Helper()
	revision := regexp.MustCompile(`(?m)^release: "(\d+)`).FindStringSubmatch(read(t, "../packaging/etcd/nfpm.yaml"))[1]
	return etcdRelease(t) + "-" + revision + "." + regexp.MustCompile(`go[\d.]+`).FindString(runtime.Version())
}

func etcdDeb(t *testing.T) string {
	t.Helper()
	return etcdPackage + "_" + etcdPackageVersion(t) + "_" + runtime.GOARCH + ".deb"
}

// wantEtcd checks a root with the package of etcd installed.
func wantEtcd(t *testing.T, root string) {
	t.Helper()
	for command, name := range map[string]string{"etcd --version": "etcd Version", "etcdctl version": "etcdctl version", "etcdutl version": "etcdutl version"} {
		stdout, stderr, code := chroot(t, root, strings.Fields(etcdDir+"/"+command)...)
		if want := name + ": " + etcdRelease(t) + "\n"; code != 0 || !strings.HasPrefix(stdout, want) {
			t.Errorf("%s: %d %s%s", command, code, stdout, stderr)
		}
	}

	for _, program := range []string{"/etcd", "/etcdctl", "/etcdutl"} {
		wantLicenses(t, root+etcdLibexec+program, root+etcdDir)
		if target, err := os.Readlink(root + etcdDir + program); target != etcdLibexec+program {
			t.Errorf("%s leads to %q: %v", etcdDir+program, target, err)
		}
		if info, err := os.Lstat(root + etcdLibexec + program); err != nil || info.Mode() != 0o755 {
			t.Errorf("%s is no program for all users: %v, %v", etcdLibexec+program, info, err)
		}
	}

	if conf := bytesOf(t, root+"/etc/needrestart/conf.d/"+etcdPackage+".conf"); strings.Contains(conf, "@MINOR@") {
		t.Errorf("the file for needrestart is not filled in:\n%s", conf)
	}

	if !strings.Contains(bytesOf(t, root+etcdDir+"/LICENSE"), "Apache License") {
		t.Error("the package lacks the licence of etcd")
	}
}

// TestEtcdPackageStaysInItsDirectories checks that the package installs files only in its own directories, so that it
// conflicts neither with another minor version nor with a distribution's package. Its programs are installed where
// SELinux labels them as executables, and it has no script that could start anything.
func TestEtcdPackageStaysInItsDirectories(t *testing.T) {
	need(t, "dpkg-deb", "dpkg")
	deb := filepath.Join(released(t), etcdDeb(t))
	files := shell(t, `dpkg-deb --contents "$0" | awk '!/^d/ { print substr($1, 1, 1), $2, $6 $7 $8 }'`, deb)
	var links, programs string
	for _, program := range []string{"/etcd", "/etcdctl", "/etcdutl"} {
		links += "l root/root ." + etcdDir + program + "->" + etcdLibexec + program + "\n"
		programs += "- root/root ." + etcdLibexec + program + "\n"
	}

	needrestart := "- root/root ./etc/needrestart/conf.d/" + etcdPackage + ".conf\n"
	licenses := fmt.Sprintf("%s/LICENSE\n%[1]s/THIRD-PARTY-LICENSES\n", "- root/root ."+etcdDir)
	docs := fmt.Sprintf("%s/changelog.Debian.gz\n%[1]s/copyright\n", "- root/root ./usr/share/doc/"+etcdPackage)
	if want := needrestart + licenses + links + programs + docs; files != want {
		t.Errorf("the package has\n%swant\n%s", files, want)
	}

	if control := shell(t, `dpkg-deb --ctrl-tarfile "$0" | tar -t`, deb); strings.Contains(control, "inst") {
		t.Errorf("the package runs a script at its installation:\n%s", control)
	}
}

func TestUnknownMinor(t *testing.T) {
	cmd := exec.Command("../../packaging/etcd.sh", t.TempDir(), "nfpm")
	cmd.Env = append(os.Environ(), "MINORS=3.4")
	if _, stderr, code := run(t, cmd); code == 0 || !strings.Contains(stderr, "only of etcd 3.5 3.6 3.7") {
		t.Errorf("etcd.sh exits with %d: %s", code, stderr)
	}
}
