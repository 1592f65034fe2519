package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// EachDatabase calls read for the database of each archive that was made since the given time, oldest first, and then for
// that of the member. It skips those that do not exist, and continues after an error.
func EachDatabase(dataDir string, since time.Time, read func(db io.ReaderAt, size int64) error) (failed error) {
	member := filepath.Join(dataDir, "member")
	for _, dir := range append(archivesSince(member, since), member) {
		_, err := fromDatabase(dir, func(f *os.File, size int64) (struct{}, error) { return struct{}{}, read(f, size) })
		if !errors.Is(err, fs.ErrNotExist) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
