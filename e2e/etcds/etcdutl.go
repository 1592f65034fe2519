package etcds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Each etcdutl is pinned in the module of its minor version. Most tests use that of utlVersion.
const (
	utlVersion = "3.6.18"
	utlFile    = "etcdutl"
	utlPackage = "go.etcd.io/etcd/etcdutl/v3"
)

// Etcdutl returns the path of etcdutl. If it has not been built, the error names the
// command that builds it.
func Etcdutl() (string, error) { return findEtcdutl(utlVersion) }

// EtcdutlFor is like Etcdutl, but returns one that can restore a snapshot of this version of etcd.
func EtcdutlFor(version string) (string, error) {
	if Minor(version) == Newest() {
		return findEtcdutl(newestRelease())
	}
	return Etcdutl()
}

func newestRelease() string { return slices.MaxFunc(Versions(), byAge) }

func findEtcdutl(release string) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, release, utlFile)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find etcdutl %s, run make etcd: %w", release, err)
	}
	return usable(path)
}

// BuildEtcdutl builds the releases of etcdutl that are missing.
func BuildEtcdutl(ctx context.Context, progress io.Writer) error {
	return errors.Join(buildEtcdutl(ctx, utlVersion, progress), buildEtcdutl(ctx, newestRelease(), progress))
}

func buildEtcdutl(ctx context.Context, release string, progress io.Writer) error {
	if _, err := findEtcdutl(release); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	fmt.Fprintf(progress, "building etcdutl %s ...\n", release)
	cache, err := CacheDir()
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Join(cache, release), 0o755); err != nil {
		return fmt.Errorf("create cache: %w", err)
	}

	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		return fmt.Errorf("create build directory: %w", err)
	}
	defer os.RemoveAll(work)

	binary := filepath.Join(work, utlFile)
	if err := compile(ctx, release, utlPackage, work, binary, progress); err != nil { // it shares most packages with the server
		return err
	}

	return os.Rename(binary, filepath.Join(cache, release, utlFile))
}
