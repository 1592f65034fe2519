package forge

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Real returns the sample data of real etcd servers. The result maps each version to the contents of its
// files, by their path in the data directory. dir is the path of datadir/testdata.
func Real(t testing.TB, dir string) map[string]map[string]string {
	t.Helper()
	archives, err := filepath.Glob(filepath.Join(dir, "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no data in %s: %v", dir, err)
	}
	all := map[string]map[string]string{}
	for _, path := range archives {
		files, err := unpack(path)
		if err != nil {
			t.Fatal(err)
		}
		all[strings.TrimSuffix(filepath.Base(path), ".tar.gz")] = files
	}
	return all
}

func unpack(path string) (map[string]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for archive := tar.NewReader(z); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		b, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		files[head.Name] = string(b)
	}
}
