package statedir

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// Move records that etcd was started at an address other than its previous one. It is a stored format.
type Move struct {
	Current netip.Addr `json:"address"`
	// GivenUp is the previous address, if the member gave it up because the host no longer had it. The member moves back
	// when the host has that address again.
	GivenUp netip.Addr `json:"left,omitzero"`
}

// MoveFile is the path of a Move record. The zero value stores nothing.
type MoveFile string

// MoveFileOf returns the record for a data dir, below dir.
func MoveFileOf(dir, dataDir string) MoveFile {
	if dir == "" || dataDir == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(absolute(dataDir)))
	return MoveFile(filepath.Join(dir, startsDir, fmt.Sprintf("address-%x.json", sum[:8])))
}

// Read returns the zero value for a record that is missing or cannot be read.
func (f MoveFile) Read() Move {
	m, _ := atomicfile.ReadJSON[Move](string(f))
	return m
}

// Save writes the record, or removes it for the zero value.
func (f MoveFile) Save(m Move) error {
	if f == "" {
		return nil
	}
	if m == (Move{}) {
		return atomicfile.Remove(string(f))
	}
	return atomicfile.WriteJSON(string(f), m, publicMode)
}
