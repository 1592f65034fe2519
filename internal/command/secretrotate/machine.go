package secretrotate

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// answerTimeout is how long a member may take to answer, for example because it has just restarted.
const answerTimeout = 15 * time.Second

// probeResult is what a host has found out about the secrets of its cluster.
type probeResult struct {
	status  joiner.Status
	members rotation.Members
	dropped secret.Dropped
}

// probeMembers probes the ports of all members. It retries for up to answerTimeout while a member does not answer.
func probeMembers(ctx context.Context, h *host.Host) (probeResult, error) {
	for end := time.Now().Add(answerTimeout); ; {
		s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
		if err != nil {
			return probeResult{}, exit.Refused(err)
		}
		members, dropped := h.Secrets().Ask(ctx, s)
		complete := len(members) > 0 && !slices.ContainsFunc(members, func(m rotation.Member) bool { return !m.Answers })
		switch {
		case ctx.Err() != nil:
			return probeResult{}, exit.NotNow(errors.New("interrupted: to resume, run the same command again"))
		case complete:
			return probeResult{s, members, dropped}, nil
		case time.Now().After(end) || host.WaitingCannotHelp(h.Settings.Policy, o, s):
			return probeResult{s, members, dropped}, host.StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil })
		}
		sleep.For(ctx, host.RetryPause)
	}
}

// NewHandler returns the handler for this host. file is the path of its secret file.
func NewHandler(h *host.Host, t *etcdunit.Target, file string) Handler {
	p := Handler{Machine: machine{h, t, file}, File: file}
	if h.Settings.Certs != nil {
		p.Dropped = h.Settings.Certs.Dropped
	}
	return p
}

// machine implements Machine on a host with systemd.
type machine struct {
	h    *host.Host
	t    *etcdunit.Target
	file string
}

func (m machine) OwnMember(ctx context.Context) (rotation.Member, error) {
	s, err := probeMembers(ctx, m.h)
	if i := slices.IndexFunc(s.members, func(m rotation.Member) bool { return m.ID == s.status.Self && m.Answers }); i >= 0 {
		return s.members[i], nil
	}
	return rotation.Member{}, exit.NotNow(errors.Join(errors.New("its own etcd member does not answer"), err))
}

func (m machine) Edit(ctx context.Context, e Edit) error {
	switch {
	case strings.HasPrefix(m.file, "/run/credentials/"):
		return errors.New("it is a systemd credential")
	case m.t.Manager == nil:
		return restart.ErrNoUnit
	}
	return m.t.Manager.EditSecret(ctx, e.String())
}

func (m machine) Sign(ctx context.Context, all secret.CAs) error {
	certs := m.h.Settings.Certs
	if certs == nil {
		return exit.Refused(errors.New("its etcd has no certificates from the secret"))
	}
	certs.CAs = all
	certs.Ignore(certs.Dropped)
	if choice := m.h.Secrets().Choose(ctx, func() joiner.Observation { return m.h.Last }); choice.WaitReason != "" {
		return exit.NotNow(errors.New(choice.WaitReason))
	}
	_, err := certs.Renew(time.Now())
	return err
}

func (m machine) CheckRestart(ctx context.Context) error { return restart.Check(ctx, m.h, m.t) }

func (m machine) Restart(ctx context.Context, outage bool) error {
	_, err := restart.Run(ctx, m.h, m.t, restart.Options{Yes: outage})
	return err
}
