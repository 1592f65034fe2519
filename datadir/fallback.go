package datadir

import (
	"encoding/json"
	"path/filepath"

	"github.com/sttts/elastic-etcd/joiner"
)

// fallbackSuffix is the suffix of the fallback copy of the bootstrap record. This file is stored next to the
// data directory, so that it survives the loss of that directory. It records that this host has taken part in
// a bootstrap from a host list. Unlike a discovery service, a host list cannot remember that.
const fallbackSuffix = ".elastic-etcd-founder.json"

// fallbackPath returns the directory and the name of the fallback copy. Both are "" if the data directory
// has no parent.
func fallbackPath(dataDir string) (dir, name string) {
	path, err := filepath.Abs(dataDir)
	if err != nil || path == filepath.Dir(path) {
		return "", ""
	}
	return filepath.Dir(path), filepath.Base(path) + fallbackSuffix
}

// MarkFounder writes the fallback copy of the bootstrap record next to the data directory. It records the
// token and the member ID with which this host bootstraps. Call it after WriteRecord: if the bootstrap record
// is missing, the copy is read as a spent record, which means that etcd may have run here.
func MarkFounder(dataDir string, r joiner.Record) error {
	dir, name := fallbackPath(dataDir)
	if dir == "" {
		return nil
	}
	root, err := openDir(dir)
	if err != nil {
		return wrap("write fallback copy of the bootstrap record", err)
	}
	defer root.Close()
	b, err := json.Marshal(joiner.Record{Token: r.Token, MemberID: r.MemberID, Spent: true})
	if err != nil {
		return wrap("write fallback copy of the bootstrap record", err)
	}
	return wrap("write fallback copy of the bootstrap record", writeFile(root, name, append(b, '\n')))
}

// readFallback returns the fallback copy as a spent record, or nil if it cannot be read.
func readFallback(dataDir string) *joiner.Record {
	dir, name := fallbackPath(dataDir)
	if dir == "" {
		return nil
	}
	root, err := openDir(dir)
	if err != nil {
		return nil // the parent directory may be missing too
	}
	defer root.Close()
	b, err := readFile(root, name)
	if err != nil {
		return nil
	}
	var r joiner.Record
	if json.Unmarshal(b, &r) != nil {
		return nil
	}
	return &joiner.Record{Token: r.Token, MemberID: r.MemberID, Spent: true, Mark: filepath.Join(dir, name)}
}
