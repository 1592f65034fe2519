package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Machine is the access that a Handler needs to its host.
type Machine interface {
	// OwnMember probes the ports of this host's member.
	OwnMember(ctx context.Context) (rotation.Member, error)
	// Edit changes the secret file. It delegates that to elastic-etcd-secret@.service, which has write access to the
	// file.
	Edit(ctx context.Context, e Edit) error
	// Sign renews the certificates with the first of the secrets, if all members accept that secret.
	Sign(ctx context.Context, all secret.CAs) error
	CheckRestart(ctx context.Context) error
	Restart(ctx context.Context, o restart.Options) error
}

// Handler executes two tasks of a rotation on one host: rollout.Prefer, which makes the host sign with the new secret,
// and rollout.Drop, which removes the old secret.
type Handler struct {
	Machine Machine
	File    string
	// Dropped are the secrets that this host ignores, because it knows that the cluster has dropped them.
	Dropped secret.Dropped
}

// work is what this host still has to do for a task.
type work struct {
	needsEdit         bool       // the file must change
	newContent        secret.CAs // the content of the file after the change
	reordersFirst     bool       // the secret to drop is the first one, so the other must be moved to the top before
	needsMemberUpdate bool       // the member needs a new certificate, or a restart
}

func (h Handler) workOf(ctx context.Context, t rollout.Task) (w work, err error) {
	before, err := secret.ReadFile(h.File)
	if err != nil {
		return w, exit.Refused(err)
	}

	own, err := h.Machine.OwnMember(ctx)
	if err != nil {
		return w, err
	}

	dropsFirst := t.Verb == rollout.Drop && before[0].ID == t.Secret
	signsWithSecond := len(before) == 2 && len(own.Signs) > 0 && own.Signs[0] == before[1].ID
	switch {
	case dropsFirst && h.Dropped.Has(before[0]): // this host already ignores the secret, so a restart is enough
		w.newContent = before
	case dropsFirst && signsWithSecond: // the host has joined after the second step, with the file of the first
		w.newContent = before[1:]
		w.reordersFirst = true
	default:
		if w.newContent, err = (Edit{t.Verb, t.Secret}).result(before); err != nil {
			return w, exit.Refused(fmt.Errorf("%s: %w", h.File, err))
		}
	}

	w.needsEdit = w.newContent.String() != before.String()
	if t.Verb == rollout.Drop {
		w.needsMemberUpdate = slices.Contains(own.Trusts, t.Secret)
	} else { // a certificate from the operator's own CA on the client port is not replaced
		w.needsMemberUpdate = slices.ContainsFunc(own.Signs, func(id string) bool { return id != t.Secret && id != rotation.OwnCA })
	}

	return w, nil
}

// Check reports whether this host has something to do for the task, and returns an error if it cannot do it.
func (h Handler) Check(ctx context.Context, t rollout.Task) (due bool, err error) {
	w, err := h.workOf(ctx, t)
	if err == nil && w.needsEdit {
		err = h.withManualSteps(t, h.Machine.Edit(ctx, Edit{verbCheck, t.Secret}))
	}
	if err == nil && w.needsMemberUpdate && t.Verb == rollout.Drop {
		err = h.Machine.CheckRestart(ctx)
	}
	return w.needsEdit || w.needsMemberUpdate, err
}

// Do changes the secret file, and then restarts the member or renews its certificates.
func (h Handler) Do(ctx context.Context, t rollout.Task, confirmation restart.Confirmation) error {
	w, err := h.workOf(ctx, t)
	if err == nil && w.reordersFirst {
		err = h.withManualSteps(t, h.Machine.Edit(ctx, Edit{rollout.Prefer, w.newContent[0].ID}))
	}

	if err == nil && w.needsEdit {
		err = h.withManualSteps(t, h.edit(ctx, Edit{t.Verb, t.Secret}, w.newContent))
	}

	switch {
	case err != nil || !w.needsMemberUpdate:
		return err
	case t.Verb == rollout.Drop:
		return h.Machine.Restart(ctx, restart.Options{Confirmation: confirmation, Yes: t.Outage})
	}

	return h.Machine.Sign(ctx, w.newContent)
}

func (h Handler) edit(ctx context.Context, e Edit, want secret.CAs) error {
	if err := h.Machine.Edit(ctx, e); err != nil {
		return err
	}
	has, err := secret.ReadFile(h.File)
	if err == nil && has.String() != want.String() {
		return fmt.Errorf("the configuration of this host names a secret file other than %s, which is the one that maintain reads", h.File)
	}
	return err
}

