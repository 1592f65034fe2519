package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// TestMain implements TestMain for a suite, and returns the exit status. It builds the elastic-etcd binary
// unless BinaryEnv is set. It keeps all temporary files in one directory, and deletes that at the end, even
// after Ctrl-C.
func TestMain(m interface{ Run() int }) int {
	removeCopies, err := etcds.UseCopies()
	defer removeCopies()
	if err != nil {
		return failed(err)
	}

	dir, err := os.MkdirTemp("", "elastic-etcd-e2e-")
	if err != nil {
		return failed(fmt.Errorf("create temporary directory: %w", err))
	}
	defer os.RemoveAll(dir)

	if err := errors.Join(os.Setenv("TMPDIR", dir), keepAwayFromAWS()); err != nil {
		return failed(err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := provideBinary(ctx, dir); err != nil {
		return failed(err)
	}

	code := make(chan int, 1)
	go func() { code <- m.Run() }()
	select {
	case c := <-code:
		return c
	case <-ctx.Done():
		// The children die with this process: see launcher.
		return failed(context.Cause(ctx))
	}
}

// keepAwayFromAWS keeps the programs of the tests from using the developer's keys, or this machine's role.
func keepAwayFromAWS() (err error) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	return errors.Join(err, os.Setenv("AWS_EC2_METADATA_DISABLED", "true"))
}

// provideBinary builds the binary that all Labs of this process use.
func provideBinary(ctx context.Context, dir string) error {
	if os.Getenv(BinaryEnv) != "" {
		return nil
	}
	binary := filepath.Join(dir, "elastic-etcd")
	if err := BuildBinary(ctx, binary); err != nil {
		return err
	}
	return os.Setenv(BinaryEnv, binary)
}

func failed(err error) int {
	fmt.Fprintln(os.Stderr, "e2e:", err)
	return 1
}
