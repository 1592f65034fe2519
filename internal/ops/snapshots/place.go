package snapshots

import (
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// Kind says what the argument of a command names.
type Kind int

// The kinds of places.
const (
	Stream    Kind = iota // standard input, a pipe, or a path that does not exist
	File                  // one snapshot, which may have a manifest beside it
	Name                  // one snapshot at this host's own place, as snapshot list shows it
	Directory             // with any number of snapshots
	Bucket                // the URL of the snapshots in a bucket, or of one of them
)

// Place is where a command looks for snapshots.
type Place struct {
	Kind    Kind
	Text    string // as the operator has typed it, or as it is configured
	IsTyped bool   // by the operator, so the snapshots may be those of any cluster
	IsOwn   bool   // it is this host's directory or bucket

	Snapshot string // the name in its store, if the place is a single snapshot
	store    string // the path or the URL of the store
}

// OwnPlace returns the place of this host's snapshots.
func OwnPlace(c backup.Config) Place {
	at := ParsePlace(c.ReadFrom(), c)
	at.IsTyped = false
	return at
}

// ParsePlace classifies the argument of a command. An invalid URL is reported when it is opened.
func ParsePlace(text string, c backup.Config) Place {
	isConfigured := text == c.ReadFrom()
	at := Place{Text: text, IsTyped: true, IsOwn: isConfigured || fspath.IsSameFile(text, c.Directory()), store: text}
	info, unreadable := os.Stat(text)
	_, absent := os.Lstat(text)

	switch {
	case bucket.IsURL(text):
		at.Kind = Bucket
		at.Snapshot = backup.NameInURL(text)
	case isConfigured:
		at.Kind = Directory // also before it exists
	case absent != nil && backup.NameInStore(text) != "":
		at.Kind = Name
		at.store, at.Snapshot = c.ReadFrom(), backup.NameInStore(text)
	case unreadable != nil || text == "-":
		at.Kind = Stream
	case info.IsDir():
		at.Kind = Directory
	default:
		at.store, at.Snapshot = filepath.Dir(text), filepath.Base(text)
		if info.Mode().IsRegular() {
			at.Kind = File
		}
	}

	return at
}

// HasSeveral reports whether a snapshot has to be chosen there.
func (p Place) HasSeveral() bool { return p.Kind != Stream && p.Snapshot == "" }

// IsPath reports whether the place can be read without any configuration.
func (p Place) IsPath() bool { return p.Kind != Bucket && p.Kind != Name }
