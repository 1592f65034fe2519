package restore

import (
	"context"
	"slices"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
)

// maxNoteBytes limits the warnings of a report and, separately, its other notes, so that a long list of keys cannot displace
// a warning. With two secrets and the worst escaping, the report stays below remoterestore.MaxReportSize.
const maxNoteBytes = 100 << 10

// recordNotes calls run, and returns what was logged meanwhile. So the operator of a remote restore reads what a local
// restore would have printed, and no step of a restore needs to know which of the two it is part of.
func recordNotes(log *logrus.Logger, run func()) []remoterestore.Note {
	recorder := &noteRecorder{bytes: map[logrus.Level]int{}}
	hooks := logrus.LevelHooks{}
	for level, existing := range log.Hooks {
		hooks[level] = slices.Clone(existing)
	}
	hooks.Add(recorder)
	former := log.ReplaceHooks(hooks)
	run()
	log.ReplaceHooks(former)
	recorder.mu.Lock()
	defer recorder.mu.Unlock()
	return recorder.notes
}

// noteRecorder is a logrus.Hook.
type noteRecorder struct {
	mu    sync.Mutex
	notes []remoterestore.Note
	bytes map[logrus.Level]int
}

func (*noteRecorder) Levels() []logrus.Level {
	return []logrus.Level{logrus.WarnLevel, logrus.InfoLevel}
}

func (n *noteRecorder) Fire(e *logrus.Entry) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, isProgress := e.Data["step"] // of a decision; it is outdated when the operator reads it
	if isProgress || n.bytes[e.Level] > maxNoteBytes {
		return nil
	}
	note := remoterestore.Note{Text: e.Message, IsWarning: e.Level == logrus.WarnLevel}
	n.bytes[e.Level] += len(note.Text)
	if n.bytes[e.Level] > maxNoteBytes {
		note.Text = "further lines are only in the journal of this host"
	}
	n.notes = append(n.notes, note)
	return nil
}

func (m *Mailbox) writeReport(ctx context.Context, nonce string, r remoterestore.Report) error {
	stored, err := m.codec.EncryptReport(nonce, r)
	if err != nil {
		return err
	}
	return m.store.Put(ctx, remoterestore.ReportName(nonce), stored)
}
