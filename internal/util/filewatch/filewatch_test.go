package filewatch

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestChanged(t *testing.T) {
	built := time.Unix(1e9, 0) // reproducible packages give all files the same time
	write := func(name, text string) error {
		return errors.Join(os.WriteFile(name, []byte(text), 0o600), os.Chtimes(name, built, built))
	}

	for name, c := range map[string]struct {
		do   func() error
		want bool
	}{
		"another file": {func() error { return write("other", "a") }, false},
		"rewritten":    {func() error { return os.WriteFile("file", []byte("b"), 0o600) }, true},
		"longer":       {func() error { return write("file", "ab") }, true},
		"replaced":     {func() error { return errors.Join(write("new", "b"), os.Rename("new", "file")) }, true},
		"removed":      {func() error { return os.Remove("file") }, true},
		"created":      {func() error { return write("missing", "") }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := write("file", "a"); err != nil {
				t.Fatal(err)
			}

			versions := Of("file", "missing")

			if err := c.do(); err != nil {
				t.Fatal(err)
			}

			if got := versions.Changed(); got != c.want {
				t.Errorf("Changed() = %v, want %v", got, c.want)
			}
		})
	}
}
