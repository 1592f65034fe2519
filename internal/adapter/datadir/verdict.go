package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// inspectionResult is the result of an inspection: whether the data is intact, damaged or not checked, and
// what it contains. doc.go lists the rules.
type inspectionResult struct {
	members        membership
	last           uint64         // the last entry of the WAL, 0 if not known
	lastTerm       uint64         // see joiner.Disk
	storageVersion joiner.Version // see joiner.Disk
	clusterVersion joiner.Version // see joiner.Disk
	downgrading    bool           // see joiner.Disk
	lostPromotions int            // see lostPromotions
	commit         uint64         // see joiner.Disk
	unused         bool           // see joiner.Disk
	damage         string         // why etcd would crash
	warning        string         // what is unusual or unchecked, and left for etcd to judge
	intact         *inspection    // nil unless all data was read and is intact. Its directories are closed
}

func (m *memberDirs) inspect(segments []string) (inspectionResult, error) {
	i, err := m.examine(segments)
	switch {
	case errors.Is(err, fs.ErrNotExist): // an etcd started and purges old files
		return inspectionResult{}, nil
	case isUnchecked(err):
		return inspectionResult{
			members:        i.approximateMembership(),
			storageVersion: i.db.storageVersion,
			clusterVersion: i.db.clusterVersion,
			warning:        err.Error(),
		}, nil
	case isDamage(err):
		return inspectionResult{
			members:        i.approximateMembership(),
			storageVersion: i.db.storageVersion,
			clusterVersion: i.db.clusterVersion,
			damage:         err.Error(),
		}, nil
	case err != nil:
		return inspectionResult{}, err
	}

	return inspectionResult{
		members:        i.membership(),
		last:           i.lastWALIndex(),
		lastTerm:       i.lastWALTerm(),
		commit:         i.log.Commit,
		storageVersion: i.db.storageVersion,
		clusterVersion: i.db.clusterVersion,
		downgrading:    i.db.downgrading,
		lostPromotions: i.lostPromotions(),
		unused:         i.isUnused(),
		warning:        i.aheadWarning(),
		intact:         i,
	}, nil
}

// damaged is the error for damage that would crash etcd.
type damaged string

func (d damaged) Error() string { return string(d) }

func isDamage(err error) bool {
	_, is := errors.AsType[damaged](err)
	return is
}

func damagef(format string, args ...any) error { return damaged(fmt.Sprintf(format, args...)) }

// unchecked is the error for data that was not read completely. It does not mean that the data is damaged.
type unchecked string

func (u unchecked) Error() string { return "the data is not checked: " + string(u) }

func isUnchecked(err error) bool {
	_, is := errors.AsType[unchecked](err)
	return is
}

func uncheckedf(format string, args ...any) error { return unchecked(fmt.Sprintf(format, args...)) }

// isTestedVersion reports whether this package's rules for damaged data (see doc.go) were tested against real
// servers of a version. Another version might start on data that makes the tested ones crash. An unknown
// version is treated as tested.
func isTestedVersion(v joiner.Version) bool {
	return !v.Known() || slices.Contains(joiner.SupportedVersions(), v)
}
