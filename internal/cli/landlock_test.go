package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	kernel "github.com/landlock-lsm/go-landlock/landlock/syscall"

	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
)

// intrude runs a command line of elastic-etcd. Once the command is confined, it does what the
// command does not need, and prints what the kernel refuses.
func intrude() int {
	a := newApp(input{args: os.Args, env: os.Environ(), hostRoot: "/nonexistent"}, io.Discard, os.Stderr)
	a.sandbox.restrict = func(r sandbox.Rights) error {
		if err := sandbox.Restrict(r); err != nil {
			fmt.Println(err)
		}

		for _, try := range []struct {
			what string
			err  error
		}{
			{"read-data", opened("data/file")},
			{"read", opened(os.Getenv("ELSEWHERE") + "/file")},
			{"write-data", os.WriteFile("data/new", nil, 0o600)},
			{"replace-data", os.Rename("data", "data.removed")},
			{"write", os.WriteFile(os.Getenv("ELSEWHERE")+"/new", nil, 0o600)},
			{"write-snapshot", writable(os.Getenv("SNAPSHOT"))},
			{"run", exec.Command("/bin/true").Run()},
			{"bind", binds()},
			{"connect", connects()},
		} {
			if errors.Is(try.err, fs.ErrPermission) {
				fmt.Print(try.what, " ")
			}
		}

		os.Exit(0)
		return nil
	}

	fmt.Print("exit code ", a.run(context.Background())) // it was not confined
	return 0
}

func opened(file string) error {
	_, err := os.ReadFile(file)
	return err
}

func writable(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err == nil {
		f.Close()
	}
	return err
}

// binds listens on a port with plain TCP. Go's default is MPTCP, which Landlock does not restrict.
func binds() error {
	var c net.ListenConfig
	c.SetMultipathTCP(false)
	l, err := c.Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err == nil {
		l.Close()
	}
	return err
}

func connects() error {
	c, err := net.Dial("tcp", "127.0.0.1:1")
	if err == nil {
		c.Close()
	}
	return err
}

// TestConfined: the kernel refuses what a command does not need.
func TestConfined(t *testing.T) {
	needsLandlock(t)
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	intruder := filepath.Join(t.TempDir(), "intruder")
	if err := os.Symlink(self, intruder); err != nil {
		t.Fatal(err)
	}

	const host = " -name=n1 -data-dir=data -endpoints=http://127.0.0.1:1 -etcd-version=3.6.0"
	for line, refused := range map[string]string{
		host:                       "write bind",
		"apply --root=root" + host: "write bind",
		"apply --retry --root=root" + strings.Replace(host, "=data", "=data/file", 1): "exit code 78",
		"plan --config=no" + host:                                             "write-data replace-data write bind",
		"promote --config=no" + host:                                          "write-data replace-data write bind",
		"status --config=no" + host:                                           "write-data replace-data write bind",
		"status --can-stop --config=no" + host:                                "read write-data replace-data write run bind",
		"status --watch --config=no" + host:                                   "write-data replace-data write bind",
		"metrics --metrics-dir=data --config=no" + host:                       "read replace-data write run bind",
		"snapshot save --dir=data --config=no" + host:                         "replace-data write bind",
		"snapshot save --dir=data --run=/bin/true --config=no" + host:         "exit code 75",
		"fleetlock --listen=127.0.0.1:0 --config=no" + host:                   "write-data replace-data write bind",
		"discovery serve --listen=127.0.0.1:0":                                "read-data read write-data replace-data write run bind connect",
		"discovery serve --listen=127.0.0.1:0 --endpoints=http://127.0.0.1:1": "write-data replace-data write bind",
		"status --config=no -discovery-command=/bin/true" + host:              "exit code 75",
		"status --config=no -landlock=no" + host:                              "exit code 75",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			if got := intrusion(t, intruder, line); got != refused {
				t.Errorf("refused are %q, want %q", got, refused)
			}
		})
	}
}

// TestConfinedMetricsInNewDirectory: the first run writes its file, although the directory did not exist before.
func TestConfinedMetricsInNewDirectory(t *testing.T) {
	needsLandlock(t)
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	program, dir := filepath.Join(t.TempDir(), "confined"), filepath.Join(t.TempDir(), "prometheus/node-exporter")
	if err := os.Symlink(self, program); err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), program, "metrics", "--config=no", "--metrics-dir="+dir, "--endpoints=http://127.0.0.1:1")
	cmd.Env = []string{"ELASTIC_ETCD_LANDLOCK=yes", "ELASTIC_ETCD_HISTORY_DIR=no", "ELASTIC_ETCD_TIMEOUT=300ms", "ELASTIC_ETCD_DEAD_AFTER=200ms"}
	out, err := cmd.CombinedOutput()
	if files, _ := os.ReadDir(dir); err != nil || len(files) != 1 || files[0].Name() != statusMetricsFile {
		t.Errorf("%v, and the directory has %v: %s", err, files, out)
	}
}

