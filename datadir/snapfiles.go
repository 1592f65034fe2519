package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

type snapFile struct {
	path string
	raftlog.Snapshot
	version       joiner.Version // of the cluster at the time of the snapshot
	broken        error          // why etcd skips it
	whyUnreadable string         // why this package cannot read the file, although etcd might
}

// snapName is how etcd names a snapshot file: by its term and index.
var snapName = regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.snap$`)

// snapshots lists the snapshot files, newest first. etcd tries every *.snap. Files whose names do not match
// snapName come last here, because they are an operator's copies, or backups of the database.
func (p *memberDirs) snapshots() ([]string, error) {
	list, err := names(p.snap, ".snap")
	if err != nil {
		return nil, wrap("data directory", err)
	}
	slices.Reverse(list)
	others := slices.DeleteFunc(slices.Clone(list), snapName.MatchString)
	return append(slices.DeleteFunc(list, func(name string) bool { return !snapName.MatchString(name) }), others...), nil
}

func (p *memberDirs) readSnapshot(name string) (snapFile, error) {
	s := snapFile{path: filepath.Join(p.snapDir(), name)}
	f, info, err := p.openSnap(name)
	switch {
	case errors.Is(err, ErrLink):
		s.whyUnreadable = err.Error()
		return s, nil
	case errors.Is(err, errNotRegular), errors.Is(err, fs.ErrNotExist):
		s.broken = err
		return s, nil
	case err != nil:
		return s, wrap("data directory", err)
	}
	defer f.Close()
	s.Snapshot, s.broken = raftlog.ReadSnapshot(f, info.Size())
	if errors.Is(s.broken, raftlog.ErrTooMuch) {
		s.whyUnreadable = fmt.Sprintf("%q exceeds a limit of elastic-etcd", s.path)
	}
	s.version, _ = parseVersion(s.Store.Version)
	return s, nil
}
