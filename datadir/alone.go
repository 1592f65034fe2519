package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// MakeAlone makes this host's member the only one of its cluster, and its whole log
// committed, as the recorded plan says. etcd must not run. One rename changes the data (sequel),
// so after a crash another call either does all of it or finds it done. Then it writes into the
// record that the plan is carried out.
//
// etcd 3 then has the mark from its first moment, and its revision, index and term jump. It takes
// no writes until the alarm joiner.RecoveryAlarm is cleared. An etcd 2.3 gets only the removals of
// the others, at the end of its WAL. If a crash tears them, another call writes them again.
func MakeAlone(dataDir, walDir string, mark joiner.Recovered) error {
	return new(Reader).MakeAlone(dataDir, walDir, mark)
}

// MakeAlone works like the function MakeAlone. It does not read again what Read has found intact.
func (r *Reader) MakeAlone(dataDir, walDir string, mark joiner.Recovered) error {
	p, err := openPlace(dataDir, walDir)
	if err != nil {
		return err
	}
	defer p.close()
	return locking(filepath.Join(dataDir, "member"), "make the member the only one", func(root *os.Root) error {
		record, err := loadRecovery(root)
		if err != nil || record == nil || record.Plan != mark.Plan {
			return cmp.Or(err, errGivenUp)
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

func (r *Reader) makeAlone(p *place, mark joiner.Recovered) error {
	s, err := r.newSequel(p, joiner.RecoveredKey, mark)
	switch {
	case err != nil || s.isAlone(s.self):
		return err
	case s.log.Padded():
		return s.recover()
	}
	_, others, err := s.alone(s.self, false)
	if err != nil {
		return err
	}
	tail, err := s.log.Alone(s.last, nil, others)
	if err != nil {
		return err
	}
	return p.append(tail, s.unchanged, func() error { return nil })
}

// isAlone reports whether the log has a member alone, and knows that to be committed.
func (i *inspection) isAlone(self joiner.ID) bool {
	r, pending, ok := i.settled()
	return ok && len(pending)+len(r.others(self)) == 0
}

var errOwnRemoval = errors.New("its log has the removal of this member")

// alone returns what is left to do after the whole log: the promotion of this member if it is a
// learner, and the members to remove. reinstates reports that its own removal is undone.
func (i *inspection) alone(self joiner.ID, reinstates bool) (promotion []byte, others []uint64, err error) {
	r, pending, ok := i.settled()
	if !ok {
		return nil, nil, errChanges
	}
	for _, c := range pending { // they count once the whole log does
		r.apply(c)
	}
	m, listed := r.members[self]
	if !listed && !reinstates {
		return nil, nil, errOwnRemoval
	}
	if !listed { // its removal is undone. etcd rejects the promotion of a voter
		m = member{Member: joiner.Member{ID: self, Learner: true}}
	}
	if m.Learner {
		promotion = contextOf(m.Member, true)
	}
	for _, id := range r.others(self) {
		others = append(others, uint64(id))
	}
	return promotion, others, nil
}

// contextOf returns the JSON by which etcd adds a member, or promotes it
// (membership.ConfigChangeContext).
func contextOf(m joiner.Member, promote bool) []byte {
	b, _ := json.Marshal(struct { // cannot fail
		ID       uint64   `json:"id"`
		PeerURLs []string `json:"peerURLs"`
		Name     string   `json:"name"`
		Learner  bool     `json:"isLearner,omitempty"`
		Promote  bool     `json:"isPromote"`
	}{uint64(m.ID), m.PeerURLs, m.Name, m.Learner && !promote, promote})
	return b
}

// append writes the end of the WAL if the data is still as it was, and calls then. Meanwhile it
// locks the segment as etcd does, so an etcd that starts now fails and leaves the log as it is.
func (p *place) append(t raftlog.Tail, unchanged func() bool, then func() error) error {
	f, err := p.wal.OpenFile(filepath.Base(t.Segment), os.O_RDWR|syscall.O_NOFOLLOW, 0)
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
	if err != nil { // a full disk may have taken a part
		return errors.Join(err, f.Truncate(t.At), f.Close())
	}
	if err = f.Sync(); err == nil {
		err = then()
	}
	return errors.Join(err, f.Close())
}
