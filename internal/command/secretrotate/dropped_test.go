package secretrotate

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// A host has joined during the last step, with the old secret first in its file.
func TestDropOfAnIgnoredFirstSecret(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "late", old, next)
	p, task := h.part(), rollout.Task{Verb: rollout.Drop, Secret: old.ID}
	if err := p.Do(t.Context(), task, restart.Local()); err == nil || h.restarts > 0 {
		t.Fatalf("the secret that signs is dropped: %v", err)
	}
	p.Dropped = secret.Dropped{old.Revocation()}
	if err := p.Do(t.Context(), task, restart.Local()); err != nil || h.restarts != 1 {
		t.Errorf("%d restarts: %v", h.restarts, err)
	}
}

// A host has joined after the second step with the old secret first in its file, and signs with the new one.
func TestDropOfAnUnusedFirstSecret(t *testing.T) {
	old, next := newSecrets(t)
	h := newTestHost(t, "late", old, next)
	h.member.Signs = []string{next.ID}
	err := h.part().Do(t.Context(), rollout.Task{Verb: rollout.Drop, Secret: old.ID}, restart.Local())
	if err != nil || !slices.Equal(h.member.Trusts, []string{next.ID}) {
		t.Errorf("the member trusts %v: %v", h.member.Trusts, err)
	}
}
