package check

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// release makes a release of a repository in another directory, with a umask.
func release(t *testing.T, repo, out, umask string, env ...string) {
	t.Helper()
	cmd := exec.Command("sh", "-c", `umask "$2"; exec "$0" "$1"`, filepath.Join(repo, "packaging/release.sh"), out, umask)
	cmd.Env = slices.Concat(os.Environ(), env, cheapEtcd(t), []string{"VERSION=" + version, "PROJECT_URL=" + projectURL, "SOURCE_DATE_EPOCH=1700000000"})
	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Fatalf("release.sh: %d\n%s%s", code, stdout, stderr)
	}
}

var (
	releaseOnce sync.Once
	releaseDir  string
)

// released returns a directory with a release, signed if minisign is here. All tests
// share it.
func released(t *testing.T) string {
	t.Helper()
	releaseOnce.Do(func() {
		dir, err := os.MkdirTemp("", "elastic-etcd-release")
		if err != nil {
			t.Fatal(err)
		}
		release(t, "../..", dir, "022", signed(t, dir+".keys")...)
		releaseDir = dir
	})

	if releaseDir == "" {
		t.Fatal("there is no release")
	}

	return releaseDir
}

func TestMain(m *testing.M) {
	os.Setenv("ALLOW_OLD_GO", "yes") // see packaging/go.sh
	code := m.Run()
	if releaseDir != "" {
		os.RemoveAll(releaseDir)
		os.RemoveAll(releaseDir + ".keys")
	}
	os.Exit(code)
}

func sums(t *testing.T, dir string) map[string]string {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}

	all := map[string]string{}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		all[f.Name()] = fmt.Sprintf("%x", sha256.Sum256(b))
	}

	return all
}

// TestReproducible builds a release from a copy of the sources, with a different directory, time, time zone, umask and
// locale. All files must be identical to those of the first build. To save time, it packages only one architecture. No
// signature of an earlier release may be left behind.
func TestReproducible(t *testing.T) {
	first := sums(t, released(t))
	repo := filepath.Join(t.TempDir(), "a copy")
	for _, args := range [][]string{
		{"mkdir", repo},
		{"sh", "-c", `umask 077 && cd ../.. && find . -mindepth 1 -maxdepth 1 ! -name .git ! -name .cache ! -name bin ! -name dist ! -name e2e -exec cp -r {} "$0" \; && cp -r --parents e2e/etcds "$0"`, repo},
	} {
		if _, stderr, code := run(t, exec.Command(args[0], args[1:]...)); code != 0 {
			t.Fatal(stderr)
		}
	}

	out := t.TempDir()
	write(t, out+"/SHA256SUMS.minisig", 0o644, "of an earlier release")
	release(t, repo, out, "077", "TZ=Asia/Tokyo", "LC_ALL=C.UTF-8", "PACK="+runtime.GOARCH)
	second := sums(t, out)
	delete(second, "SHA256SUMS") // it lists fewer files than in the full release
	if len(second) != 14 {
		t.Errorf("a release for one architecture has %d files: %v", len(second), second)
	}

	for name, sum := range second {
		if first[name] != sum {
			t.Errorf("%s differs between two builds", name)
		}
	}
}

func TestSums(t *testing.T) {
	dir := released(t)
	cmd := exec.Command("sha256sum", "--check", "--strict", "SHA256SUMS")
	cmd.Dir = dir
	stdout, stderr, code := run(t, cmd)
	if n := strings.Count(stdout, ": OK\n"); code != 0 || n != 18 {
		t.Errorf("%d of 18: %s%s", n, stdout, stderr)
	}
}

func TestStatic(t *testing.T) {
	for arch, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		f, err := elf.Open(filepath.Join(released(t), "elastic-etcd-"+version+"-linux-"+arch))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if f.Machine != machine {
			t.Errorf("%s: %v", arch, f.Machine)
		}
		for _, p := range f.Progs {
			if p.Type == elf.PT_INTERP {
				t.Errorf("%s is not static", arch)
			}
		}
	}
}

