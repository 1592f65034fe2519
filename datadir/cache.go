package datadir

import "fmt"

// inspectionCache holds results of earlier inspections, so that a Reader need not read most of the data
// again after the files have changed.
type inspectionCache struct {
	// segments is the number of WAL segments, not counting the last one. files is their fingerprint if the
	// data was intact, and "" otherwise.
	segments int
	files    string

	// who caches the members of a running etcd. It is valid as long as the member list in the database,
	// formatted as a string, equals listed.
	listed  string
	members membership
}

// inspect inspects the data, and takes a shortcut if data that was intact has been continued with a
// snapshot in a new segment, as after a recovery. It then skips the unchanged segments and the check of
// the database pages.
func (e *inspectionCache) inspect(p *memberDirs, segments []string) (found inspectionResult, err error) {
	if n := e.segments; e.files != "" && n+1 < len(segments) && p.fingerprintOf(segments[:n], nil) == e.files {
		known := *p
		known.pagesChecked = true
		found, err = known.inspect(segments[n:])
	}
	complete := len(segments) - 1
	files := p.fingerprintOf(segments[:complete], nil)
	if found.intact == nil {
		found, err = p.inspect(segments)
	}
	e.segments, e.files = complete, files
	if found.intact == nil {
		e.files = ""
	}
	return found, err
}

// whileRunning is inspection.whileRunning with a cache.
func (e *inspectionCache) whileRunning(i *inspection) membership {
	listed := fmt.Sprint(i.db.version, i.db.members, i.db.removed)
	if listed == e.listed {
		return e.members
	}
	who, final := i.whileRunning()
	if final {
		e.listed, e.members = listed, who
	}
	return who
}
