package backup

import (
	"encoding/json"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/joiner"
)

// RecordKey is the etcd key of the Record. It has no lease, because each leader change would extend the lease.
var RecordKey = records.GroupSnapshot.Name

// Record says when a member of a group last saved a snapshot, and whether it has uploaded it. doctor reads from it
// whether a group uploads.
//
// It is a stored format. It is not signed, because a forged record can only suppress such additional snapshots, and mislead doctor.
type Record struct {
	// Cluster keeps a restored cluster from relying on the record that came with its snapshot.
	Cluster joiner.ID `json:"cluster"`
	Saved   time.Time `json:"saved"`
	// Secrets are the IDs of the secrets that the host had, each of which signs a snapshot in a bucket.
	Secrets []string `json:"secrets,omitempty"`
	Upload  Upload   `json:"upload,omitempty"`
}

// Upload says whether the snapshot of a Record has left its host. It is empty if that is unknown.
type Upload string

// The values of Upload.
const (
	UploadDone Upload = "done" // to a bucket, or by the program of --run
	UploadNone Upload = "none" // the host has neither
)

// uploadTTL lets the record of a former group expire, because fixed hosts never replace it. A group does so every day.
const uploadTTL = 52 * time.Hour

// LastUpload returns the Upload of a stored record, or "" if the value is not a recent record of this cluster.
func LastUpload(value []byte, cluster joiner.ID, now time.Time) Upload {
	var r Record
	if json.Unmarshal(value, &r) != nil || r.Cluster != cluster || now.Sub(r.Saved) > uploadTTL {
		return ""
	}
	return r.Upload
}

// Value returns the stored form.
func (r Record) Value() []byte {
	value, _ := json.Marshal(r) // cannot fail: it has only strings and a time of this century
	return value
}
