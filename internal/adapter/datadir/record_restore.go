package datadir

import (
	"cmp"
	"os"

	"github.com/sttts/elastic-etcd/joiner"
)

// RecordForRestore is like RecordRun, for a host that gives up its data because another host restores a snapshot.
// The record then counts for every list of initial members, whatever its token, so that this host does not
// bootstrap a second cluster. If token is "" or member is 0, the value of the earlier record is kept.
func RecordForRestore(dataDir, token string, member joiner.ID) error {
	made, err := makeDir(dataDir)
	if err != nil {
		return wrap("create data directory", err)
	}
	defer made.Close()

	return withLock(dataDir, "record that this host waits for a restore", func(root *os.Root) error {
		earlier, err := loadRecord(root)
		if err != nil {
			return err
		}

		r := joiner.BootstrapRecord{Token: token, MemberID: member, Spent: true, ForRestore: true}
		if earlier != nil {
			r.Token = cmp.Or(token, earlier.Token)
			r.MemberID = cmp.Or(member, earlier.MemberID)
		}
		return writeJSON(root, recordFile, &r)
	})
}
