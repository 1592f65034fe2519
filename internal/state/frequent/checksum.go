package frequent

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// The writer relies on its indexes when it deletes files, and JSON with one wrong letter is often still valid. So each
// index ends with a checksum of the bytes before it. A stored index may lack that key.

const checksumKey = `,"checksum":`

// withChecksum adds the checksum to a JSON object that is not empty.
func withChecksum(object []byte) []byte {
	fields := bytes.TrimSuffix(object, []byte("}"))
	return append(slices.Clip(fields), checksumOf(fields)...)
}

// hasRightChecksum is false for a file that has none.
func hasRightChecksum(stored []byte) bool {
	end := bytes.LastIndex(stored, []byte(checksumKey))
	return end > 0 && string(stored[end:]) == checksumOf(stored[:end])
}

// checksumOf returns the end of a file that begins with these fields.
func checksumOf(fields []byte) string {
	return fmt.Sprintf("%s%q}", checksumKey, snapfile.Sum(fields)[:16])
}