// TestArchive checks that the examples in the archive contain the checksums of the released files.
func TestArchive(t *testing.T) {
	dir := released(t)
	all := sums(t, dir)
	name := "elastic-etcd-" + version + "-linux-arm64"
	tar := func(file string) string {
		stdout, stderr, code := run(t, exec.Command("tar", "-xzOf", filepath.Join(dir, name+".tar.gz"), name+"/"+file))
		if code != 0 {
			t.Fatal(stderr)
		}
		return stdout
	}

	if got := fmt.Sprintf("%x", sha256.Sum256([]byte(tar("elastic-etcd")))); got != all[name] {
		t.Errorf("the binary in the archive has checksum %s, not %s", got, all[name])
	}

	for _, file := range []string{coreosFile, flatcarFile, fcosFile} {
		text := tar("contrib/" + file)
		if !strings.Contains(text, all["elastic-etcd-"+version+"-linux-amd64"]) || !strings.Contains(text, "/"+version+"/") || !strings.Contains(text, "@DISCOVERY_URL@") || strings.Contains(text, "@VERSION@") {
			t.Errorf("%s is not filled in:\n%s", file, text)
		}
	}

	for file, part := range map[string]string{
		flatcarMerge: "flatcar-amd64.ign", fcosMerge: "fcos-amd64.ign",
		flatcarFixed: "flatcar-amd64.ign", fcosFixed: "fcos-amd64.ign",
	} {
		part = "elastic-etcd-" + version + "-" + part
		if text := tar("contrib/" + file); !strings.Contains(text, "/"+version+"/"+part+"\"\n        verification: {hash: sha256-"+all[part]+"}") {
			t.Errorf("%s does not merge %s with its checksum:\n%s", file, part, text)
		}
	}
}

// newRoot creates a root directory with only a shell, for the scripts of a package.
func newRoot(t *testing.T) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: packages are installed with chroot, which takes root")
	}

	root := t.TempDir()
	ldd, stderr, code := run(t, exec.Command("ldd", "/bin/sh"))
	if code != 0 {
		t.Fatal(stderr)
	}

	files := []string{"/bin/sh"}
	for word := range strings.FieldsSeq(ldd) {
		if strings.HasPrefix(word, "/") {
			files = append(files, word)
		}
	}

	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		write(t, root+file, 0o755, string(b))
	}

	// Directories of other packages: an rpm removes only what it owns.
	for _, dir := range []string{"/proc", "/tmp", "/etc", "/usr/bin", "/usr/libexec", "/usr/lib/systemd/system", "/usr/lib/systemd/system-generators",
		"/usr/share/bash-completion/completions", "/usr/share/doc", "/usr/share/fish/vendor_completions.d", "/usr/share/zsh/site-functions",
		"/usr/share/man/man5", "/usr/share/man/man7", "/usr/share/man/man8"} {
		if err := os.MkdirAll(root+dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	return root
}

// tree lists the files in a root, without the database of the package manager.
func tree(t *testing.T, root string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path, root)
		if name == "/var" {
			return fs.SkipDir
		}
		all = append(all, name)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	return all
}

// chroot runs a command in a root with /proc, which generators have.
func chroot(t *testing.T, root string, args ...string) (string, string, int) {
	t.Helper()
	cmd := exec.Command("unshare", append([]string{"--mount", "sh", "-c", `mount --bind /proc "$0/proc" && exec chroot "$0" "$@"`, root}, args...)...)
	return run(t, cmd)
}

