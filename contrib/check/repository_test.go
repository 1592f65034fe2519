package check

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const example = "https://packages.example.org"

// gpgKey makes a key without a password, as docs/reference/packages.md says, in a directory.
func gpgKey(t *testing.T, home string) {
	t.Helper()
	if err := os.MkdirAll(home, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GNUPGHOME", home)
	t.Cleanup(func() { _ = exec.Command("gpgconf", "--homedir", home, "--kill", "all").Run() })
	shell(t, documented(t, "docs/reference/packages.md", "gpg --quick-generate-key", "gpg", "gpg --quiet --batch --passphrase ''"))
}

func shell(t *testing.T, command string, args ...string) string {
	t.Helper()
	stdout, stderr, code := run(t, exec.Command("sh", append([]string{"-c", command}, args...)...))
	if code != 0 {
		t.Fatalf("%s: %d %s%s", command, code, stdout, stderr)
	}
	return stdout + stderr
}

// TestRepositoryAfterKill starts from the state that a run leaves if it is killed while it replaces the repository. The
// next run must keep the older packages.
func TestRepositoryAfterKill(t *testing.T) {
	for program, debian := range map[string]string{"apt-ftparchive": "apt-utils", "createrepo_c": "createrepo-c", "gpg-agent": "gpg gpg-agent", "rpmsign": "rpm"} {
		need(t, program, debian)
	}

	dir := t.TempDir()
	gpgKey(t, dir+"/key")
	for name, there := range map[string][]string{"between the renames": {"old"}, "before the end": {"old", "repository"}} {
		for _, at := range there {
			write(t, dir+"/"+at+"/apt/pool/older", 0o644, "")
		}
		shell(t, `cd "$0" && rm -rf repository.old && mv old repository.old`, dir)
		shell(t, `GPG_KEY=packages@example.org ../../packaging/repository.sh `+example+` "$0/repository" "$1"`, dir, released(t))
		if got := shell(t, `cd "$0" && ls -d repository* && ls repository/apt/pool`, dir); !strings.HasPrefix(got, "repository\nelastic-etcd") || !strings.HasSuffix(got, "older\n") {
			t.Errorf("killed %s:\n%s", name, got)
		}
		shell(t, `rm -r "$0/repository"`, dir)
	}
}

// TestRepositoryTwice builds the repository twice. The packages for dnf are signed, and must not change in the second
// run, so that hosts with the previous index can still download them.
func TestRepositoryTwice(t *testing.T) {
	for program, debian := range map[string]string{"apt-ftparchive": "apt-utils", "createrepo_c": "createrepo-c", "gpg-agent": "gpg gpg-agent", "rpmsign": "rpm"} {
		need(t, program, debian)
	}

	dir := t.TempDir()
	gpgKey(t, dir+"/key")
	var packages []string
	for range 2 {
		shell(t, `GPG_KEY=packages@example.org ../../packaging/repository.sh `+example+` "$0/repository" "$1"`, dir, released(t))
		packages = append(packages, shell(t, `cd "$0/repository/rpm" && sha256sum *.rpm && rpm --checksig --nodigest -v *.rpm || :`, dir))
	}

	if packages[0] != packages[1] || strings.Count(packages[0], "ignature, key ID") < 2 {
		t.Errorf("the packages are\n%sand then\n%s", packages[0], packages[1])
	}
}

// repositories serves a repository with the release. The returned function replaces the indexes with those of an
// attacker, who signs with a different key.
func repositories(t *testing.T) (url string, forge func()) {
	t.Helper()
	for program, debian := range map[string]string{"apt-ftparchive": "apt-utils", "createrepo_c": "createrepo-c", "gpg-agent": "gpg gpg-agent", "rpmsign": "rpm", "curl": "curl"} {
		need(t, program, debian)
	}

	dir := t.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(dir + "/repository")))
	t.Cleanup(server.Close)
	write := func() {
		t.Helper()
		shell(t, `GPG_KEY=packages@example.org ../../packaging/repository.sh "$0" "$1" "$2"`, server.URL, dir+"/repository", released(t))
	}

	gpgKey(t, dir+"/key")
	write()
	return server.URL, func() {
		t.Helper()
		gpgKey(t, dir+"/other")
		shell(t, `mv "$0/repository/elastic-etcd.asc" "$0"`, dir)
		write()
		shell(t, `mv "$0/elastic-etcd.asc" "$0/repository"`, dir)
	}
}

