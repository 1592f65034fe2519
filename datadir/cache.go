package datadir

import "fmt"

// inspectionCache holds results of earlier inspections, so that a Reader need not read most of the data
// again after the files have changed.
type inspectionCache struct {
	// completeSegments is the number of WAL segments, not counting the last one. fingerprint is their
	// fingerprint if the data was intact, and "" otherwise.
	completeSegments int
	fingerprint      string

	// members caches the members of a running etcd. It is valid as long as the member list in the database,
	// formatted as a string, equals dbMemberList.
	dbMemberList string
	members      membership
}

// inspect inspects the data. If the data was intact at the last inspection and a WAL segment has been added
// since, it first tries a shortcut that skips the unchanged segments and the check of the database pages. The
// shortcut succeeds if the remaining segments record the snapshot that etcd loads, as they do after a
// recovery.
func (e *inspectionCache) inspect(p *memberDirs, segments []string) (found inspectionResult, err error) {
	if n := e.completeSegments; e.fingerprint != "" && n+1 < len(segments) && p.fingerprintOf(segments[:n], nil) == e.fingerprint {
		known := *p
		known.pagesChecked = true
		found, err = known.inspect(segments[n:])
	}
	complete := len(segments) - 1
	files := p.fingerprintOf(segments[:complete], nil)
	if found.intact == nil {
		found, err = p.inspect(segments)
	}
	e.completeSegments, e.fingerprint = complete, files
	if found.intact == nil {
		e.fingerprint = ""
	}
	return found, err
}

// membershipWhileRunning is inspection.membershipWhileRunning with a cache.
func (e *inspectionCache) membershipWhileRunning(i *inspection) membership {
	listed := fmt.Sprint(i.db.version, i.db.members, i.db.removed)
	if listed == e.dbMemberList {
		return e.members
	}
	members, final := i.membershipWhileRunning()
	if final {
		e.dbMemberList, e.members = listed, members
	}
	return members
}
