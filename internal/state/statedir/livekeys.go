package statedir

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// LiveKeys says how much of a nearly full database its current keys take. To find that out, maintain has to read them all.
type LiveKeys struct {
	Revision int64     `json:"revision"`
	InUse    int64     `json:"in_use"` // bytes of the database at that revision
	Size     int64     `json:"size"`   // bytes
	Time     time.Time `json:"time"`
}

// LiveKeysFile keeps the last LiveKeys. The zero value stores nothing.
type LiveKeysFile string

// LiveKeysFileOf returns the file for a value of --history-dir.
func LiveKeysFileOf(setting string) LiveKeysFile {
	return LiveKeysFile(inHistory(setting, "live-keys.json"))
}

// Read returns the zero value if the file is missing or damaged.
func (f LiveKeysFile) Read() LiveKeys {
	last, _ := atomicfile.ReadJSON[LiveKeys](string(f))
	return last
}

// Save replaces the file.
func (f LiveKeysFile) Save(m LiveKeys) error {
	if f == "" || f.Read() == m {
		return nil
	}
	return atomicfile.WriteJSON(string(f), m, publicMode)
}

// Delete succeeds if there is no file.
func (f LiveKeysFile) Delete() error {
	if f.Read() == (LiveKeys{}) {
		return nil
	}
	return atomicfile.Remove(string(f))
}