// TestAptRepository installs the package on Debian as docs/reference/packages.md says.
func TestAptRepository(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: packages are installed with chroot, which takes root")
	}

	cache := cmp.Or(os.Getenv("ELASTIC_ETCD_TEST_CACHE"), "../../.cache/etcd")
	debian, err := filepath.Abs(cache + "/../rootfs/trixie")
	if err != nil {
		t.Fatal(err)
	}

	if _, err := os.Stat(debian + "/usr/bin/apt"); err != nil {
		t.Skip("SKIPPED: there is no root with Debian: make rootfs")
	}

	url, forge := repositories(t)
	host := t.TempDir()
	write(t, host+"/etc/apt/sources.list", 0o644, "") // not Debian's mirrors
	write(t, host+"/etc/apt/apt.conf.d/yes", 0o644, `APT::Get::Assume-Yes "true";`)
	write(t, host+"/etc/apt/sources.list.d/empty.list", 0o644, "")
	shell(t, documented(t, "docs/reference/packages.md", "curl -fsSLo /etc/apt", "/etc", host+"/etc", example, url))
	install := func() (string, string, int) {
		// The container's disk is a tmpfs, so it disappears with the mount namespace.
		return run(t, exec.Command("unshare", "--mount", "sh", "-ec", `
			disk=$(mktemp -d)
			trap 'rmdir "$disk"' EXIT
			mount -t tmpfs disk "$disk"
			cp -r "$1" "$disk/upper"
			mkdir "$disk/work" "$disk/root"
			mount -t overlay -o "lowerdir=$0,upperdir=$disk/upper,workdir=$disk/work" root "$disk/root"
			mount --bind /proc "$disk/root/proc"
			mount --rbind /dev "$disk/root/dev"
			code=0
			chroot "$disk/root" sh -c "$2 && elastic-etcd version" || code=$?
			umount -l "$disk"
			exit $code`, debian, host, documented(t, "docs/reference/packages.md", "apt update")+" "+etcdPackage+" && "+etcdDir+"/etcd --version"))
	}

	if stdout, stderr, code := install(); code != 0 || !strings.Contains(stdout, "\nelastic-etcd "+version+" ") || !strings.Contains(stdout, "etcd Version: "+etcdMinor) {
		t.Errorf("apt: %d %s%s", code, stdout, stderr)
	}

	forge()
	if stdout, stderr, code := install(); code == 0 || !strings.Contains(stderr, "is not signed") {
		t.Errorf("apt, with an index that another key signed: %d %s%s", code, stdout, stderr)
	}
}

// TestDNFRepository installs the package with dnf as docs/reference/packages.md says.
func TestDNFRepository(t *testing.T) {
	need(t, "dnf", "dnf")
	url, forge := repositories(t)
	install := func() (string, string, string, int) {
		root := newRoot(t)
		write(t, root+"/etc/yum.repos.d/empty.repo", 0o644, "")
		shell(t, documented(t, "docs/reference/packages.md", "curl -fsSLo /etc/yum", "/etc", root+"/etc", example, url))
		shell(t, `rpm --root="$0" --install "$1"`, root, shellRPM(t))
		command := documented(t, "docs/reference/packages.md", "dnf install elastic-etcd", "dnf", `dnf -y --installroot="$0" --releasever=1`)
		stdout, stderr, code := run(t, exec.Command("sh", "-c", command+" "+etcdPackage, root))
		return root, stdout, stderr, code
	}

	root, stdout, stderr, code := install()
	if code != 0 || strings.Contains(stderr, "rror") {
		t.Fatalf("dnf: %d %s%s", code, stdout, stderr)
	}

	if stdout, stderr, code := chroot(t, root, "elastic-etcd", "version"); code != 0 || !strings.Contains(stdout, version) {
		t.Errorf("elastic-etcd version: %d %s%s", code, stdout, stderr)
	}

	wantEtcd(t, root)
	forge()
	if _, stdout, stderr, code := install(); code == 0 || !strings.Contains(stderr, "GPG signature verification error") {
		t.Errorf("dnf, with an index that another key signed: %d %s%s", code, stdout, stderr)
	}
}
