package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// segment is the content of the first records of a WAL file.
type segment struct {
	member, cluster joiner.ID
	damage          string // why the IDs cannot be read
	locked          bool   // an etcd has it open
}

// readSegment reads the first records. It returns an error if the file cannot be read.
// Invalid content is returned as damage.
func readSegment(dir *os.Root, name string) (segment, error) {
	f, info, err := openLinked(dir, name)
	if errors.Is(err, errNotRegular) || errors.Is(err, ErrLink) || errors.Is(err, fs.ErrNotExist) { // or etcd has just purged it
		return segment{damage: err.Error()}, nil
	}

	if err != nil {
		return segment{}, err
	}
	defer f.Close()

	s := segment{locked: locked(f, info)}
	member, cluster, err := raftlog.ReadIDs(f)
	if err != nil {
		s.damage = err.Error()
	}

	s.member, s.cluster = joiner.ID(member), joiner.ID(cluster)
	return s, nil
}
