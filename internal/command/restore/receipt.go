package restore

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// repeatWindow is how long the same command counts as a repetition. Someone who runs it later wants to go back to the
// snapshot again, and must not be told that this has succeeded.
const repeatWindow = time.Hour

// receipt returns what this restore records with its data. The parameter d is the old data.
func (r Restore) receipt(s settings.Settings, d joiner.Disk) datadir.Receipt {
	receipt := datadir.Receipt{Request: r.digest(s), Revision: r.Snapshot.Revision, Unrelated: s.Policy.Unrelated}
	for _, m := range s.Policy.FormerMembers(d) {
		receipt.Members = append(receipt.Members, joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return receipt
}

// digest identifies the snapshot, the moment, and all settings with which the restored data would differ.
func (r Restore) digest(s settings.Settings) string {
	p, sum := s.Policy, sha256.New()
	fmt.Fprintln(sum, r.Snapshot.Checksum, r.Snapshot.Revision, r.AsIs, p.Restore.Cluster,
		p.Name, p.PeerURLs, p.Group, p.Unrelated, s.Sources.Bootstrap.Token, s.CAs.String(), s.Next.Quota().Bytes)
	if r.Bump != nil {
		fmt.Fprintln(sum, *r.Bump)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// repeats reports whether the data d, which has the receipt stored, is the result of the same command a short while ago.
// If etcd has run on it and was stopped, the operator wants to go back to the snapshot once more.
func repeats(request string, stored datadir.Receipt, d joiner.Disk, now time.Time) bool {
	isCurrent := d.NeverStarted || d.Running
	return stored.Request == request && isCurrent && now.Sub(d.Restore.Time).Abs() < repeatWindow
}

// isNewHost reports whether a data directory has no trace of an earlier member.
func isNewHost(d joiner.Disk) bool {
	isEmpty := d.State == joiner.DiskFresh || d.NeverStarted
	return isEmpty && len(d.Archives) == 0 && d.Record == nil
}
