package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrNoData is the error for a data directory without data of a member.
var ErrNoData = errors.New("it has no data of an etcd member")

// ReadSurvivor returns what a recovery needs to know about the data. Like Read, it changes nothing. It
// returns ErrRunning while an etcd is using the data, ErrNoData if there is no data, and an error that
// describes the damage if etcd could not start on it.
func ReadSurvivor(dataDir, walDir string) (recovery.Survivor, error) {
	return new(Reader).Survivor(dataDir, walDir)
}

// Survivor is like ReadSurvivor, but does not reread data that Read has found to be intact.
func (r *Reader) Survivor(dataDir, walDir string) (recovery.Survivor, error) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return recovery.Survivor{}, err
	}
	defer p.close()

	s, err := r.survivor(p)
	if old := archivesOf(dataDir, walDir); errors.Is(err, ErrNoData) && len(old) > 0 {
		err = fmt.Errorf("%w; it was archived as %s: to use it, rename it back", err, strings.Join(old, " and "))
	}

	if err != nil {
		return s, fmt.Errorf("data directory %q: %w", dataDir, err)
	}

	s.Format = recovery.Format
	s.DataDir = dataDir
	return s, nil
}

func (r *Reader) survivor(p *memberDirs) (s recovery.Survivor, err error) {
	segments, err := p.segments()
	if err != nil {
		return s, err
	}

	if len(segments) == 0 {
		return s, p.noWALError()
	}

	before := p.fingerprint(segments)
	d, err := p.readWAL(segments)
	switch {
	case err != nil:
		return s, err
	case d.Running || p.dbLocked():
		return s, ErrRunning
	case d.State == joiner.DiskDamaged:
		return s, damaged(d.Detail)
	}

	i, err := r.examine(p, segments, before)
	if p.dbLocked() || p.fingerprint(segments) != before { // an etcd started meanwhile
		return s, ErrRunning
	}

	if err != nil {
		return s, err
	}

	s = recovery.Survivor{Cluster: d.ClusterID, Member: d.MemberID, Written: p.lastWriteTime(segments), Left: i.undoableDeparture(d)}
	return s, i.describe(&s)
}

// examine returns the cached inspection if the data still has the same fingerprint (files), and otherwise
// inspects the data again.
func (r *Reader) examine(p *memberDirs, segments []string, files string) (*inspection, error) {
	if r.result.intact == nil || r.files != files+r.Etcd.String() {
		return p.examine(segments)
	}
	r.result.intact.dirs = p
	return r.result.intact, nil
}

// noWALError returns the reason why a data directory without a WAL cannot be used for a recovery.
func (m *memberDirs) noWALError() error {
	d := joiner.Disk{State: joiner.DiskFresh}
	switch err := m.findTracesWithoutWAL(&d); {
	case err != nil:
		return err
	case d.Running:
		return ErrRunning
	case d.State == joiner.DiskDamaged:
		return damaged(d.Detail)
	}
	return ErrNoData
}

// LogWritten returns when etcd last wrote to its log, or zero if that is unknown. etcd may be running.
func LogWritten(dataDir, walDir string) time.Time {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return time.Time{}
	}
	defer p.close()

	segments, _ := p.segments()
	return p.lastWriteTime(segments)
}

// lastWriteTime returns when etcd last wrote to its log.
func (m *memberDirs) lastWriteTime(segments []string) time.Time {
	if len(segments) == 0 {
		return time.Time{}
	}
	info, err := m.wal.Lstat(segments[len(segments)-1])
	if err != nil || info.Mode().Type() == fs.ModeSymlink {
		return time.Time{}
	}
	return info.ModTime().UTC().Truncate(time.Second)
}

// describe sets the members and the end of the log.
func (i *inspection) describe(s *recovery.Survivor) error {
	end, err := i.lastEntry()
	if err != nil {
		return err
	}

	r, pending, ok := i.committedMembership()
	if !ok {
		return errTooManyChanges
	}

	s.LastTerm, s.LastIndex = end.Term, end.Index
	s.Commit, s.Checksum = max(i.log.Commit, i.db.applied, i.loadedSnapshot.Index), fmt.Sprintf("%08x", i.log.Sum)
	s.Members, s.Next = i.currentAndNextMembers(r, pending)
	for _, m := range slices.Concat(s.Members, s.Next) {
		if m.ID == s.Member {
			s.Name = m.Name
		}
	}

	return nil
}

// currentAndNextMembers returns the current members and, if a membership change is uncommitted, the
// members after all pending changes.
func (i *inspection) currentAndNextMembers(r membership, pending []raftlog.Change) (now, next []recovery.Member) {
	now = recoveryMembers(r.list())
	changes := false
	for _, c := range pending {
		r.apply(c)
		changes = changes || c.Kind != raftlog.SetAttributes
	}
	if changes {
		next = recoveryMembers(r.list())
	}
	return now, next
}

// recoveryMembers converts members to the form that a recovery uses, which has fewer fields.
func recoveryMembers(members []joiner.Member) []recovery.Member {
	var list []recovery.Member
	for _, m := range members {
		list = append(list, recovery.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
	}
	return list
}
