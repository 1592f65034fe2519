package check

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// TestContainerImage builds the image twice, with different umasks and time zones, and unpacks it with umoci, as a
// container runtime would.
func TestContainerImage(t *testing.T) {
	need(t, "umoci", "umoci")
	binary := filepath.Join(released(t), "elastic-etcd-"+version+"-linux-"+runtime.GOARCH)
	first, second := imageOf(t, binary, "022", "UTC"), imageOf(t, binary, "077", "Asia/Tokyo")
	if bytesOf(t, first) != bytesOf(t, second) {
		t.Error("two builds of the image differ")
	}

	dir := t.TempDir()
	script := `mkdir layout && tar -xf "$1" -C layout && umoci unpack --rootless --image layout:localhost/elastic-etcd:latest bundle && bundle/rootfs/usr/bin/elastic-etcd --version`
	cmd := exec.Command("sh", "-ec", script, "sh", first)
	cmd.Dir = dir
	stdout, stderr, code := run(t, cmd)
	if code != 0 || !strings.Contains(stdout, version) {
		t.Fatalf("%d: %s%s", code, stdout, stderr)
	}

	checkRuntime(t, dir+"/bundle/config.json")
	wantLicenses(t, binary, dir+"/bundle/rootfs/usr/share/doc/elastic-etcd")
}

// imageOf builds the image of a binary. It returns the archive.
func imageOf(t *testing.T, binary, umask, zone string) string {
	t.Helper()
	dist := t.TempDir()
	if err := os.Symlink(binary, filepath.Join(dist, filepath.Base(binary))); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `umask "$0" && exec ../../packaging/oci.sh`, umask)
	cmd.Env = append(os.Environ(), "DIST="+dist, "VERSION="+version, "SOURCE_DATE_EPOCH=1700000000", "ARCHES="+runtime.GOARCH, "TZ="+zone, "PROJECT_URL="+projectURL)
	if stdout, stderr, code := run(t, cmd); code != 0 {
		t.Fatalf("oci.sh: %d\n%s%s", code, stdout, stderr)
	}
	return filepath.Join(dist, "elastic-etcd-"+version+"-oci-"+runtime.GOARCH+".tar")
}

// checkRuntime reads what umoci passes to a runtime.
func checkRuntime(t *testing.T, file string) {
	t.Helper()
	var config struct {
		Process struct {
			User struct{ UID int }
			Args []string
		}
		Annotations map[string]string
	}
	if err := json.Unmarshal([]byte(bytesOf(t, file)), &config); err != nil {
		t.Fatal(err)
	}

	if p := config.Process; p.User.UID != 65532 || p.Args[0] != "/usr/bin/elastic-etcd" {
		t.Errorf("the container runs %q as user %d", p.Args, p.User.UID)
	}

	if v := config.Annotations["org.opencontainers.image.version"]; v != version {
		t.Errorf("the label of the version is %q", v)
	}

	if source := config.Annotations["org.opencontainers.image.source"]; source != projectURL {
		t.Errorf("the label of the source is %q", source)
	}
}

func bytesOf(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
