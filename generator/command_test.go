package generator

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// needed matches the paths that the generator needs: the configuration, the unit of etcd,
// the output, and what every Go program reads.
var needed = regexp.MustCompile(`^(/|/etc|/etc/initrd-release|/proc/.*|/sys/.*|/out.*|/(etc|run|usr/lib)/elastic-etcd.*|/(etc|run|usr/lib|usr/local/lib|lib)/systemd/system.*|/run/systemd/transient.*|` +
	`/var/lib/elastic-etcd(/etcd\.service\.settings)?)$`) // optional, because /var may not be mounted: see addClusterSchedule and isHooked

var firstPath = regexp.MustCompile(`^[^"]*"([^"]*)"`)

// inOpenDirectory matches a call for a file in a directory whose opening is checked.
var inOpenDirectory = regexp.MustCompile(`^[^"]*\(\d+, "[^/"]+"`)

// notACall matches what strace prints for a thread that is killed at the exit, and the second half of an interrupted line.
var notACall = regexp.MustCompile(`^(\[pid +\d+\] )?(\?\?\?\(|<\.\.\. \S+ resumed>)`)

// TestSystemCalls checks which files and sockets the command accesses. systemd runs it before the network,
// D-Bus and most mounts are available.
func TestSystemCalls(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: builds the generator and traces it")
	}

	if out, err := exec.Command("strace", "-o", os.DevNull, "unshare", "-r", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: needs strace and user namespaces: %v: %s", err, out)
	}

	if _, err := os.ReadDir("command"); err != nil { // makes go test discard its cached result if a file there changes
		t.Fatal(err)
	}

	t.Setenv("CGO_ENABLED", "0") // the generator runs in a root directory without a C library
	root := tree(t, map[string]string{etc: disco, "usr/lib/systemd/system/etcd.service": unitOfEtcd, "dev/kmsg": "", "out/.keep": ""})
	if out, err := exec.Command("go", "build", "-o", filepath.Join(root, "generator"), "./command").CombinedOutput(); err != nil {
		t.Fatalf("build: %v: %s", err, out)
	}

	calls := trace(t, root, "/generator", "/out", "/out", "/out")
	if _, err := os.Stat(filepath.Join(root, "out/etcd.service.d/10-elastic-etcd.conf")); err != nil {
		t.Fatal(err)
	}

	for _, call := range calls {
		if path := firstPath.FindStringSubmatch(call); !inOpenDirectory.MatchString(call) && (path == nil || !needed.MatchString(path[1])) {
			t.Errorf("the generator does not need %s", call)
		}
	}
}

// trace runs a program in a root, and returns its system calls for files and the network.
func trace(t *testing.T, root string, argv ...string) []string {
	t.Helper()
	args := append([]string{"-f", "-qq", "-e", "signal=none", "-e", "trace=%network,%file", "unshare", "-r", "--root=" + root}, argv...)
	out, err := exec.Command("strace", args...).CombinedOutput()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(root, "dev/kmsg"))
		t.Fatalf("%v: %s%s", err, log, out)
	}
	_, calls, _ := strings.Cut(string(out), `execve("`+argv[0]+`"`)
	return slices.DeleteFunc(strings.Split(strings.TrimSpace(calls), "\n")[1:], notACall.MatchString)
}