// installed checks a root with the package installed.
func installed(t *testing.T, root string, before []string) {
	t.Helper()
	for _, file := range []string{
		"/etc/elastic-etcd", "/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator",
		"/usr/lib/systemd/system/elastic-etcd.service", "/usr/lib/systemd/system/elastic-etcd-discovery.service",
		"/usr/lib/systemd/system/elastic-etcd-discovery.socket", "/usr/lib/systemd/system/elastic-etcd-metrics.timer",
		"/usr/lib/systemd/system/elastic-etcd-maintain.service", "/usr/lib/systemd/system/elastic-etcd-maintain.timer",
		"/usr/lib/systemd/system/elastic-etcd-wake.service",
		"/usr/lib/systemd/system/elastic-etcd-frequent.service", "/usr/lib/systemd/system/elastic-etcd-frequent.timer",
		"/usr/lib/systemd/system/elastic-etcd-secret@.service", "/usr/lib/systemd/system/elastic-etcd-leave.service",
		"/usr/lib/systemd/system/elastic-etcd-endpoints.service", "/usr/lib/systemd/system/elastic-etcd-endpoints.timer",
		"/usr/lib/systemd/system/elastic-etcd-snapshot.timer", "/usr/lib/systemd/system/libpod-.scope.d/10-elastic-etcd-hold.conf",
		"/usr/share/elastic-etcd/elastic-etcd.conf.example", "/usr/share/elastic-etcd/contrib/" + fcosFile, "/usr/share/elastic-etcd/contrib/" + etcdQuadlet,
		"/usr/share/elastic-etcd/contrib/" + dropInFile, "/usr/share/elastic-etcd/contrib/" + alertsFile, "/usr/share/doc/elastic-etcd/LICENSE",
		"/usr/share/bash-completion/completions/elastic-etcd", "/etc/needrestart/conf.d/elastic-etcd.conf",
		"/usr/share/man/man5/elastic-etcd.conf.5", "/usr/share/man/man7/elastic-etcd.7", "/usr/share/man/man8/elastic-etcd.8", "/usr/share/man/man8/elastic-etcd-status.8",
	} {
		if _, err := os.Stat(root + file); err != nil {
			t.Error(err)
		}
	}

	wantLicenses(t, root+"/usr/bin/elastic-etcd", root+"/usr/share/doc/elastic-etcd")

	var odd []string
	for _, file := range tree(t, root) {
		if info, err := os.Lstat(root + file); err != nil {
			t.Error(err)
		} else if info.Mode().Perm()&0o022 != 0 && info.Mode()&fs.ModeSymlink == 0 && !slices.Contains(before, file) {
			odd = append(odd, file)
		}
	}

	if odd != nil {
		t.Errorf("others may write %q", odd)
	}

	if stdout, stderr, code := chroot(t, root, "/usr/bin/elastic-etcd", "version"); code != 0 || !strings.Contains(stdout, version) {
		t.Errorf("elastic-etcd version: %d %s%s", code, stdout, stderr)
	}

	// Run the generator as systemd does. Without a configuration it writes nothing, and with one it writes the drop-in.
	generate := []string{"/usr/lib/systemd/system-generators/elastic-etcd-generator", "/tmp", "/tmp", "/tmp"}
	wiring := root + "/tmp/etcd.service.d/10-elastic-etcd.conf"
	if stdout, stderr, code := chroot(t, root, generate...); code != 0 || stdout+stderr != "" {
		t.Errorf("the generator, unconfigured: %d %s%s", code, stdout, stderr)
	}

	if _, err := os.Stat(wiring); err == nil {
		t.Error("wired without a configuration")
	}

	example, err := os.ReadFile(root + "/usr/share/elastic-etcd/elastic-etcd.conf.example")
	if err != nil {
		t.Fatal(err)
	}

	conf := write(t, root+"/etc/elastic-etcd/elastic-etcd.conf", 0o644, string(example))
	if stdout, stderr, code := chroot(t, root, generate...); code != 0 || stdout+stderr != "" {
		t.Errorf("the generator, with the example: %d %s%s", code, stdout, stderr)
	}

	if b, err := os.ReadFile(wiring); err != nil || !bytes.Contains(b, []byte("\nExecCondition=+/usr/bin/elastic-etcd ")) {
		t.Errorf("no wiring to /usr/bin/elastic-etcd: %s (%v)", b, err)
	} else {
		verify(t, map[string]string{"etcd.service": debianEtcd, "etcd.service.d/10-elastic-etcd.conf": string(b)}, "/usr/bin/etcd", "/usr/bin/elastic-etcd")
	}

	for _, left := range []string{conf, root + "/tmp/etcd.service.d", root + "/tmp/elastic-etcd-disk-etcd.service"} {
		if err := os.RemoveAll(left); err != nil {
			t.Fatal(err)
		}
	}
}

// gone checks that the removal left no files.
func gone(t *testing.T, root string, before []string) {
	t.Helper()
	after := slices.DeleteFunc(tree(t, root), func(file string) bool { return slices.Contains(before, file) })
	if len(after) != 0 {
		t.Errorf("left behind: %q", after)
	}
}

