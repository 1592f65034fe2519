package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// BinaryEnv names the elastic-etcd binary to test. If it is not set, the binary is
// built from this repository.
const BinaryEnv = "ELASTIC_ETCD_BINARY"

// BuildBinary builds elastic-etcd from this repository.
func BuildBinary(ctx context.Context, binary string, flags ...string) error {
	root, err := etcds.RepositoryRoot()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-E elastic_etcd_entry", "-o", binary)
	cmd.Args = append(append(cmd.Args, flags...), ".")
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "PWD="+root)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build elastic-etcd: %w\n%s", err, out)
	}
	return nil
}

// Binary returns the path of the elastic-etcd binary.
func (l *Lab) Binary() string {
	l.t.Helper()
	if path := os.Getenv(BinaryEnv); path != "" {
		abs, err := filepath.Abs(path)
		if err != nil {
			l.t.Fatalf("find elastic-etcd: %v", err)
		}
		return abs
	}

	path := filepath.Join(l.dir, "elastic-etcd")
	if _, err := os.Stat(path); err == nil {
		return path
	}

	if err := BuildBinary(context.Background(), path); err != nil {
		l.t.Fatalf("%v", err)
	}

	return path
}

// ClockBinaryEnv names a binary from BuildClockBinary. If it is not set, the first test that needs one builds it.
const ClockBinaryEnv = "ELASTIC_ETCD_TEST_CLOCK_PROGRAM"

// BuildClockBinary builds the elastic-etcd of binaryWithClock.
func BuildClockBinary(ctx context.Context, binary string) error {
	root, err := etcds.RepositoryRoot()
	if err != nil {
		return err
	}

	work, err := os.MkdirTemp("", "overlay-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	overlay, err := etcds.ClockOverlay(ctx, root, work, os.Stderr)
	if err != nil {
		return err
	}

	if err := addUnitless(root, overlay); err != nil {
		return err
	}

	// With -trimpath, Go reuses the packages that it has already compiled for the etcd servers.
	return BuildBinary(ctx, binary, "-trimpath", "-overlay", overlay)
}

// clockBinary provides one binary with a shifted clock for all labs.
var clockBinary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv(ClockBinaryEnv); path != "" {
		return filepath.Abs(path)
	}
	dir, err := os.MkdirTemp("", "clock-") // TestMain removes it
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "elastic-etcd")
	return binary, BuildClockBinary(context.Background(), binary)
})

// binaryWithClock returns a build of elastic-etcd whose clock is shifted by etcds.ClockEnv. This build can
// also restart etcd without systemd: see Host.Unitless.
func (l *Lab) binaryWithClock() string {
	l.t.Helper()
	binary, err := clockBinary()
	if err != nil {
		l.t.Fatalf("build elastic-etcd with a clock: %v", err)
	}
	return binary
}
