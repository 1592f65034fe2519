package statedir

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// SigningRecord is the path of the file that tracks the rotations of a secret that only signs (--signing-secret-file),
// or "" if the host has none. Such a secret issues no certificates, so nothing else shows how far a rotation has come.
type SigningRecord string

// SigningRecordIn returns the file in a member's directory, which may be "".
func SigningRecordIn(dir string) SigningRecord {
	if dir == "" {
		return ""
	}
	return SigningRecord(filepath.Join(dir, "signing.json"))
}

// Read returns an empty record if the file is missing or damaged. The host then requires the signatures of all its secrets.
func (r SigningRecord) Read() rotation.Signing {
	record, _ := atomicfile.ReadJSON[rotation.Signing](string(r))
	return record
}

// Save writes the record, unless the file already has it.
func (r SigningRecord) Save(record rotation.Signing) error {
	return atomicfile.WriteJSON(string(r), record, privateMode)
}
