package check

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestMakeExamples: "make examples" builds only what hosts download, and no later build deletes or changes those files.
func TestMakeExamples(t *testing.T) {
	dir := t.TempDir()
	build := func(url string) (stderr string, code int) {
		cmd := exec.Command("make", "-s", "-C", "../..", "examples",
			"VERSION="+version, "PROJECT_URL="+projectURL, "DIST="+dir, "RELEASE_URL="+url)
		_, stderr, code = run(t, cmd)
		return stderr, code
	}
	files := func() map[string]string {
		if err := errors.Join(os.RemoveAll(dir+"/contrib"), os.RemoveAll(dir+"/SHA256SUMS")); err != nil {
			t.Fatal(err)
		}
		return sums(t, dir)
	}

	write(t, dir+"/elastic-etcd-v0.9.0-linux-amd64", 0o755, "served")
	write(t, dir+"/elastic-etcd-v0.9.0-group.ign", 0o644, "served")
	write(t, dir+"/SHA256SUMS.minisig", 0o644, "of an earlier build")
	if stderr, code := build("https://packages.example.org"); code != 0 {
		t.Fatalf("make examples exits with %d: %s", code, stderr)
	}

	example := bytesOf(t, dir+"/contrib/ignition/flatcar-fixed.bu")
	// The examples have only the checksums for amd64, and the manual sends users of arm64 to this file.
	listed := bytesOf(t, dir+"/SHA256SUMS")
	if strings.Count(listed, version) != 7 || strings.Contains(listed, "v0.9.0") {
		t.Errorf("want the checksums of the seven new files, got:\n%s", listed)
	}

	served := files()
	if sum := served["elastic-etcd-"+version+"-flatcar-amd64.ign"]; sum == "" || !strings.Contains(example, sum) {
		t.Errorf("the example lacks the checksum %q of its download:\n%s", sum, example)
	}
	if len(served) != 9 {
		t.Errorf("want the two earlier files, two binaries and five files for Ignition, got %v", served)
	}

	if stderr, code := build("https://packages.example.org"); code != 0 {
		t.Errorf("the same build again exits with %d: %s", code, stderr)
	}
	if stderr, code := build("https://other.example.org"); code == 0 || !strings.Contains(stderr, "another VERSION") {
		t.Errorf("a build that changes served files exits with %d, want a refusal: %s", code, stderr)
	}

	write(t, dir+"/elastic-etcd-v0.8.0-linux-amd64", 0o755, "never served")
	write(t, dir+"/elastic-etcd_0.9.0_amd64.deb", 0o644, "of an earlier build")
	shell(t, `cd ../.. && out=$0 && . packaging/common.sh && remove_earlier_build`, dir)
	if left := files(); !maps.Equal(left, served) {
		t.Errorf("later builds leave %v, want %v", left, served)
	}
}
