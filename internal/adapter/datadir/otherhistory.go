package datadir

import (
	"encoding/json"
	"os"

	"github.com/sttts/elastic-etcd/joiner"
)

// etcd derives all IDs from the initial members, so a second bootstrap at the same addresses gives the same IDs. A
// disk of the first cluster then has "another history": the IDs of a member, but different data. Package joiner
// refuses to start etcd on it, and describes the difference in a text, the "proof". This file stores that text,
// because the host would otherwise start as soon as no quorum answers, as after a power cut.

// otherHistoryFile keeps joiner.Disk.OtherHistory. It is inside member/, so that it disappears when the data is
// archived or deleted.
const otherHistoryFile = "member/elastic-etcd-other-history.json"

// storedProof is the stored format of the record. It applies only while the log ends with the entry Last. If the
// log has grown, an operator has recovered the cluster from this data or has started etcd anyway, and the leader
// may have replaced the database since.
type storedProof struct {
	Cluster    joiner.ID `json:"cluster"`
	Member     joiner.ID `json:"member"`
	Last       uint64    `json:"last"`
	Difference string    `json:"difference"`
}

// RecordOtherHistory records the proof that the data d has another history than its cluster. If proof is "", it
// deletes the record.
func RecordOtherHistory(dataDir string, d joiner.Disk, proof string) error {
	return withLock(dataDir, "record whether the data has the history of its cluster", func(root *os.Root) error {
		if proof == "" {
			return remove(root, otherHistoryFile)
		}
		return writeJSON(root, otherHistoryFile, storedProof{d.ClusterID, d.MemberID, d.Last, proof})
	})
}

// readOtherHistory returns "" unless the record is about the data d. A damaged record still counts, because the
// file is created only after a difference was found.
func readOtherHistory(data *os.Root, d joiner.Disk) (proof string) {
	if d.Running || !hasFile(data, otherHistoryFile) {
		return ""
	}

	var stored storedProof
	b, err := readFile(data, otherHistoryFile)
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err != nil || stored.Difference == "" {
		return "an earlier start has recorded that in " + otherHistoryFile + ", which cannot be read"
	}

	if stored != (storedProof{d.ClusterID, d.MemberID, d.Last, stored.Difference}) {
		return ""
	}
	return stored.Difference
}
