package atomicfile

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// Undoer returns a function that gives a file its present content back. If it is missing, the function removes it, and
// the empty directories that are missing now.
func Undoer(path string) (undo func() error) {
	if earlier, err := boundedfile.Read(path); err == nil {
		return func() error {
			_, err := Update(path, earlier, 0o600)
			return err
		}
	}

	var missing []string
	for p := path; fspath.IsMissing(p); p = filepath.Dir(p) {
		missing = append(missing, p)
	}

	return func() error {
		if len(missing) == 0 {
			return nil
		}

		err := Remove(path)
		for _, dir := range missing[1:] {
			_ = Remove(dir) // another file may need it by now
		}
		return err
	}
}
