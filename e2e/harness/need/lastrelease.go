package need

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// LastRelease returns the binary of the last release of elastic-etcd, or skips the test if that has not been built.
func LastRelease(t testing.TB) string {
	t.Helper()
	cache, err := etcds.CacheDir()
	if err != nil {
		t.Fatal(err)
	}

	binary := filepath.Join(filepath.Dir(cache), "last-release/elastic-etcd")
	if _, err := os.Stat(binary); err != nil {
		t.Skip("NOT TESTED with the last release: run make last-release (.ci/run does)")
	}
	return binary
}
