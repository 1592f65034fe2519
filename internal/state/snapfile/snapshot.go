// Package snapfile is the format of a snapshot file: etcd's database and its hash, optionally encrypted with age. It writes,
// reads and verifies one such file, and does not know where snapshots are kept.
//
// A manifest is the description that is stored beside a file, with its size and its digests. A segment is a file with
// changes that were saved after a snapshot. To rebuild a snapshot is to add such changes, and to rewind it is to remove
// its revisions after an earlier one.
//
// An error is damage (see IsDamage) if the file itself is at fault, so that another snapshot may work. A fault is the
// text of such an error without its subject, such as "is truncated". input.refuse puts the name of the file before it.
package snapfile

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Snapshot describes a snapshot file that has been checked, and is the output of -o json. The
// content of the file does not say when it was taken or from which cluster, so Time and Cluster
// come from its name. They are nil if it was renamed.
type Snapshot struct {
	File      string         `json:"file"`
	Time      *time.Time     `json:"time"`
	Cluster   *joiner.ID     `json:"cluster"`
	Revision  int64          `json:"revision"`
	Size      int64          `json:"size"`
	Encrypted bool           `json:"encrypted"`
	Etcd      joiner.Version `json:"etcd"` // the oldest version that can have written it
	Members   []Member       `json:"members"`
	Deleted   []string       `json:"deleted,omitempty"` // older snapshots that Save deleted

	// Compression is gzip, zstd, zip or empty. If it is set, Size is that of the unpacked snapshot, which a restore needs room for.
	Compression    string `json:"compression,omitempty"`
	CompressedSize int64  `json:"compressed_size,omitempty"`

	// LastRevision is the last one in the file. It is set only if Revision was chosen, as by --at.
	LastRevision int64 `json:"last_revision,omitempty"`
	// ChangesAfter is the revision of File, if the changes that were saved after it have been added.
	ChangesAfter int64 `json:"changes_after,omitempty"`
	// State is Revision with its time, which differs from Time after a rewind. Only a Source sets it.
	State format.State `json:"state,omitzero"`
	// Args are those of the Source that was read, after any fallback.
	Args []string `json:"-"`
	// Checksum is the hash at the end of the file.
	Checksum [sha256.Size]byte `json:"-"`

	// Listed has the same members as Members, with their client URLs.
	Listed []joiner.Member `json:"-"`
}

// IsRewound reports whether the file has changes after Revision.
func (s Snapshot) IsRewound() bool { return s.LastRevision > s.Revision }

// IsRebuilt reports whether changes were added. The database that a Source yields then has no hash at its end.
func (s Snapshot) IsRebuilt() bool { return s.ChangesAfter != 0 }

// Member is a member of the cluster at the time of a snapshot.
type Member struct {
	ID       joiner.ID `json:"id"`
	Name     string    `json:"name"`
	PeerURLs []string  `json:"peer_urls"`
}

// Describe returns the Snapshot for a checked file. It takes the time and the cluster from name.
func Describe(path, name string, found datadir.Snapshot, encrypted bool) Snapshot {
	s := Snapshot{File: path, Revision: found.Revision, Size: found.Size, Encrypted: encrypted, Etcd: found.Version, Members: []Member{}, Listed: found.Members}
	if n, ok := ParseName(name); ok {
		s.Time, s.Cluster = &n.At, &n.Cluster
	}
	for _, m := range found.Members {
		s.Members = append(s.Members, Member{m.ID, m.Name, m.PeerURLs})
	}
	return s
}

// MemberIDs returns the IDs of the members.
func (s Snapshot) MemberIDs() []joiner.ID {
	ids := make([]joiner.ID, len(s.Members))
	for i, m := range s.Members {
		ids[i] = m.ID
	}
	return ids
}

// Hosts counts the members with distinct peer URLs. The count can be lower than len(s.Members): after a
// restore by etcdctl 3.4, the database also lists the former members at the same addresses.
func (s Snapshot) Hosts() int {
	urls := map[string]bool{}
	for _, m := range s.Members {
		urls[strings.Join(m.PeerURLs, ",")] = true
	}
	return len(urls)
}

// LacksV2 is the note for a snapshot of an etcd that has the v2 API.
const LacksV2 = "snapshots do not contain the keys of the v2 API, if the cluster has any"

// DescribeSize returns the size, before and after any compression.
func (s Snapshot) DescribeSize() string {
	if s.Compression == "" || s.ChangesAfter != 0 {
		return format.Bytes(s.Size)
	}
	return fmt.Sprintf("%s (%s with %s)", format.Bytes(s.Size), format.Bytes(s.CompressedSize), s.Compression)
}

// DescribeRevision returns the revision, before and after any rewind or rebuild.
func (s Snapshot) DescribeRevision() string {
	switch {
	case s.ChangesAfter != 0:
		return fmt.Sprintf("%d (with the changes after %d)", s.Revision, s.ChangesAfter)
	case s.IsRewound():
		return fmt.Sprintf("%d (rewound from %d)", s.Revision, s.LastRevision)
	}
	return fmt.Sprint(s.Revision)
}

var (
	digestInName      = regexp.MustCompile(`-[0-9a-f]{8}\.db\.age$`)
	compressionInName = regexp.MustCompile(`\.(?:gz|zst|zip)(\.age)?$`)
)

// ParseName parses the name of a snapshot's file or object, which may have been compressed since, before or after its encryption.
func ParseName(name string) (snapdir.Name, bool) {
	name = compressionInName.ReplaceAllString(name, "$1")
	return snapdir.Parse(digestInName.ReplaceAllString(name, ".db.age"))
}
