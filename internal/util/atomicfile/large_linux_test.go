package atomicfile

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

const largeSize = 3 * localStep

// TestOnlyAnUnusedFileIsTruncated watches the file through O_PATH, which does not count as a reader.
func TestOnlyAnUnusedFileIsTruncated(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	replace := func(path string) error {
		check(os.WriteFile(path+".new", nil, 0o600))
		return Rename(path+".new", path)
	}

	for _, unlink := range []func(string) error{Remove, replace} {
		for _, user := range []string{"nobody", "a reader", "a hard link", "a symbolic link"} {
			path := filepath.Join(t.TempDir(), "snapshot")
			check(os.WriteFile(path, make([]byte, largeSize), 0o600))
			watched, err := os.OpenFile(path, unix.O_PATH, 0)
			check(err)
			defer watched.Close()
			switch user {
			case "a reader":
				var reader io.Closer
				reader, err = os.Open(path)
				defer reader.Close()
			case "a hard link":
				err = os.Link(path, path+".link")
			case "a symbolic link":
				err = os.Symlink(path, path+".link")
				path += ".link"
			}
			check(err)
			check(unlink(path))
			info, err := watched.Stat()
			check(err)
			if want := user == "nobody" && isOnLocalDisk(watched); (info.Size() < largeSize) != want {
				t.Errorf("a file that is used by %s has %d of %d bytes", user, info.Size(), largeSize)
			}
		}
	}
}
