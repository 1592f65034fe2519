package decisionlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/history"
	"github.com/sttts/elastic-etcd/internal/exit"
)

const (
	DefaultDir = "/var/lib/elastic-etcd/history" // only root can write there
	Off        = "no"
)

// Dir returns the directory that -history-dir selects, "" = keep nothing. Other users
// than root have no history by default: the home of an etcd user is often its data dir.
func Dir(dir string) string {
	if dir == Off || dir == DefaultDir && os.Geteuid() != 0 {
		return ""
	}
	return dir
}

// The parts of the history. A host that is refused every few seconds must not push out
// why a member was removed.
const (
	Changes = "changes" // steps that change a membership or move data
	Ends    = "ends"    // the last decision of each run
)

// ring returns a part of the history. Each write looks at the sizes of all files, and a
// join writes seven times.
func ring(dir, part string) history.Ring {
	return history.Ring{Dir: filepath.Join(dir, part), Files: 60, Bytes: MaxBytes}
}

// Files lists the files of the history. Without a directory there are none.
func Files(dir string) ([]string, error) {
	if dir == Off {
		return nil, exit.Usagef("this host keeps no history (-history-dir=%s)", Off)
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
