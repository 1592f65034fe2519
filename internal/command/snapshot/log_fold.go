package snapshot

import (
	"cmp"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const (
	// maxRepeats is how many writes of a key get a line each.
	maxRepeats = 3
	// maxFolded bounds the lines that are held back.
	maxFolded = 200_000
)

// foldedLines holds back the lines of a page without details. It replaces the repeated writes of a key, and the
// steps of a deletion by Kubernetes, with one line in the place of the last.
type foldedLines struct {
	unfolded  string // the key that the operator has asked for
	hasFolded bool

	lines     []*logLine
	writes    map[string][]*logLine
	deletions map[*kubernetes.Deletion]*foldedDeletion
}

type logLine struct {
	revision   int64
	kind, text string
	isHidden   bool
}

type foldedDeletion struct {
	lines []*logLine
	undo  string
}

func (f *foldedLines) add(revision int64, kind, text string) *logLine {
	if f.lines == nil {
		f.writes = map[string][]*logLine{}
		f.deletions = map[*kubernetes.Deletion]*foldedDeletion{}
	}

	l := &logLine{revision: revision, kind: kind, text: text}
	f.lines = append(f.lines, l)
	return l
}

func (f *foldedLines) addPut(c loggedChange) {
	l := f.add(c.revision, "put", escaped(c.key))
	switch key := string(c.key); {
	case key == f.unfolded:
	case c.cause != nil:
		f.addStep(c.cause, l, "")
	default:
		f.writes[key] = append(f.writes[key], l)
	}
}

func (f *foldedLines) addDeletion(revision int64, cause *kubernetes.Deletion, undo string) {
	f.addStep(cause, f.add(revision, "delete", ""), undo)
}

func (f *foldedLines) addStep(cause *kubernetes.Deletion, l *logLine, undo string) {
	d := cmp.Or(f.deletions[cause], &foldedDeletion{})
	d.lines = append(d.lines, l)
	d.undo = cmp.Or(d.undo, undo)
	f.deletions[cause] = d
}

// endWrites folds the writes of a key so far.
func (f *foldedLines) endWrites(key string) {
	if lines := f.writes[key]; len(lines) > maxRepeats {
		f.fold(lines).text += fmt.Sprintf("  (%d writes since revision %d)", len(lines), lines[0].revision)
	}
	delete(f.writes, key)
}

func (f *foldedLines) fold(lines []*logLine) (last *logLine) {
	for _, l := range lines[:len(lines)-1] {
		l.isHidden = true
		f.hasFolded = true
	}
	return lines[len(lines)-1]
}

// take returns the folded lines, and forgets them.
func (f *foldedLines) take() []*logLine {
	for key := range f.writes {
		f.endWrites(key)
	}

	for cause, d := range f.deletions {
		// Kubernetes has marked the object for deletion, but has deleted no key yet.
		if cause.Keys == 0 {
			continue
		}

		l := f.fold(d.lines)
		l.kind = "delete"
		l.text = escaped([]byte(cause.Object.Key))
		if cause.Keys > 1 {
			l.text += " with " + format.Count(cause.Keys-1, "dependent", "dependents")
		}
		l.text += d.undo
	}

	shown := filter.Drop(f.lines, func(l *logLine) bool { return l.isHidden })
	f.lines = nil
	f.deletions = nil
	return shown
}
