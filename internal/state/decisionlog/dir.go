package decisionlog

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/history"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// The history has two parts, each with its own limit, so that a host that is refused every few
// seconds does not push out the record of why a member was removed.
const (
	Changes = "changes" // steps that change a membership or move data
	Ends    = "ends"    // the last decision of each run
)

// ring returns one part of the history. It is limited to few files, because each write reads the
// sizes of all of them, and a join writes seven times.
func ring(dir, part string) history.Ring {
	return history.Ring{Dir: filepath.Join(dir, part), Files: 60, Bytes: MaxBytes}
}

// Files returns the paths of all files of the history in dir. A missing directory has none.
func Files(dir string) ([]string, error) {
	if dir == statedir.NoHistory {
		return nil, exit.Usagef("this host keeps no history (--history-dir=%s)", statedir.NoHistory)
	}
	var paths []string
	for _, part := range []string{Changes, Ends} {
		r := ring(dir, part)
		names, err := r.Names()
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, exit.Usagef("%w: run this as root", err)
		case err != nil:
			return nil, exit.Unexpected(err)
		}
		for _, name := range names {
			paths = append(paths, filepath.Join(r.Dir, name))
		}
	}
	return paths, nil
}
