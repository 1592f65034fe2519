package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/joiner"
)

// receiptFile is the file in member/ that holds the Receipt.
const receiptFile = "elastic-etcd-receipt.json"

// Receipt is what a restore records for the first start of etcd, and for a repetition of the command.
type Receipt struct {
	Request  string `json:"request"`  // a digest of the snapshot, and of the settings that shaped the data
	Revision int64  `json:"revision"` // of the snapshot
	// Members are the former members, whose hosts may restore a snapshot too.
	Members   []joiner.Member `json:"members,omitempty"`
	Unrelated []string        `json:"unrelated,omitempty"` // see joiner.Policy
	// Last is the index of the last log entry that the restore wrote, and is set by Site.Finish. etcd adds an entry when it
	// becomes leader, so data whose log still ends there has never acknowledged a write.
	Last uint64 `json:"last"`
}

func (r Receipt) write(root *os.Root, member string) error {
	return writeJSON(root, filepath.Join(member, receiptFile), r)
}

// ReadReceipt returns the receipt of the restore that created the data, or the zero value if none can be read.
func ReadReceipt(dataDir string) Receipt {
	member, _ := openDirIfAny(filepath.Join(dataDir, "member"))
	if member == nil {
		return Receipt{}
	}
	defer member.Close()
	var r Receipt
	if b, err := readFile(member, receiptFile); err != nil || json.Unmarshal(b, &r) != nil {
		return Receipt{}
	}
	return r
}
