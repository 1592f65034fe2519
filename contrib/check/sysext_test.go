package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestExtensionsReproducible builds the images for systemd-sysext twice, with different umasks and time zones. The e2e
// tests boot hosts with them.
func TestExtensionsReproducible(t *testing.T) {
	need(t, "mksquashfs", "squashfs-tools")
	first, second := extensionSums(t, "022", "UTC"), extensionSums(t, "077", "Asia/Tokyo")
	if first != second || strings.Count(first, ".raw\n") != 2 {
		t.Errorf("two builds of the images have the checksums\n%s\n%s", first, second)
	}
}

// extensionSums builds images of small programs. It returns their checksums.
func extensionSums(t *testing.T, umask, zone string) string {
	t.Helper()
	dir := programs(t)
	cmd := exec.Command("sh", "-c", `umask "$0" && exec ../../packaging/sysext.sh`, umask)
	cmd.Env = append(os.Environ(), "DIST="+dir, "VERSION="+version, "SOURCE_DATE_EPOCH=1700000000", "ARCHES=amd64", "ETCD="+dir+"/programs", "TZ="+zone)
	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Fatalf("sysext.sh: %d\n%s%s", code, stdout, stderr)
	}
	return bytesOf(t, dir+"/extensions/SHA256SUMS")
}

// TestServedExtensionsStay: hosts are reinstalled from the images in a directory that was built for a URL.
func TestServedExtensionsStay(t *testing.T) {
	need(t, "mksquashfs", "squashfs-tools")
	dir := programs(t)
	write(t, dir+"/extensions/flatcar-sysext.bu", 0o644, "of an earlier build")
	earlier := write(t, dir+"/extensions/elastic-etcd-v0.9.0-x86-64.raw", 0o644, "served")
	build := func() (stderr string, code int) {
		cmd := exec.Command("../../packaging/sysext.sh")
		cmd.Env = append(os.Environ(), "DIST="+dir, "VERSION="+version, "ARCHES=amd64", "ETCD="+dir+"/programs")
		_, stderr, code = run(t, cmd)
		return stderr, code
	}

	for range 2 {
		if stderr, code := build(); code != 0 || bytesOf(t, earlier) != "served" {
			t.Fatalf("sysext.sh exits with %d, want 0 and the earlier image: %s", code, stderr)
		}
	}
	if listed := bytesOf(t, dir+"/extensions/SHA256SUMS"); strings.Count(listed, ".raw\n") != 2 {
		t.Errorf("want the checksums of the two new images, got:\n%s", listed)
	}

	write(t, dir+"/elastic-etcd-"+version+"-linux-amd64", 0o755, "from other sources")
	if stderr, code := build(); code == 0 || !strings.Contains(stderr, "another VERSION") {
		t.Errorf("a build that changes a served image exits with %d, want a refusal: %s", code, stderr)
	}
}

// programs returns a directory with small files that stand in for the real programs.
func programs(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "elastic-etcd-"+version+"-linux-amd64"), 0o755, "elastic-etcd")
	write(t, filepath.Join(dir, "programs/etcd"), 0o755, "etcd")
	write(t, filepath.Join(dir, "programs/etcdctl"), 0o755, "etcdctl")
	return dir
}

// TestPublished checks that the checksums of a published release also cover the sysext images.
func TestPublished(t *testing.T) {
	need(t, "mksquashfs", "squashfs-tools")
	dir := programs(t)
	cmd := exec.Command("make", "-C", "../..", "-o", "release", "publish", "VERSION="+version, "DIST="+dir, "ETCD="+dir+"/programs", "ARCHES=amd64")
	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Fatalf("make publish: %d\n%s%s", code, stdout, stderr)
	}

	var names []string
	for line := range strings.Lines(bytesOf(t, dir+"/SHA256SUMS")) {
		names = append(names, strings.Fields(line)[1])
	}

	if len(names) != 3 || names[0] != "elastic-etcd-"+version+"-linux-amd64" || names[1] != "elastic-etcd-"+version+"-x86-64.raw" || !strings.HasPrefix(names[2], "etcd-v3.") {
		t.Errorf("there are checksums of %q", names)
	}
}
