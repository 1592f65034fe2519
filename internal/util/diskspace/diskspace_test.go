package diskspace

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestSpace(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()

	if s, err := Of(dir); err != nil || !s.HasSize || s.Free <= 0 {
		t.Errorf("the temporary directory: %+v, %v", s, err)
	}

	if s, err := At("/proc"); err != nil || s.HasSize {
		t.Errorf("/proc: %+v, %v", s, err)
	}

	if _, err := At(filepath.Join(dir.Name(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
}
