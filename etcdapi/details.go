package etcdapi

import (
	"cmp"
	"strings"

	"github.com/coreos/go-semver/semver"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// detailsOf returns the status of an etcd 3 server. Before 3.4 some fields are zero.
func detailsOf(s *pb.StatusResponse) joiner.Details {
	storage, _ := ParseVersion(s.StorageVersion) // unknown before 3.6
	return joiner.Details{
		DBSize: max(s.DbSize, 0), DBInUse: max(s.DbSizeInUse, 0), DBQuota: s.DbSizeQuota,
		Committed: s.RaftIndex, Applied: s.RaftAppliedIndex,
		StorageVersion: storage,
	}
}

// mergeDetails merges the details in this answer into those known from earlier answers of the same member. A
// peer port reports only the version.
func (a answer) mergeDetails(known joiner.Details) joiner.Details {
	version, ends := cmp.Or(a.serverText, known.Version), earliest(a.certificateExpiry, known.CertificateEnds)
	if a.status != (joiner.Details{}) {
		known = a.status
	}
	known.Version, known.CertificateEnds = version, ends
	return known
}

// maxVersion is longer than any version of etcd.
const maxVersion = 32 // bytes

// displayVersion returns a version for display, such as 3.6.16 or 3.7.0-rc.1. It returns "" if
// the text is not a version.
func displayVersion(s string) string {
	s = strings.TrimPrefix(strings.TrimSpace(s), "v")
	if _, err := semver.NewVersion(s); err != nil || len(s) > maxVersion {
		return ""
	}
	return s
}
