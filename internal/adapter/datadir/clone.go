package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host that was cloned from the disk of another has the data of a member that still runs on the original host.
// Its start is refused while the original answers. The copy record keeps that finding, because the clone would
// otherwise start as soon as the original reboots.

// copyRecordFile holds the joiner.CopyRecord. It is inside member/, so that it disappears when the data is archived
// or deleted.
const copyRecordFile = "member/elastic-etcd-copy.json"

// storedCopy is a stored format.
type storedCopy struct {
	Cluster    joiner.ID `json:"cluster"`
	Member     joiner.ID `json:"member"`
	OriginalAt string    `json:"original_at"`
}

// RecordCopy records that the data d is a copy of that of the member which answers at d.OriginalAt.
func RecordCopy(dataDir string, d joiner.Disk) error {
	return withLock(dataDir, "record that the data is a copy", func(root *os.Root) error {
		return writeJSON(root, copyRecordFile, storedCopy{d.ClusterID, d.MemberID, d.OriginalAt})
	})
}

// readCopyRecord returns nil unless the record is about the data d. A damaged record still counts, because the file
// is created only after the original has answered.
func readCopyRecord(data *os.Root, dataDir string, d joiner.Disk) *joiner.CopyRecord {
	if data == nil || !hasFile(data, copyRecordFile) {
		return nil
	}

	record := &joiner.CopyRecord{OriginalAt: "another address", File: filepath.Join(dataDir, copyRecordFile)}
	var stored storedCopy
	if b, err := readFile(data, copyRecordFile); err != nil || json.Unmarshal(b, &stored) != nil {
		return record
	}

	if stored.Cluster != d.ClusterID || stored.Member != d.MemberID {
		return nil
	}
	record.OriginalAt = stored.OriginalAt
	return record
}
