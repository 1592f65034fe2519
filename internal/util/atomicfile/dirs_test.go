package atomicfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestNewDirectoriesIgnoreTheUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "private"), 0o700); err != nil {
		t.Fatal(err)
	}

	if _, err := Write(filepath.Join(root, "private/app/etcd/endpoints"), []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]fs.FileMode{"private": 0o700, "private/app": 0o755, "private/app/etcd": 0o755, "private/app/etcd/endpoints": 0o644} {
		info, err := os.Stat(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %o, want %o", path, got, want)
		}
	}
}
