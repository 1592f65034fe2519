package secretrotate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// signingMachine is the access that a SigningHandler needs to its host.
type signingMachine interface {
	Edit(context.Context, Edit) error
	// RenewSignatures signs the cluster's records and this host's report with both secrets, and encrypts the bucket's keys for both.
	RenewSignatures(context.Context) error
	StartSnapshot(context.Context)
}

// SigningHandler executes rollout.Retire and rollout.Remove on a host whose secret only signs.
type SigningHandler struct {
	machine signingMachine
	file    string
	record  statedir.SigningRecord
}

// NewSigningHandler returns the handler for this host.
func NewSigningHandler(h *host.Host, t *etcdunit.Target) SigningHandler {
	file := h.Settings().SecretFile
	return SigningHandler{machine: &machine{h: h, t: t, file: file}, file: file, record: h.Settings().SigningRecord()}
}

// Check reports whether this host has something to do for the task, and returns an error if it cannot do it.
func (h SigningHandler) Check(ctx context.Context, t rollout.Task) (due bool, err error) {
	if h.record == "" {
		return false, exit.Refused(errors.New("its secret also issues etcd's certificates: first finish the migration to the secret on all hosts"))
	}

	next, hasOld, err := h.readFile(t.Secret)
	if err != nil {
		return false, err
	}

	record := h.record.Read()
	isRetired := record.Retired == t.Secret || record.Dropped.HasID(t.Secret)
	switch {
	case !hasOld: // the step may have been interrupted after it changed the file
		return t.Verb == rollout.Remove && record.Retired == t.Secret, nil
	case record.Dropped.HasID(next):
		return false, exit.Refused(fmt.Errorf("an earlier rotation has dropped the secret %s: remove it from the secret files of all hosts", next))
	case isRetired && t.Verb == rollout.Retire:
		return false, nil
	case isRetired:
		return true, h.edit(ctx, Edit{verbCheck, next}, t.Secret)
	case t.Verb == rollout.Remove:
		return false, exit.Refused(advice.Errorf("it has missed the first step: " +
			"run `elastic-etcd secret rotate` on that host"))
	case record.OlderOf([]string{t.Secret, next}) == next:
		return false, exit.Refused(advice.Errorf("it had the secret %s first, so %s is the new one: "+
			"run `elastic-etcd secret rotate` on that host or, if it is wrong, remove %s there",
			next, t.Secret, h.record))
	}

	return true, nil
}

// readFile returns the secret that replaces the old one, and whether the secret file still has the old one.
func (h SigningHandler) readFile(old string) (next string, hasOld bool, err error) {
	all, err := secret.ReadFile(h.file)
	if err != nil {
		return "", false, exit.Refused(err)
	}

	others := slices.DeleteFunc(all.IDs(), func(id string) bool { return id == old })
	if len(others) != 1 {
		return "", false, exit.Refused(fmt.Errorf("%s contains the secret %s: copy the file with both secrets to all hosts", h.file, all))
	}
	return others[0], all.ByID(old) != nil, nil
}

// Do executes a task that Check has accepted. It does not touch etcd.
func (h SigningHandler) Do(ctx context.Context, t rollout.Task, _ restart.Confirmation) error {
	if err := h.machine.RenewSignatures(ctx); err != nil {
		return err
	}
	if t.Verb == rollout.Remove {
		return h.remove(ctx, t.Secret)
	}

	record := h.record.Read()
	record.Retired = t.Secret
	return h.record.Save(record)
}

func (h SigningHandler) remove(ctx context.Context, old string) error {
	next, hasOld, err := h.readFile(old)
	if err != nil {
		return err
	}

	if hasOld {
		for _, e := range []Edit{{rollout.Prefer, next}, {rollout.Drop, old}} { // the first secret of a file cannot be dropped
			if err := h.edit(ctx, e, old); err != nil {
				return err
			}
		}
	}

	if err := h.record.Save(h.record.Read().WithSole(next)); err != nil {
		return err
	}

	h.machine.StartSnapshot(ctx)
	return nil
}

func (h SigningHandler) edit(ctx context.Context, e Edit, old string) error {
	if err := h.machine.Edit(ctx, e); err != nil {
		return exit.Refused(fmt.Errorf("its secret file cannot be changed (%w): remove the secret %s from %s, or from the source of that file", err, old, h.file))
	}
	return nil
}

func (m *machine) RenewSignatures(ctx context.Context) error {
	p := m.h.Settings().Policy
	status, o, err := host.AwaitStatus(ctx, p, m.h.Observe)
	if err := cmp.Or(err, host.RequireQuorum(p, o, status)); err != nil {
		return err
	}

	cluster := Cluster{Host: m.h, Unit: m.t, status: status, ofData: o.Disk.ClusterID}
	return cluster.RenewSignatures(ctx)
}

// StartSnapshot starts the daily snapshot early, if this host saves one, so that the latest needs only the new secret.
func (m *machine) StartSnapshot(ctx context.Context) {
	if m.t.Manager == nil || m.h.Settings().Backup.TimerEnabled.IsZero() {
		return
	}

	if err := m.t.Manager.Restart(ctx, "elastic-etcd-snapshot.service"); err != nil {
		m.h.Log().Warnf("until the next snapshot, a restore needs the old secret: %v", err)
	}
}