func needsLandlock(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("NOT TESTED with -short: runs commands in processes")
	}
	if abi, _ := kernel.LandlockGetABIVersion(); abi < 4 {
		t.Skipf("NOT TESTED: this kernel has version %d of Landlock, and 4 restricts the network", abi)
	}
}

// intrusion returns the operations that the sandbox denies to a command line.
func intrusion(t *testing.T, program, line string) string {
	t.Helper()
	here, elsewhere := t.TempDir(), t.TempDir()
	for _, dir := range []string{filepath.Join(here, "data"), elsewhere} {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "file"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), program, strings.Fields(line)...)
	cmd.Dir, cmd.Env = here, []string{"ELSEWHERE=" + elsewhere, "ELASTIC_ETCD_LANDLOCK=yes", "ELASTIC_ETCD_HISTORY_DIR=no", "ELASTIC_ETCD_TIMEOUT=300ms", "ELASTIC_ETCD_DEAD_AFTER=200ms"}
	out, _ := cmd.Output()
	return strings.TrimSpace(string(out))
}

// TestHangingSnapshots: a command goes on, without being confined, if the file system of the
// snapshots never answers.
func TestHangingSnapshots(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for a second")
	}

	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := errors.Join(os.Symlink(self, filepath.Join(dir, "intruder")), os.Mkdir(filepath.Join(dir, "hang"), 0o700)); err != nil {
		t.Fatal(err)
	}

	const hang = `exec 3<>/dev/fuse && mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hang hang || exit 99; exec "$@"`
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	cmd := exec.CommandContext(ctx, "unshare", "-rm", "sh", "-c", hang, "sh", "./intruder", "-name=n1", "-endpoints=http://127.0.0.1:1", "-etcd-version=3.6.0")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ELASTIC_ETCD_LANDLOCK=yes", "ELASTIC_ETCD_SNAPSHOT_DIR=hang/snapshots", "ELASTIC_ETCD_HISTORY_DIR=no", "ELASTIC_ETCD_TIMEOUT=300ms", "ELASTIC_ETCD_DEAD_AFTER=200ms")
	out, err := cmd.Output()
	if c := (*exec.ExitError)(nil); errors.Is(err, exec.ErrNotFound) || errors.As(err, &c) && c.Exited() {
		t.Skipf("NOT TESTED: a file system cannot be mounted: %v", err)
	}

	if string(out) != "exit code 75" {
		t.Errorf("%q, %v", out, err)
	}
}

// TestAutomount checks that a command may write to a file system that is mounted on first use, such as a network file
// system for snapshots. The test uses the tracing file system, which debugfs mounts in this way.
func TestAutomount(t *testing.T) {
	needsLandlock(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := os.Symlink(self, filepath.Join(dir, "intruder")); err != nil {
		t.Fatal(err)
	}

	const mount = `mount -t debugfs none /sys/kernel/debug && ! grep -q /sys/kernel/debug/tracing /proc/mounts && [ -d /sys/kernel/debug/tracing ] || exit 99; exec "$@"`
	cmd := exec.CommandContext(t.Context(), "unshare", "-m", "sh", "-c", mount, "sh", "./intruder", "-name=n1", "-endpoints=http://127.0.0.1:1", "-etcd-version=3.6.0")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "ELASTIC_ETCD_LANDLOCK=yes", "ELASTIC_ETCD_SNAPSHOT_DIR=/sys/kernel/debug/tracing", "SNAPSHOT=/sys/kernel/debug/tracing/trace_marker", "ELASTIC_ETCD_HISTORY_DIR=no")
	out, err := cmd.Output()
	if err != nil {
		t.Skipf("NOT TESTED: nothing is mounted on first use: %v", err)
	}

	if strings.Contains(string(out), "write-snapshot") || !strings.Contains(string(out), "bind") {
		t.Errorf("refused are %q", out)
	}
}

func TestAWSProfileLiftsSandboxOnlyWithBucket(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(root+"/config", []byte("[default]\ncredential_process = true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string]bool{"": false, "no": false, "s3://backups/etcd": true} {
		c := confiner{in: &input{hostRoot: root, env: []string{"AWS_CONFIG_FILE=" + root + "/config", "ELASTIC_ETCD_SNAPSHOT_BUCKET=" + url}}}
		if _, confines := c.prepareBucketLogin(rightsToReadAll()); confines == want {
			t.Errorf("with the bucket %q, the sandbox is kept: %t", url, confines)
		}
	}
}
