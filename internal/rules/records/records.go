// Package records lists everything that the hosts of a cluster share: the keys in etcd, the objects in a bucket, and
// signed answers. Each row of table.go says who writes a record, who must have signed it, and what becomes of it.
//
// The code takes names, kinds and required signatures from the table, and the manual's tables are generated from it.
// TestRecords in e2e/suite/recovery checks each row against a real deletion and a real restore. The records are a stored
// format, so a name or a kind never changes.
//
// A record's fates are what happens to it when somebody deletes it, in a restore, in a rotation of the secret, and when
// a member is removed. The secret is the file that all hosts share, and from which they derive their signing keys.
// During a rotation a host has two. docs/reference/glossary.md explains the terms in the rows.
//
// # Add a shared record
//
// A new fact about a host needs no record: add it to hostinfo.Info or, if it must be signed, to clusterconf.Report.
//
//  1. Add a row to table.go, and run "go test ./internal/rules/records -update", which writes the manual's tables.
//  2. Write its logic with the row's Name and Kind, read a signed record with records.Verify, and put a sample into
//     testdata. If a restore only has to keep or delete the key, the row is enough.
//  3. Run "make suite SUITE=recovery RUN=TestRecords", which deletes and restores each row. If your record is written
//     again, the test fails until it runs your writer.
package records

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// Prefix begins the name of every record in etcd.
const Prefix = "_elastic-etcd/"

// Record is a row of the table.
type Record struct {
	Place Place
	// Name is a key, or a prefix of keys if it ends with a slash. In a bucket, it is the fixed part of the objects' names.
	Name string
	// Glob matches the paths of the objects in a bucket, if Name is only a part of them.
	Glob string
	// Writer and Content describe the record in Markdown, with links that are relative to docs/reference. The manual
	// shows only the Content of a record that has no name, and refers to table.go for the others.
	Writer, Content string
	Leased          bool

	Signatures Signatures
	Kind       signed.Kind // empty if the record is unsigned, or if package joiner signs it in a format of its own

	Deletion Deletion
	Restore  Restore
	Rotation Rotation // empty if the record is unsigned
	Removal  Removal
}

// Place is where a record is stored.
type Place int

// The places.
const (
	Etcd Place = iota
	Bucket
	NotStored // an answer from one host to another, so it has no name and no fate
)

// Signatures says which of the reader's secrets must have signed a record. Like the fates, its values are the manual's words.
type Signatures string

// The required signatures.
const (
	Unsigned   Signatures = "none"
	AnySecret  Signatures = "one"
	EachSecret Signatures = "each"
	// EachOnMembers is like AnySecret for Verify. The record's own rule requires the rest, because it knows who reads.
	EachOnMembers Signatures = "each, but one for a host that joins or restores"
)

// Deletion is the fate of a record that somebody has deleted.
type Deletion string

// The fates after a deletion.
const (
	Lost             Deletion = "is lost"
	BackByMaintain   Deletion = "`maintain` writes it again"
	BackWithTimeline Deletion = "`maintain` copies it back if `timeline` was deleted too"
	BackBySnapshot   Deletion = "the next snapshot writes it again"
	BackByWriter     Deletion = "its writer, while running, writes it again"
)

// Restore is what the command restore does to a record.
type Restore string

// The fates in a restore.
const (
	Kept    Restore = "is kept"
	Dropped Restore = "is deleted, as in a recovery"
	Renewed Restore = "is written for the new cluster"
)

// Rotation is the fate of a signed record when the secret is replaced.
type Rotation string

// The fates in a rotation.
const (
	SignedAgain    Rotation = "`maintain` signs it again"
	SignedNextTime Rotation = "is signed at its next write"
	KeepsOldSecret Rotation = "needs the former secret"
)

// Removal is the fate of a record when the member that it is about is removed.
type Removal string

// The fates after the removal of a member.
const (
	Stays            Removal = "stays"
	PrunedByMaintain Removal = "`maintain` deletes it"
	PrunedByUpload   Removal = "the next upload deletes it"
)

var table []*Record

// row adds a record to the table, so that none can be declared without being listed.
func row(r *Record) *Record {
	table = append(table, r)
	return r
}

// All returns the rows in the order of the table.
func All() []*Record { return slices.Clone(table) }

// CopiedWithTimeline returns the keys and prefixes that each host keeps a copy of, in addition to the timeline.
func CopiedWithTimeline() []string {
	return keysWhere(func(r *Record) bool { return r.Deletion == BackWithTimeline })
}

// DroppedByRestore returns the keys that a restore or a recovery deletes.
func DroppedByRestore() []string {
	return keysWhere(func(r *Record) bool { return r.Restore == Dropped })
}

func keysWhere(isWanted func(*Record) bool) (names []string) {
	for _, r := range table {
		if r.Place == Etcd && isWanted(r) {
			names = append(names, r.Name)
		}
	}
	return names
}

// Find returns the first row that matches a key or the path of an object, or nil.
func Find(place Place, name string) *Record {
	for _, r := range table {
		if r.Place == place && r.matches(name) {
			return r
		}
	}
	return nil
}

func (r *Record) matches(name string) bool {
	switch {
	case r.Glob != "":
		isMatch, _ := path.Match(r.Glob, name) // the patterns are well-formed
		return isMatch
	case strings.HasSuffix(r.Name, "/"):
		return strings.HasPrefix(name, r.Name)
	}
	return name == r.Name
}

// String returns what the manual calls the record.
func (r *Record) String() string { return cmp.Or(r.Glob, r.Name, string(r.Kind)) }

// Verify decodes the stored form of a record, and returns an error unless it has the signatures that its row requires. With
// the error, it returns what the value claims, as signed.VerifyJSON does.
func Verify[T any](keys signed.Keys, r *Record, stored []byte) (T, error) {
	if r.Signatures == EachSecret {
		return signed.VerifyJSONWithAll[T](keys, r.Kind, stored)
	}
	return signed.VerifyJSON[T](keys, r.Kind, stored)
}
