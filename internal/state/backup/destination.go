package backup

import (
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// noBucket is the value of --bucket that keeps the snapshots out of the token's bucket.
const noBucket = "no"

// Destination has the settings that decide where snapshots are uploaded.
type Destination struct {
	Bucket    string // --bucket
	Token     string // --discovery
	Encrypted bool   // there is a recipient
	Program   string // --run
}

// ConfiguredDestination returns the Destination that the variables of a host set.
func ConfiguredDestination(env environ.Vars) Destination {
	value := func(flag string) string { return env.Get(environ.OfFlag(flag)) }
	return Destination{Bucket: value("snapshot-bucket"), Token: value("discovery"), Encrypted: value("snapshot-recipient") != "", Program: value("snapshot-run")}
}

// Uploads reports whether there is a usable bucket or a program.
func (d Destination) Uploads() bool {
	at, _ := d.Location()
	return at != nil || d.Program != ""
}

// Report describes the destination of a host that saves its snapshots in dir, without reading it.
func (d Destination) Report(dir string) catalog.BackupReport {
	r := catalog.BackupReport{Kind: catalog.ToDirectory, Place: dir, Encrypts: d.Encrypted, DeclinesBucket: d.Bucket == noBucket}
	switch {
	case d.URL() != "":
		at, _ := bucket.Parse(d.URL()) // Location reports an invalid URL
		at, _ = splitLocation(at)
		r.Kind, r.Place, r.PlaceID = catalog.ToBucket, at.Bucket, snapfile.Sum([]byte(at.Path()))[:16]
	case d.Program != "":
		r.Kind, r.Place = catalog.ToProgram, d.Program
	}
	return r
}

// URL returns the URL of the bucket, which may be invalid, or "" if there is none.
func (d Destination) URL() string {
	switch {
	case d.Bucket == noBucket:
		return ""
	case d.Bucket == "" && d.Encrypted && bucket.IsURL(d.Token):
		return d.Token
	}
	return d.Bucket
}

// Location returns the bucket, or nil if there is none. A token's bucket is used only for encrypted snapshots, whereas
// a bucket that the operator has named is an error without a recipient.
func (d Destination) Location() (*bucket.Location, error) {
	url := d.URL()
	if url == "" {
		return nil, nil
	}
	at, err := bucket.Parse(url)
	_, name := splitLocation(at)
	switch {
	case err != nil:
		return nil, exit.Usagef("the bucket for snapshots: %w", err).About("snapshot-bucket")
	case name != "":
		return nil, exit.Usagef("the bucket for snapshots must be a directory, but its URL ends in the name of a file").About("snapshot-bucket")
	case !d.Encrypted:
		return nil, exit.Usagef("only encrypted snapshots are uploaded to a bucket: %s", recipientHint).About("snapshot-bucket")
	}
	return &at, nil
}

var recipientHint = "set " + environ.OfFlag("snapshot-recipient") + " to a public key from age-keygen"

// Warning says that the token's bucket gets no snapshots because they are not encrypted, or is "".
func (d Destination) Warning() string {
	if d.Bucket != "" || d.Encrypted || !bucket.IsURL(d.Token) {
		return ""
	}
	return "snapshots are not uploaded to the bucket of the token, because they are not encrypted: " + recipientHint +
		", or set " + environ.OfFlag("snapshot-bucket") + "=" + noBucket
}
