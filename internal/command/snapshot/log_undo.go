package snapshot

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// offerUndo prints the command that undoes the last deletion, and as little else as possible.
func (l *Log) offerUndo() {
	if l.printer.undoables == 0 {
		return
	}

	which := "the deletion"
	if l.printer.undoables > 1 {
		which = "the last deletion (for another, change --keys and --at)"
	}

	d := l.printer.lastUndoable
	args := slices.Concat(d.selection(), []string{fmt.Sprint("--at=", d.before())}, l.SourceArgs)
	command := "elastic-etcd restore " + format.Join(args, " ", format.ShellWord)

	logrole.Detail.In(l.Logger).Infof("to undo %s, run: %s", which, command)
	logging.ConsoleOf(l.Logger).Print(func(p *screen.Page) {
		p.Hint(advice.Of("to undo %s, run:", which))
		p.Command(command)
	})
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

	if namesAll := len(exact)-1 == d.undoable; namesAll {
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

// undoable says which deletions restore --keys would undo. It follows the puts, because a deletion has no lease and no value.
type undoable struct {
	skipped map[string]bool // the existing keys that restore would skip
	objects kubernetes.Deletions
	patroni patroni.Data
	owns    map[string]bool // by directory, because patroni.Owns reads all of it
}

// observe records a put, and returns the deletion of which it is a step, or nil.
func (u *undoable) observe(kv *mvccpb.KeyValue) *kubernetes.Deletion {
	key := string(kv.GetKey())
	delete(u.skipped, key)
	if keyhistory.ReasonToSkip(key, false, kv, nil) != "" {
		u.skipped[key] = true
	}
	u.observePatroni(kv)
	return u.objects.Put(key, kv.GetValue(), kv.GetModRevision())
}

func (u *undoable) observePatroni(kv *mvccpb.KeyValue) {
	u.patroni.Observe(kv.GetKey(), kv.GetValue(), false)
	clear(u.owns)
}

// remove records a deletion.
func (u *undoable) remove(key string) (canUndo bool) {
	defer delete(u.skipped, key)
	if u.skipped[key] || !patroni.MayOwn([]byte(key)) || patroni.IsConfig(key) {
		return !u.skipped[key]
	}
	dir := path.Dir(key)
	if _, isKnown := u.owns[dir]; !isKnown {
		u.owns[dir] = u.patroni.Owns(key)
	}
	return !u.owns[dir]
}
