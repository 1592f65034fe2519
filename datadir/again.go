package datadir

import "fmt"

// earlier is what spares a Reader most of the data once the files have changed.
type earlier struct {
	// segments counts all but the last one, and files is their fingerprint if the data was intact.
	segments int
	files    string

	// who are the members of a running etcd as long as its database lists these.
	listed string
	who    roster
}

// inspect does not read all again if intact data has gone on with a snapshot in a new segment, as
// after a recovery has been carried out. It leaves out the segments that have not changed, and the
// pages of the database.
func (e *earlier) inspect(p *place, segments []string) (found finding, err error) {
	if n := e.segments; e.files != "" && n+1 < len(segments) && p.fingerprintOf(segments[:n], nil) == e.files {
		known := *p
		known.pagesChecked = true
		found, err = known.inspect(segments[n:])
	}
	complete := len(segments) - 1
	files := p.fingerprintOf(segments[:complete], nil)
	if found.sound == nil {
		found, err = p.inspect(segments)
	}
	if e.segments, e.files = complete, files; found.sound == nil {
		e.files = ""
	}
	return found, err
}

// whileRunning works like that of an inspection.
func (e *earlier) whileRunning(i *inspection) roster {
	listed := fmt.Sprint(i.db.version, i.db.members, i.db.removed)
	if listed == e.listed {
		return e.who
	}
	who, final := i.whileRunning()
	if final {
		e.listed, e.who = listed, who
	}
	return who
}
