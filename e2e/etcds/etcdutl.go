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

// The restore tests all use the same release of etcdutl. It is pinned in the module of its minor version.
const (
	utlVersion = "3.6.16"
	utlFile    = "etcdutl"
	utlPackage = "go.etcd.io/etcd/etcdutl/v3"
)

// Etcdutl returns the path of etcdutl. If it has not been built, the error names the
// command that builds it.
func Etcdutl() (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, utlVersion, utlFile)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find etcdutl %s, run make etcd: %w", utlVersion, err)
	}
	return path, nil
}

// BuildEtcdutl builds etcdutl if it is missing.
func BuildEtcdutl(ctx context.Context, progress io.Writer) error {
	if _, err := Etcdutl(); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	fmt.Fprintf(progress, "building etcdutl %s ...\n", utlVersion)
	cache, err := CacheDir()
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		return fmt.Errorf("create build directory: %w", err)
	}
	defer os.RemoveAll(work)
	binary := filepath.Join(work, utlFile)
	if err := compile(ctx, utlVersion, utlPackage, work, binary, progress); err != nil { // it shares most packages with the server
		return err
	}
	return os.Rename(binary, filepath.Join(cache, utlVersion, utlFile))
}