var errHookCopy = errors.New("it is a copy that the hook makes at each start")

// withManualSteps extends the error of a failed edit with instructions for making the change manually.
func (h Handler) withManualSteps(t rollout.Task, err error) error {
	if err == nil {
		return nil
	}
	change := "put the secret " + t.Secret + " first"
	if t.Verb == rollout.Drop {
		change = "remove the secret " + t.Secret
	}

	if errors.Is(err, errHookCopy) {
		return exit.Refused(advice.Errorf("its secret file cannot be changed, because %w: on that host, %s in the source from "+
			"which the hook gets it, and run `elastic-etcd restart`; then run `elastic-etcd secret rotate` again", err, change))
	}
	return exit.Refused(advice.Errorf("its secret file cannot be changed (%w): "+
		"on that host run `elastic-etcd secret %s %s`, or %s in the source from which the file is deployed; "+
		"then run `elastic-etcd secret rotate` again", err, t.Verb, t.Secret, change))
}

// answerTimeout is how long a member may take to answer, for example because it has just restarted.
const answerTimeout = 15 * time.Second

// probeResult is what a host has found out about the secrets of its cluster.
type probeResult struct {
	status      joiner.Status
	members     rotation.Members
	dropped     secret.Dropped
	observation joiner.Observation
}

// probeMembers probes the ports of all members. It retries for up to answerTimeout while a member does not answer.
func probeMembers(ctx context.Context, h *host.Host) (probeResult, error) {
	for end := time.Now().Add(answerTimeout); ; {
		s, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
		if err != nil {
			return probeResult{}, err
		}
		members, dropped := h.Secrets().Ask(ctx, s)
		complete := len(members) > 0 && !slices.ContainsFunc(members, func(m rotation.Member) bool { return !m.Answers })
		switch {
		case ctx.Err() != nil:
			return probeResult{}, exit.NotNow(errors.New("interrupted: to resume, run the same command again"))
		case complete:
			return probeResult{s, members, dropped, o}, nil
		case time.Now().After(end) || host.WaitingCannotHelp(h.Settings().Policy, o, s):
			return probeResult{s, members, dropped, o}, host.RequireQuorum(h.Settings().Policy, o, s)
		}
		sleep.For(ctx, host.RetryPause)
	}
}

// NewHandler returns the handler for this host. file is the path of its secret file.
func NewHandler(h *host.Host, t *etcdunit.Target, file string) Handler {
	p := Handler{Machine: &machine{h: h, t: t, file: file}, File: file}
	if h.Settings().Certs != nil {
		p.Dropped = h.Settings().Certs.Dropped
	}
	return p
}

// machine implements Machine on a host with systemd.
type machine struct {
	h      *host.Host
	t      *etcdunit.Target
	file   string
	probed joiner.Observation // by OwnMember, which precedes Sign
}

func (m *machine) OwnMember(ctx context.Context) (rotation.Member, error) {
	s, err := probeMembers(ctx, m.h)
	m.probed = s.observation
	if i := slices.IndexFunc(s.members, func(m rotation.Member) bool { return m.ID == s.status.Self && m.Answers }); i >= 0 {
		return s.members[i], nil
	}
	return rotation.Member{}, exit.NotNow(errors.Join(errors.New("its own etcd member does not answer"), err))
}

func (m *machine) Edit(ctx context.Context, e Edit) error {
	switch {
	case strings.HasPrefix(m.file, "/run/credentials/"):
		return errors.New("it is a systemd credential")
	case conffile.IsHookCopy(m.file):
		return errHookCopy
	case m.t.Manager == nil:
		return restart.ErrNoUnit
	}
	return m.t.Manager.EditSecret(ctx, e.String())
}

func (m *machine) Sign(ctx context.Context, all secret.CAs) error {
	certs := m.h.Settings().Certs
	if certs == nil {
		return exit.Refused(errors.New("its etcd has no certificates from the secret"))
	}
	certs.CAs = all
	certs.Ignore(certs.Dropped)
	// Choose stores in certs which secret Renew signs with.
	if choice := m.h.Secrets().Choose(ctx, func() joiner.Observation { return m.probed }); choice.WaitReason != "" {
		return exit.NotNow(errors.New(choice.WaitReason))
	}
	_, err := certs.Renew(time.Now())
	return err
}

func (m *machine) CheckRestart(ctx context.Context) error { return restart.Check(ctx, m.h, m.t) }

func (m *machine) Restart(ctx context.Context, o restart.Options) error {
	_, err := restart.Run(ctx, m.h, m.t, o)
	return err
}
