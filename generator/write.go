package generator

import (
	"io/fs"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Write writes a file atomically: a reader sees either the old or the new content, even after a crash. It
// does not touch a file that already has this content. It creates missing directories.
func Write(path string, content []byte, mode fs.FileMode) (changed bool, err error) {
	return atomicfile.Write(path, content, mode)
}

// CanWrite checks that Write could write size bytes now. It creates missing
// directories, but no file.
func CanWrite(path string, size int) error { return atomicfile.CanWrite(path, size) }
