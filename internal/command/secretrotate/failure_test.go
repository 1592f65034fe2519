package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
)

// unreachableHost is a testHost whose member stops answering. It returns the member's earlier probe result.
type unreachableHost struct{ *testHost }

func (h unreachableHost) OwnMember(context.Context) (rotation.Member, error) {
	return h.member, errors.New("does not answer")
}

// damagingHost is a testHost whose edits succeed, and damage the file.
type damagingHost struct{ *testHost }

func (h damagingHost) Edit(context.Context, Edit) error { return os.Remove(h.file) }

// A member must not change if its secret file cannot be changed. Otherwise it would undo the step at its next start,
// while the command is already running the next step.
func TestMemberStaysIfItsFileCannotFollow(t *testing.T) {
	old, next := newSecrets(t)
	for name, c := range map[string]struct {
		machine func(*testHost) Machine
		err     string
	}{
		"the file is missing":   {func(h *testHost) Machine { _ = os.Remove(h.file); return h }, "no such file"},
		"it lacks the secret":   {func(h *testHost) Machine { h.write(old); return h }, "secret: "},
		"it is read-only":       {func(h *testHost) Machine { h.readOnly = true; return h }, "read-only file system"},
		"the edit has lost it":  {func(h *testHost) Machine { return damagingHost{h} }, "no such file"},
		"the member is unknown": {func(h *testHost) Machine { return unreachableHost{h} }, "does not answer"},
	} {
		for task, h := range map[rollout.Task]*testHost{
			{Verb: rollout.Prefer, Secret: next.ID}: newTestHost(t, "a", old, next),
			{Verb: rollout.Drop, Secret: old.ID}:    newTestHost(t, "a", next, old),
		} {
			p, before := Handler{Machine: c.machine(h), File: h.file}, fmt.Sprint(h.member)
			if _, damages := p.Machine.(damagingHost); !damages {
				if _, err := p.Check(t.Context(), task); !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("%s: the check of %s gives %v", name, task.Verb, err)
				}
			}
			if err := p.Do(t.Context(), task, restart.Local()); !strings.Contains(fmt.Sprint(err), c.err) || fmt.Sprint(h.member) != before || h.restarts > 0 {
				t.Errorf("%s: %s gives %v, after %d restarts: %+v", name, task.Verb, err, h.restarts, h.member)
			}
		}
	}
}

func TestOnlyTheNamedSecretIsExemptFromTheEdit(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "late", old, next)
	p := h.part()
	p.Dropped = append(p.Dropped, old.Revocation())
	if err := p.Do(t.Context(), rollout.Task{Verb: rollout.Prefer, Secret: next.ID}, restart.Local()); err != nil || h.secrets()[0] != next.ID {
		t.Errorf("the file has %v: %v", h.secrets(), err)
	}
}

// If the client port uses the operator's own certificate, that is no reason to reissue the certificates.
func TestPreferLeavesAnOwnCertificate(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "a", next, old)
	h.member.Signs, h.broken = []string{next.ID, rotation.OwnCA}, errors.New("only a drop restarts etcd")
	prefer := rollout.Task{Verb: rollout.Prefer, Secret: next.ID}
	if due, err := h.part().Check(t.Context(), prefer); due || err != nil {
		t.Errorf("due is %t: %v", due, err)
	}
	h.member.Signs[0] = old.ID
	if due, err := h.part().Check(t.Context(), prefer); !due || err != nil {
		t.Errorf("with the old certificate, due is %t: %v", due, err)
	}
}

func TestFileThatIsBehindItsMemberIsDue(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "a", next)
	h.write(next, old)
	h.broken = errors.New("no restart is left")
	if due, err := h.part().Check(t.Context(), rollout.Task{Verb: rollout.Drop, Secret: old.ID}); !due || err != nil {
		t.Errorf("due is %t: %v", due, err)
	}
}

// The unit that edits the file runs as root, and does not rely on the checks of its caller.
func TestEditThatIsRefusedLeavesTheFile(t *testing.T) {
	old, next := newSecrets(t)
	for e, refused := range map[Edit]bool{{rollout.Drop, old.ID}: true, {rollout.Prefer, next.ID}: true, {rollout.Prefer, old.ID}: false} {
		h := newTestHost(t, "a", old)
		before, _ := os.ReadFile(h.file)
		err := e.Apply(h.file)
		if after, _ := os.ReadFile(h.file); (err != nil) != refused || string(after) != string(before) {
			t.Errorf("%s: %v, and the file has %d bytes of %d", e, err, len(after), len(before))
		}
	}
}
