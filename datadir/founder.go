package datadir

import (
	"encoding/json"
	"path/filepath"

	"github.com/sttts/elastic-etcd/joiner"
)

// founderSuffix is the suffix of the bootstrap marker. This file is stored next to the data directory, so
// that it survives the loss of that directory. It records that an initial member from a host list has run
// here, because a host list keeps no record of which hosts have already bootstrapped.
const founderSuffix = ".elastic-etcd-founder.json"

// founderFile returns the directory and the name of the bootstrap marker. Both are "" if the data
// directory has no parent.
func founderFile(dataDir string) (dir, name string) {
	path, err := filepath.Abs(dataDir)
	if err != nil || path == filepath.Dir(path) {
		return "", ""
	}
	return filepath.Dir(path), filepath.Base(path) + founderSuffix
}

// MarkFounder writes the bootstrap marker next to the data directory. It records the token and the member
// ID with which this host bootstraps. Call it after WriteRecord: if the bootstrap record is missing, the
// marker is read as a spent record.
func MarkFounder(dataDir string, r joiner.Record) error {
	dir, name := founderFile(dataDir)
	if dir == "" {
		return nil
	}
	root, err := openDir(dir)
	if err != nil {
		return wrap("write bootstrap marker", err)
	}
	defer root.Close()
	b, err := json.Marshal(joiner.Record{Token: r.Token, MemberID: r.MemberID, Spent: true})
	if err != nil {
		return wrap("write bootstrap marker", err)
	}
	return wrap("write bootstrap marker", writeFile(root, name, append(b, '\n')))
}

// founderMark returns the bootstrap marker as a spent record, or nil if it cannot be read.
func founderMark(dataDir string) *joiner.Record {
	dir, name := founderFile(dataDir)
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
