package etcds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Each etcdutl is pinned in the module of its minor version. Most tests use that of utlVersion.
const (
	utlVersion = "3.6.18"
	utlFile    = "etcdutl"
	utlPackage = "go.etcd.io/etcd/etcdutl/v3"
)

// Etcdutl returns the path of etcdutl. If it has not been built, the error names the
// command that builds it.
func Etcdutl() (string, error) { return EtcdutlFor(Usual()) }

// EtcdutlFor is like Etcdutl, but returns one that can restore a snapshot of this version of etcd.
func EtcdutlFor(version string) (string, error) {
	if Minor(version) != Newest() {
		return findEtcdutl(utlVersion)
	}
	release, err := Full(version)
	if err != nil {
		return "", err
	}
	return findEtcdutl(release)
}

func findEtcdutl(release string) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, buildName(release), utlFile)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find etcdutl %s, run make etcd: %w", release, err)
	}
	return usable(path)
}

// BuildEtcdutl builds the missing releases of etcdutl that go with these versions of etcd.
func BuildEtcdutl(ctx context.Context, versions []string, progress io.Writer) error {
	for _, version := range versions {
		release, err := Full(version)
		isUsed := release == utlVersion || Minor(release) == Newest()
		if isUsed {
			err = buildEtcdutl(ctx, release, progress)
		}
		if err != nil {
			return err
		}
	}
	return nil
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

	if err := os.MkdirAll(filepath.Join(cache, buildName(release)), 0o755); err != nil {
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

	return os.Rename(binary, filepath.Join(cache, buildName(release), utlFile))
}
