package decisionlog

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/history"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// The history has two subdirectories, each with its own size limit. Otherwise a host that is refused every few seconds
// would soon push out the record of why a member was removed.
const (
	Changes = "changes" // steps that change a membership or move data
	Ends    = "ends"    // the last decision of each run
)

// ring returns the file store for one part of the history, Changes or Ends. The number of files is kept small, because
// each write reads the sizes of all files, and a join writes seven times.
func ring(dir, part string) history.Ring {
	return history.Ring{Dir: filepath.Join(dir, part), Files: 60, Bytes: MaxBytes}
}

// Files returns the paths of all records in dir. A missing directory is not an error.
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
