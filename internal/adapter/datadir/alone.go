package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// MakeAlone carries out the recorded recovery plan: it makes this host's member the only member of its
// cluster, and commits the member's whole log. The parameter mark is the recovery marker, the key that names
// the members which the recovery leaves behind. etcd must not be running. A single rename switches to the new
// data (see continuation), so after a crash another call either does all the work or finds it done. Finally
// it marks the plan as carried out in the recovery record.
//
// etcd 3 then has the recovery marker from the moment it starts, and its revision, index and term jump
// ahead. It rejects writes until the alarm joiner.RecoveryAlarm is cleared. For etcd 2.3, only the
// removals of the other members are appended to the WAL. If a crash leaves them incomplete, another call
// writes them again.
//
// It does not reread data that Read has found to be intact.
func (r *Reader) MakeAlone(dataDir, walDir string, mark joiner.RecoveryMarker) error {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return err
	}
	defer p.close()

	return withLock(filepath.Join(dataDir, "member"), "make the member the only one", func(root *os.Root) error {
		record, err := loadRecovery(root)
		if err != nil || record == nil || record.Plan != mark.Plan {
			return cmp.Or(err, errCancelled)
		}
		if err := r.makeAlone(p, mark); err != nil {
			return err
		}
		if err := remove(root, departureFile); err != nil || record.CarriedOut {
			return err
		}
		record.CarriedOut = true
		return saveRecovery(root, *record)
	})
}

func (r *Reader) makeAlone(p *memberDirs, mark joiner.RecoveryMarker) error {
	s, err := r.newContinuation(p, joiner.RecoveryMarkerKey, mark)
	switch {
	case err != nil || s.isOnlyMember(s.self):
		return err
	case s.log.Padded():
		return s.recover()
	}

	_, others, err := s.changesToBeOnlyVoter(s.self, false)
	if err != nil {
		return err
	}

	tail, err := s.log.Alone(s.last, nil, others)
	if err != nil {
		return err
	}

	return p.append(tail, s.unchanged, func() error { return nil })
}

// isOnlyMember reports whether, according to the log, self is the only member and no membership change is
// uncommitted.
func (i *inspection) isOnlyMember(self joiner.ID) bool {
	r, pending, ok := i.committedMembership()
	return ok && len(pending)+len(r.others(self)) == 0
}

var errOwnRemoval = errors.New("its log contains the removal of this member")

// changesToBeOnlyVoter returns the changes that must follow the whole log to leave self as the only voter: its
// promotion if it is a learner, and the members to remove. The parameter reinstates is true if the removal of
// self is being undone.
func (i *inspection) changesToBeOnlyVoter(self joiner.ID, reinstates bool) (promotion []byte, others []uint64, err error) {
	r, pending, ok := i.committedMembership()
	if !ok {
		return nil, nil, errTooManyChanges
	}

	for _, c := range pending { // the recovery commits the whole log, including these
		r.apply(c)
	}

	m, listed := r.members[self]
	if !listed && !reinstates {
		return nil, nil, errOwnRemoval
	}

	if !listed { // its removal is being undone. If it is a voter, etcd just rejects the promotion
		m = member{ID: self, Learner: true}
	}

	if m.Learner {
		promotion = confChangeContext(m.Member, true)
	}

	for _, id := range r.others(self) {
		others = append(others, uint64(id))
	}

	return promotion, others, nil
}

// confChangeContext returns the JSON by which etcd adds a member, or promotes it
// (membership.ConfigChangeContext).
func confChangeContext(m joiner.Member, promote bool) []byte {
	b, _ := json.Marshal(struct { // cannot fail
		ID       uint64   `json:"id"`
		PeerURLs []string `json:"peerURLs"`
		Name     string   `json:"name"`
		Learner  bool     `json:"isLearner,omitempty"`
		Promote  bool     `json:"isPromote"`
	}{uint64(m.ID), m.PeerURLs, m.Name, m.Learner && !promote, promote})
	return b
}

// append writes t at the end of the WAL, provided that the data is unchanged, and calls afterWrite.
// Throughout, it locks the segment in the same way as etcd, so an etcd that starts in the meantime fails
// without touching the log.
func (m *memberDirs) append(t raftlog.Tail, unchanged func() bool, afterWrite func() error) error {
	f, err := m.wal.OpenFile(filepath.Base(t.Segment), os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}

	if err = lockSegment(f); err == nil && !unchanged() {
		err = ErrRunning
	}

	if err != nil {
		return errors.Join(err, f.Close())
	}

	err = f.Truncate(t.At) // zeros, or a record that is not complete
	if err == nil {
		_, err = f.WriteAt(t.Bytes, t.At)
	}

	if err != nil { // on a full disk, the write may have been partial
		return errors.Join(err, f.Truncate(t.At), f.Close())
	}

	if err = f.Sync(); err == nil {
		err = afterWrite()
	}

	return errors.Join(err, f.Close())
}
