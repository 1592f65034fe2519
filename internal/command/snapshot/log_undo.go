package snapshot

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// offerUndo prints a command for each deletion that the operator may mean. It undoes as little else as possible.
func (l *Log) offerUndo() {
	offered, mayBeMarked := l.printer.offers.split()
	for _, e := range mayBeMarked {
		l.explainEncrypted(e)
	}

	for i, d := range offered {
		which := "the deletion"
		hasOthers := l.printer.offers.hasOthers && i == len(offered)-1
		if cause := d.cause(); cause != nil {
			which += " of " + escaped([]byte(cause.Object.String()))
		} else if hasOthers {
			which = "the last deletion"
		}
		if hasOthers {
			which += " (for another, change --keys and --at)"
		}
		l.printUndo(which, d)
	}
}

func (l *Log) explainEncrypted(e *kubernetes.Encrypted) {
	changes := format.Join(e.Changes, ", ", func(revision int64) string { return fmt.Sprint(revision) })
	l.Logger.Warnf("no undo is offered for %s or its content, because it is encrypted, and a change shortly before the "+
		"deletion may have marked it for deletion. It was created at revision %d, and last changed at %s: "+
		"for restore --at, choose a revision before the deletion began", escaped([]byte(e.Key)), e.Created, changes)
}

func (l *Log) printUndo(which string, d deletion) {
	args := slices.Concat(d.selection(), []string{fmt.Sprint("--at=", d.before())}, l.SourceArgs)
	undo := advice.Of("to undo %s, run: `elastic-etcd restore %s`", which, advice.Args(args...))

	if d.cause() == nil && l.undo.restored.hasAll(d.undoableKeys) {
		l.Logger.Infof("The deletion at revision %d has been undone.", d.revision)
		logrole.Detail.Log(l.Logger, logrus.InfoLevel, undo)
		return
	}
	logrole.LogHint(l.Logger, logrus.InfoLevel, undo)
}

// selection returns the flags of restore that name the deleted keys. If they are too many, or cannot be typed, it falls back
// to their prefix, and protects the keys that still exist there.
func (d deletion) selection() []string {
	if cause := d.cause(); cause != nil {
		return []string{"--exact", "--keys=" + cause.Object.Key, "--with-dependents"}
	}

	exact := []string{"--exact"}
	for _, c := range d.listed {
		if key := string(c.key); c.canUndo && typablePrefix(key) == key {
			exact = append(exact, "--keys="+key)
		}
	}

	namesAll := len(exact)-1 == d.undoable
	hasObjects := slices.ContainsFunc(d.listed, func(c loggedChange) bool { return c.cause != nil })
	switch {
	case namesAll && hasObjects: // an undo under Kubernetes overwrites nothing
		return append(exact, "--only-missing")
	case namesAll:
		return exact
	}

	if prefix := typablePrefix(string(d.prefix)); prefix != "" {
		return []string{"--only-missing", "--keys=" + prefix}
	}

	return []string{"--only-missing", "--all-keys"}
}

// typablePrefix returns as much of a key as can be copied from the output into --keys.
func typablePrefix(key string) string {
	if strings.HasPrefix(key, "--") { // restore would take it for a flag
		return "-"
	}
	if end := strings.IndexFunc(key, func(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) }); end >= 0 {
		return key[:end]
	}
	return key
}

// undoable says which deletions restore --keys would undo. That depends on the lease and the value of the key. The
// event of a deletion has neither, so undoable also observes the puts.
type undoable struct {
	skipped  map[string]bool // the existing keys that restore would skip
	objects  kubernetes.Deletions
	restored restoredKeys
	patroni  patroni.Data
	owns     map[string]bool // by directory, because patroni.Owns reads all of it
}

// observe records a put, and returns the deletion of which it is a step, or nil.
func (u *undoable) observe(kv *mvccpb.KeyValue) *kubernetes.Deletion {
	key := string(kv.GetKey())
	delete(u.skipped, key)
	if keyhistory.ReasonToSkip(key, false, kv, nil) != "" {
		u.skipped[key] = true
	}
	u.restored.put(kv.GetKey(), kv.GetValue())
	u.observePatroni(kv)
	return u.objects.Put(key, kv.GetValue(), kv.GetCreateRevision(), kv.GetModRevision())
}

func (u *undoable) observePatroni(kv *mvccpb.KeyValue) {
	u.patroni.Observe(kv.GetKey(), kv.GetValue(), false)
	clear(u.owns)
}

// remove records a deletion.
func (u *undoable) remove(key string) (canUndo bool) {
	defer delete(u.skipped, key)
	u.restored.remove([]byte(key))
	if u.skipped[key] || !patroni.MayOwn([]byte(key)) || patroni.IsConfig(key) {
		return !u.skipped[key]
	}
	dir := path.Dir(key)
	if _, isKnown := u.owns[dir]; !isKnown {
		u.owns[dir] = u.patroni.Owns(key)
	}
	return !u.owns[dir]
}
