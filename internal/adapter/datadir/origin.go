package datadir

import (
	"bytes"
	"encoding/json"
	"os"

	"github.com/sttts/elastic-etcd/joiner"
)

// originFile is the file in the data directory that holds the Origin.
const originFile = "elastic-etcd-origin.json"

// Origin says with which secrets a cluster's data was last started. A secret is shared by all hosts of a cluster,
// which derive their CA from it. It is stored with the data, because a data disk may outlive the system that has
// the configuration and the certificates.
type Origin struct {
	Cluster joiner.ID `json:"cluster"`
	Secrets []string  `json:"secrets"` // their IDs, which are public
}

// RecordOrigin writes the origin into an existing data directory, unless it is already there.
func RecordOrigin(dataDir string, o Origin) error {
	b, err := json.Marshal(o)
	if err != nil {
		return wrap("record the origin of the data", err)
	}
	b = append(b, '\n')
	return withLock(dataDir, "record the origin of the data", func(root *os.Root) error {
		if before, _ := readFile(root, originFile); bytes.Equal(before, b) {
			return nil
		}
		return writeFile(root, originFile, b)
	})
}

// ReadOrigin returns what RecordOrigin has written, or the zero value if that cannot be read.
func ReadOrigin(dataDir string) Origin {
	root, err := openDir(dataDir)
	if err != nil {
		return Origin{}
	}
	defer root.Close()
	var o Origin
	if b, err := readFile(root, originFile); err != nil || json.Unmarshal(b, &o) != nil {
		return Origin{}
	}
	return o
}
