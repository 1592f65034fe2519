package datadir

import "github.com/sttts/elastic-etcd/joiner"

// ReadMembers returns the member that a data directory belongs to, and the other members, as its database
// lists them. It is much faster than Read, because it checks nothing and skips the end of the log. The
// results may therefore lack the latest change. They are zero if anything cannot be read.
func ReadMembers(dataDir, walDir string) (self joiner.Member, others []joiner.Member) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return self, nil
	}
	defer p.close()
	segments, err := p.segments()
	if err != nil || len(segments) == 0 {
		return self, nil
	}
	d, err := p.readWAL(segments)
	if err != nil || d.State != joiner.DiskData {
		return self, nil
	}
	for _, m := range p.runningMembership(new(inspectionCache)).list() {
		if m.ID == d.MemberID {
			self = m
		} else {
			others = append(others, m)
		}
	}
	return self, others
}