func TestDeb(t *testing.T) {
	need(t, "dpkg", "dpkg")
	root := newRoot(t)
	for _, program := range []string{"/bin/rm", "/bin/rmdir"} { // for the purge
		b, err := os.ReadFile(program)
		if err != nil {
			t.Fatal(err)
		}
		write(t, root+program, 0o755, string(b))
	}

	write(t, root+"/var/lib/dpkg/status", 0o644, "")
	write(t, root+"/var/lib/dpkg/info/format", 0o644, "1\n")
	for _, dir := range []string{"/var/lib/dpkg/updates", "/var/log"} {
		if err := os.MkdirAll(root+dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	before := tree(t, root)
	dpkg := func(args ...string) {
		t.Helper()
		if stdout, stderr, code := run(t, exec.Command("dpkg", append([]string{"--root=" + root, "--refuse-downgrade"}, args...)...)); code != 0 {
			t.Fatalf("dpkg %q: %d\n%s%s", args, code, stdout, stderr)
		}
	}

	dpkg("--install", filepath.Join(released(t), etcdDeb(t)))
	wantEtcd(t, root)
	file := filepath.Join(released(t), "elastic-etcd_1.2.3.rc.1_"+runtime.GOARCH+".deb")
	dpkg("--install", file)
	installed(t, root, before)
	dpkg("--install", file) // an upgrade
	installed(t, root, before)
	certificate := "/var/lib/elastic-etcd/tls/member.pem"
	write(t, root+certificate, 0o644, "etcd reads it at each handshake")
	write(t, root+"/var/lib/elastic-etcd/history/ends/1", 0o644, "")
	write(t, root+"/var/lib/elastic-etcd/etcd.service.settings-credentials", 0o600, "")
	dpkg("--purge", "elastic-etcd", etcdPackage)
	for path := certificate; path != "/var/lib"; path = filepath.Dir(path) {
		if err := os.Remove(root + path); err != nil {
			t.Errorf("the purge must leave the certificates, and only them: %v", err)
		}
	}

	gone(t, root, before)
}

// buildRPM returns an rpm with these tags and sections.
func buildRPM(t *testing.T, tags, sections string) string {
	t.Helper()
	need(t, "rpmbuild", "rpm")
	dir := t.TempDir()
	write(t, dir+"/test.spec", 0o644, tags+"Release: 1\nSummary: test\nLicense: Apache-2.0\n%description\ntest\n"+sections)
	shell(t, `rpmbuild --quiet -bb --define "_topdir $0" --define "_dbpath $0/db" --define "_rpmfilename test.rpm" "$0/test.spec"`, dir)
	return dir + "/RPMS/test.rpm"
}

// shellRPM returns an rpm that provides the shell of a root, as bash does on RHEL.
func shellRPM(t *testing.T) string {
	t.Helper()
	return buildRPM(t, "Name: shell\nVersion: 1\nProvides: /bin/sh\n", "%files\n")
}

// wantMarks checks that an rpm requires the shell of its scripts, and marks its licence and its documentation.
func wantMarks(t *testing.T, file, licence string, docs ...string) {
	t.Helper()
	for option, want := range map[string][]string{"--requires": {"/bin/sh"}, "--licensefiles": {licence}, "--docfiles": docs} {
		got := strings.Fields(shell(t, `rpm --dbpath "$0" --query "$1" --package "$2"`, t.TempDir(), option, file))
		for _, line := range want {
			if !slices.Contains(got, line) {
				t.Errorf("rpm %s of %s lacks %s: %q", option, filepath.Base(file), line, got)
			}
		}
	}
}

var rpmArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]

func TestRPM(t *testing.T) {
	need(t, "rpm", "rpm")
	root := newRoot(t)
	before := tree(t, root)
	rpm := func(args ...string) {
		t.Helper()
		// For rpm, a failing script is only a warning.
		if stdout, stderr, code := run(t, exec.Command("rpm", append([]string{"--root=" + root, "--dbpath=/var/lib/rpm"}, args...)...)); code != 0 || strings.Contains(stderr, "error:") || strings.Contains(stderr, "warning:") {
			t.Fatalf("rpm %q: %d\n%s%s", args, code, stdout, stderr)
		}
	}

	file := filepath.Join(released(t), "elastic-etcd-1.2.3.rc.1-1."+rpmArch+".rpm")
	etcd := filepath.Join(released(t), etcdPackage+"-"+etcdPackageVersion(t)+"."+rpmArch+".rpm")
	wantMarks(t, file, "/usr/share/doc/elastic-etcd/LICENSE", "/usr/share/doc/elastic-etcd/docs/install.md", "/usr/share/man/man8/elastic-etcd.8")
	wantMarks(t, etcd, etcdDir+"/LICENSE")
	rpm("--install", shellRPM(t))
	rpm("--upgrade", file, etcd)
	wantEtcd(t, root)
	installed(t, root, before)
	rpm("--upgrade", "--force", file)
	installed(t, root, before)
	rpm("--erase", "elastic-etcd", etcdPackage)
	gone(t, root, before)
}
