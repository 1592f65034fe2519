package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// testHost has a real secret file, and a member that reacts to it as etcd does.
type testHost struct {
	*testing.T
	file     string
	edits    string // the file that the unit changes
	readOnly bool
	broken   error // why etcd would not start
	member   rotation.Member
	restarts int
}

func newSecrets(t *testing.T) (old, next *secret.CA) {
	old, err := secret.New().CA()
	next, other := secret.New().CA()
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	return old, next
}

func newTestHost(t *testing.T, name string, all ...*secret.CA) *testHost {
	h := &testHost{T: t, file: filepath.Join(t.TempDir(), "secret")}
	h.edits, h.member = h.file, rotation.Member{Name: name, Answers: true, Signs: []string{all[0].ID}}
	h.write(all...)
	h.start()
	return h
}

func (h *testHost) write(all ...*secret.CA) {
	text := "# from the vault\n"
	for _, ca := range all {
		text += ca.Secret().Reveal() + "\n"
	}
	if err := os.WriteFile(h.file, []byte(text), 0o600); err != nil {
		h.Fatal(err)
	}
}

func (h *testHost) secrets() []string {
	all, err := secret.ReadFile(h.file)
	if err != nil {
		h.Fatal(err)
	}
	return all.IDs()
}

func (h *testHost) start() { h.member.Trusts, h.member.Accepts = h.secrets(), h.secrets() }

func (h *testHost) part() Handler { return Handler{Machine: h, File: h.file} }

func (h *testHost) OwnMember(context.Context) (rotation.Member, error) { return h.member, nil }

func (h *testHost) CheckRestart(context.Context) error { return h.broken }

func (h *testHost) Edit(_ context.Context, e Edit) error {
	if h.readOnly {
		return errors.New("read-only file system")
	}
	e, err := ParseEdit(e.String())
	if err != nil {
		return err
	}
	return e.Apply(h.edits)
}

func (h *testHost) Sign(_ context.Context, all secret.CAs) error {
	h.member.FormerSecret, h.member.Signs = h.member.Signs[0], []string{all[0].ID}
	return nil
}

func (h *testHost) Restart(context.Context, restart.Options) error {
	h.restarts++
	h.start()
	return nil
}

func TestCheckChangesNothing(t *testing.T) {
	old, next := newSecrets(t)
	prefer, drop := rollout.Task{Verb: rollout.Prefer, Secret: next.ID}, rollout.Task{Verb: rollout.Drop, Secret: old.ID}
	signs := func(h *testHost) { h.write(next, old); h.member.Signs = []string{next.ID} }
	for name, c := range map[string]struct {
		task    rollout.Task
		prepare func(*testHost)
		want    string
	}{
		"prefer":                   {prefer, func(*testHost) {}, "true <nil>"},
		"it signs already":         {prefer, signs, "false <nil>"},
		"the file lacks it":        {prefer, func(h *testHost) { h.write(old) }, "but not " + next.ID},
		"the file is read-only":    {prefer, func(h *testHost) { h.readOnly = true }, "(read-only file system): on that host run elastic-etcd secret prefer " + next.ID},
		"and was changed by hand":  {prefer, func(h *testHost) { h.readOnly = true; h.write(next, old) }, "true <nil>"},
		"drop":                     {drop, signs, "true <nil>"},
		"drop the one that signs":  {drop, func(*testHost) {}, "it is first in the file"},
		"etcd would not come back": {drop, func(h *testHost) { signs(h); h.broken = errors.New("no program") }, "no program"},
		"only the restart is left": {drop, func(h *testHost) { signs(h); h.write(next); h.readOnly = true }, "true <nil>"},
		"it is dropped":            {drop, func(h *testHost) { signs(h); h.write(next); h.start() }, "false <nil>"},
	} {
		h := newTestHost(t, "a", old, next)
		c.prepare(h)
		before, _ := os.ReadFile(h.file)
		due, err := h.part().Check(t.Context(), c.task)
		if got := fmt.Sprint(due, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		after, _ := os.ReadFile(h.file)
		if files, _ := os.ReadDir(filepath.Dir(h.file)); string(after) != string(before) || len(files) != 1 || h.restarts > 0 {
			t.Errorf("%s: the check has changed the host", name)
		}
	}
}

func TestUnitEditsAnotherFile(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "a", next, old)
	h.edits = newTestHost(t, "b", next, old).file
	err := h.part().Do(t.Context(), rollout.Task{Verb: rollout.Drop, Secret: old.ID}, restart.Local())
	if err == nil || !strings.Contains(err.Error(), "names a secret file other than") || h.restarts > 0 {
		t.Errorf("%d restarts: %v", h.restarts, err)
	}
}

func TestParseEdit(t *testing.T) {
	for _, text := range []string{"", "drop", "drop-", "restart-5e1c07aa", "drop-5e1c07aa-x", "drop-../../a", "DROP-5e1c07aa", secret.New().Reveal()} {
		if e, err := ParseEdit(text); err == nil || slices.Contains(strings.Fields(err.Error()), text) {
			t.Errorf("%q is read as %v: %v", text, e, err)
		}
	}
}
