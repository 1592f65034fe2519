package frequent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// LocalState is the directory in which a host keeps what its ticks know besides the ring. The zero value stores nothing.
// No restore needs these files, so it is no error if one cannot be read or written.
type LocalState string

const (
	checkpointsFile = "checkpoints.json"
	pauseFile       = "pause.json"
	damagedSuffix   = ".damaged"
	privateMode     = 0o600
)

// LocalStateOf returns the directory for a value of --history-dir.
func LocalStateOf(historyDir string) LocalState { return LocalState(statedir.FrequentDir(historyDir)) }

// Create creates the directory.
func (l LocalState) Create() {
	if l != "" {
		_ = atomicfile.MakePrivateDir(string(l))
	}
}

// exists is false on a machine whose timer has never run.
func (l LocalState) exists() bool {
	_, err := os.Stat(string(l))
	return err == nil
}

func (l LocalState) read(name string) []byte {
	if l == "" {
		return nil
	}
	content, _ := backup.ReadLimited(context.Background(), backup.Directory(l), name, changes.MaxSegmentSize)
	return content
}

func (l LocalState) write(name string, content []byte) {
	if l.exists() {
		_, _ = atomicfile.Write(filepath.Join(string(l), name), content, privateMode)
	}
}

func (l LocalState) remove(name string) error {
	if l == "" {
		return nil
	}
	return atomicfile.Remove(filepath.Join(string(l), name))
}

// localRecord is a file of a LocalState. Each is a stored format.
type localRecord interface {
	recentCheckpoints | snapcatalog.Pause
}

func readRecord[T localRecord](l LocalState, name string) T {
	var record T
	if err := json.Unmarshal(l.read(name), &record); err != nil {
		return *new(T)
	}
	return record
}

func writeRecord[T localRecord](l LocalState, name string, record T) {
	if content, err := json.Marshal(record); err == nil {
		l.write(name, content)
	}
}

// recentCheckpoints give their times to the revisions that are saved late, as after a takeover or an outage of the bucket.
type recentCheckpoints struct {
	Timeline    snapcatalog.TimelineID  `json:"timeline"`
	Checkpoints snapcatalog.Checkpoints `json:"checkpoints"`
}

// maxRecentCheckpoints fit into the manifest of any open segment.
const maxRecentCheckpoints = 190

// addCheckpoint returns the checkpoints before the new one.
func (l LocalState) addCheckpoint(t snapcatalog.TimelineID, c snapcatalog.Checkpoint) (earlier snapcatalog.Checkpoints) {
	recent := readRecord[recentCheckpoints](l, checkpointsFile)
	last := recent.Checkpoints.Last()
	if isContinued := recent.Timeline == t && last.Revision <= c.Revision && !last.Time.After(c.Time); isContinued {
		earlier = recent.Checkpoints[max(0, len(recent.Checkpoints)-maxRecentCheckpoints):]
	}

	writeRecord(l, checkpointsFile, recentCheckpoints{t, earlier.Add(c)})
	return earlier
}

// RecordPause records why a tick that began at a time has left writes unsaved.
func (l LocalState) RecordPause(at time.Time, cause error) { l.recordPause(at, cause, false) }

func (l LocalState) recordPause(at time.Time, cause error, isOfChain bool) {
	const maxCause = 300 // the host info has a size limit
	p := l.pauseUntil(at)
	p.MayPass = p.Cause == "" && !isLasting(cause)
	p.Cause = fmt.Sprintf("%.*s", maxCause, format.OneLine(cause))
	_, p.IsOfSnapshot = errors.AsType[snapshotError](cause)
	p.IsOfChain = isOfChain
	l.writePause(p)
}

func isLasting(cause error) bool {
	lasting := []error{syscall.ENOSPC, syscall.EROFS, fs.ErrPermission, backup.ErrLacksRecipient, errBreak, errSlowSnapshot}
	return slices.ContainsFunc(lasting, func(err error) bool { return errors.Is(cause, err) })
}

// pauseUntil returns the recorded pause, extended to another tick.
func (l LocalState) pauseUntil(at time.Time) snapcatalog.Pause {
	p := l.Pause()
	p.Time, p.Since = at.UTC(), cmp.Or(p.Since, at.UTC())
	return p
}

// writePause overwrites a file of a fixed size, which also works on a full disk.
func (l LocalState) writePause(p snapcatalog.Pause) {
	if !l.exists() {
		return
	}

	f, err := os.OpenFile(filepath.Join(string(l), pauseFile), os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, privateMode)
	if err != nil {
		return
	}
	defer f.Close()

	const size = 2048
	content, _ := json.Marshal(p) // cannot fail: its times are current
	_, _ = fmt.Fprintf(f, "%-*s", size, content)
}

// Pause returns the zero value unless the last tick has left writes unsaved.
func (l LocalState) Pause() snapcatalog.Pause { return readRecord[snapcatalog.Pause](l, pauseFile) }

// RecordDamage makes the next tick check a file of its ring.
func (l LocalState) RecordDamage(name string) { l.write(path.Base(name)+damagedSuffix, nil) }

// damaged returns the names that RecordDamage has got.
func (l LocalState) damaged() (names []string) {
	files, _ := os.ReadDir(string(l))
	for _, f := range files {
		if name, isMarker := strings.CutSuffix(f.Name(), damagedSuffix); isMarker {
			names = append(names, path.Join(backup.RingDir, name))
		}
	}
	return names
}

func (l LocalState) forgetDamage(names []string) (err error) {
	for _, name := range names {
		err = errors.Join(err, l.remove(path.Base(name)+damagedSuffix))
	}
	return err
}
