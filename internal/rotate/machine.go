package rotate

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/dial"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/internal/restart"
	"github.com/sttts/elastic-etcd/internal/rotation"
	"github.com/sttts/elastic-etcd/internal/rotation/ask"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
)

// answerTime is how long a member may take to answer, as when it has just restarted.
const answerTime = 15 * time.Second

// askMembers returns what the ports of the members show, and the ID of this host's member.
func askMembers(ctx context.Context, h *host.Host) (members rotation.Members, self joiner.ID, err error) {
	for end := time.Now().Add(answerTime); ; {
		s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
		if err != nil {
			return nil, 0, exit.Refused(err)
		}
		members = ask.Members(ctx, dial.For(s), h.Settings.CAs, s.Cluster.Members)
		complete := len(members) > 0 && !slices.ContainsFunc(members, func(m rotation.Member) bool { return !m.Answers })
		switch {
		case ctx.Err() != nil:
			return nil, 0, exit.NotNow(errors.New("interrupted: the same command goes on from here"))
		case complete:
			return members, s.Self, nil
		case time.Now().After(end) || host.WaitingCannotHelp(h.Settings.Policy, o, s):
			return members, s.Self, host.StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil })
		}
		pause.For(ctx, host.RetryPause)
	}
}

// NewPart returns the part of this host, whose secret is in file.
func NewPart(h *host.Host, t *target.Target, file string) Part {
	return Part{Machine: machine{h, t, file}, File: file}
}

// machine is a host with systemd.
type machine struct {
	h    *host.Host
	t    *target.Target
	file string
}

func (m machine) Own(ctx context.Context) (rotation.Member, error) {
	members, self, err := askMembers(ctx, m.h)
	if i := slices.IndexFunc(members, func(m rotation.Member) bool { return m.ID == self && m.Answers }); i >= 0 {
		return members[i], nil
	}
	return rotation.Member{}, exit.NotNow(errors.Join(errors.New("its own member does not answer it"), err))
}

func (m machine) Edit(ctx context.Context, e Edit) error {
	switch {
	case strings.HasPrefix(m.file, "/run/credentials/"):
		return errors.New("it is a credential of systemd")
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
	if choice := m.h.ChooseSecret(ctx, func() joiner.Observation { return m.h.Last }); choice.Waits != "" {
		return exit.NotNow(errors.New(choice.Waits))
	}
	_, err := certs.Renew(time.Now())
	return err
}

func (m machine) CheckRestart(ctx context.Context) error { return restart.Check(ctx, m.h, m.t) }

func (m machine) Restart(ctx context.Context, outage bool) error {
	_, err := restart.Run(ctx, m.h, m.t, restart.Options{Yes: outage})
	return err
}
