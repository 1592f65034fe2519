package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/joiner"
)

// keptOffFile is outside of member/, because it also applies to a host without data.
const keptOffFile = joiner.KeptOffFile

// KeepOff records that etcd must not start on this data directory, which must exist.
func KeepOff(dataDir string, r joiner.KeptOff) error {
	return withLock(dataDir, "record that etcd stays off", func(root *os.Root) error {
		return writeJSON(root, keptOffFile, &r)
	})
}

// EndKeptOff undoes KeepOff, if that has run.
func EndKeptOff(dataDir string) error {
	if _, err := os.Lstat(filepath.Join(dataDir, keptOffFile)); err != nil {
		return nil
	}
	return withLock(dataDir, "let etcd start again", func(root *os.Root) error { return remove(root, keptOffFile) })
}

// ReadKeptOff returns the record of KeepOff, or nil.
func ReadKeptOff(dataDir string) *joiner.KeptOff {
	if dataDir == "" {
		return nil
	}
	root, _ := openDirIfAny(dataDir) // Read reports a directory that cannot be opened
	if root == nil {
		return nil
	}
	defer root.Close()
	return readKeptOff(root)
}

// readKeptOff takes a record that cannot be read for that of a host that has left, which is the stricter one.
func readKeptOff(root *os.Root) *joiner.KeptOff {
	if root == nil {
		return nil
	}

	b, err := readFile(root, keptOffFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	var r joiner.KeptOff
	if err != nil || json.Unmarshal(b, &r) != nil {
		return &joiner.KeptOff{}
	}
	return &r
}
