package etcds

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Build builds those of the given versions of etcd that are missing. The only change to their source is that ClockEnv
// can shift their clock.
func Build(ctx context.Context, versions []string, progress io.Writer) error {
	missing, err := missing(versions)
	if err != nil {
		return err
	}

	for i, version := range missing {
		fmt.Fprintf(progress, "building etcd %s (%d of %d) ...\n", version, i+1, len(missing))
		start := time.Now()
		if err := buildOne(ctx, version, progress); err != nil {
			return fmt.Errorf("build etcd %s: %w", version, err)
		}
		fmt.Fprintf(progress, "built etcd %s in %.0f s\n", version, time.Since(start).Seconds())
	}

	return nil
}

func missing(versions []string) ([]string, error) {
	var missing []string
	for _, version := range versions {
		full, err := Full(version)
		if err != nil {
			return nil, err
		}
		_, err = Binary(full)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if err != nil {
			missing = append(missing, full)
		}
	}

	return missing, nil
}

// buildOne builds in a temporary directory inside the cache and renames the binary into
// place. So other processes never see an incomplete binary.
func buildOne(ctx context.Context, version string, progress io.Writer) error {
	cache, err := CacheDir()
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Join(cache, buildName(version)), 0o755); err != nil {
		return fmt.Errorf("create cache: %w", err)
	}

	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		return fmt.Errorf("create build directory: %w", err)
	}
	defer os.RemoveAll(work)

	binary := filepath.Join(work, serverFile)
	if err := compile(ctx, version, serverPackage(version), work, binary, progress); err != nil {
		return err
	}

	if err := check(ctx, version, binary); err != nil {
		return err
	}

	return os.Rename(binary, filepath.Join(cache, buildName(version), serverFile))
}

func serverPackage(version string) string {
	if isLinked(version) {
		return "go.etcd.io/etcd/server/v3"
	}
	return "."
}

// compileLinked keeps GOFLAGS, so that Go finds the packages of elastic-etcd in its cache.
func compileLinked(ctx context.Context, pkg, binary string, progress io.Writer) error {
	root, err := RepositoryRoot()
	if err != nil {
		return err
	}
	cmd := goCommand(ctx, filepath.Join(root, "e2e"), progress)
	cmd.Args = append(cmd.Args, "build", "-buildvcs=false", "-ldflags", "-s -w", "-o", binary, pkg)
	return run(cmd)
}

// compile builds a package of the module that pins a version.
func compile(ctx context.Context, version, pkg, work, binary string, progress io.Writer) error {
	if isLinked(version) {
		return compileLinked(ctx, pkg, binary, progress)
	}

	module, err := moduleDir(version)
	if err != nil {
		return err
	}

	overlay, err := ClockOverlay(ctx, module, work, progress)
	if err != nil {
		return err
	}

	if Minor(version) == "2.3" {
		return compile23(ctx, module, work, binary, progress, "-overlay", overlay)
	}

	// GOFLAGS is cleared because the user's flags may not work here.
	cmd := goCommand(ctx, module, progress, "GO111MODULE=on", "GOFLAGS=", "GOTMPDIR="+work)
	cmd.Args = append(cmd.Args, "build", "-mod=readonly", "-buildvcs=false",
		"-trimpath", "-ldflags", "-s -w", "-overlay", overlay, "-o", binary, pkg)
	return run(cmd)
}

// moduleDir returns the directory of the module that pins a version. It is named after the minor version, or after the
// full version if the directory of the minor version pins another release.
func moduleDir(version string) (string, error) {
	root, err := RepositoryRoot()
	if err != nil {
		return "", err
	}
	name := version
	if slices.Contains(Versions(), version) {
		name = Minor(version)
	}
	return filepath.Join(root, "e2e", "etcds", name), nil
}

func goCommand(ctx context.Context, dir string, progress io.Writer, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go")
	cmd.Dir = dir
	cmd.Stderr = progress
	// On an interrupt, the go command stops its compilers before it exits.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "PWD="+dir)
	cmd.Env = append(cmd.Env, env...)
	return cmd
}

func run(cmd *exec.Cmd) error {
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("run %s in %s: %w", strings.Join(cmd.Args, " "), cmd.Dir, err)
	}
	return nil
}

// check runs the binary once, because some builds of 2.3 panicked at the start. It also
// checks the version.
func check(ctx context.Context, version, binary string) error {
	out, err := exec.CommandContext(ctx, binary, "--version").CombinedOutput()
	if err != nil {
		return fmt.Errorf("run etcd --version: %w: %s", err, bytes.TrimSpace(out))
	}
	// 3.4 prints a line about protobuf first.
	if !bytes.Contains(out, []byte("etcd Version: "+version+"\n")) {
		return fmt.Errorf("check etcd --version: got %q", out)
	}
	return nil
}
