package rolloutexec

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options are those of a session.
type Options struct {
	// Title is the command as status shows it, such as "restart --all".
	Title  string
	DryRun bool
	// Yes accepts the outage of a cluster with one or two voters.
	Yes bool
	// IgnorePatroni switches Guard off.
	IgnorePatroni bool
	// Own is this host's part, which a dry run checks. It may be nil.
	Own Part
}

// Session is the run of a command that gives orders. No other command can give any until End. It logs
// its progress. It is not safe for concurrent use.
type Session struct {
	Options
	cluster
	claim  *claim
	head   rollout.Order // without a task
	result Result
	waits  string // what the log last said that the session waits for
	locked string // what it last said about the restart lock

	oldPatronis []patroni.Cluster // those that need a pause
	exposed     bool              // one of them has stopped the session

	stopBeat context.CancelFunc
	beating  sync.WaitGroup
}

// cluster is what a session needs of its host.
type cluster struct {
	status  joiner.Status // the last one with a quorum
	observe func(context.Context) (joiner.Status, error)
	keys    func() Keys
	disk    statedir.LastOrder // this host's record
	store   etcdapi.Store
	log     logrus.FieldLogger
	timeout time.Duration

	checkPatroni func(ctx context.Context, c joiner.Cluster, goal joiner.Version) (patroni.Verdict, error)
}

// Host is the part of host.Host that a session uses.
type Host interface {
	host.View
	CheckPatroni(ctx context.Context, c joiner.Cluster, goal joiner.Version) (patroni.Verdict, error)
}

// Begin starts a session on the host of a member. Unless it fails, the caller must call End.
func Begin(ctx context.Context, h Host, o Options) (*Session, error) {
	own := h.Config()
	p := own.Settings.Policy
	if own.Settings.Certs == nil {
		return nil, exit.Refused(fmt.Errorf("%s needs a member of a cluster with a secret, because its requests to the other hosts must be signed; what to do: run elastic-etcd restart on each host, which is safe to do on all hosts at the same time", o.Title))
	}
	status, seen, err := host.AwaitStatus(ctx, p, h.Observe)
	if err != nil {
		return nil, exit.Refused(err)
	}
	if err := host.StatusExit(p, seen, status, func(joiner.Status) error { return nil }); err != nil {
		return nil, err
	}
	return begin(ctx, o, cluster{
		status: status, store: h.Store(status.Cluster.ID), log: own.Reporter.Log, timeout: own.Settings.Timeout,
		keys:         func() Keys { return KeysOf(h.Config().Settings) },
		checkPatroni: h.CheckPatroni,
		disk:         statedir.LastOrderIn(string(own.Settings.Certs.Dir)),
		observe: func(ctx context.Context) (joiner.Status, error) {
			seen, err := h.Observe(ctx)
			status, _ := joiner.StatusOf(p, seen)
			return status, err
		},
	})
}

func begin(ctx context.Context, o Options, c cluster) (*Session, error) {
	self := c.status.Own()
	if self.ID == 0 {
		return nil, exit.Refused(fmt.Errorf("this host is not a member of cluster %s; what to do: run this command on a member", c.status.Cluster.ID))
	}
	if stop := rollout.Admit(c.status, o.Yes); stop != nil {
		return nil, stopped(stop)
	}
	s := &Session{Options: o, cluster: c, result: Result{Command: o.Title, DryRun: o.DryRun, Orders: []Outcome{}}}
	s.head = rollout.Order{Cluster: c.status.Cluster.ID, Session: rand.Text(), By: self.Name, Title: o.Title}
	s.claim = &claim{store: c.store, keys: c.keys(), order: s.head}
	if o.DryRun {
		k, err := c.store.Get(ctx, rollout.CurrentKey)
		if err == nil && k.Lease != 0 {
			err = s.claim.second(k)
		}
		return s, classified(err)
	}
	if err := s.claim.take(ctx, s.waitFor); err != nil {
		s.release(ctx)
		return nil, classified(err)
	}
	beat, stop := context.WithCancel(ctx)
	s.stopBeat = stop
	s.beating.Go(func() { s.claim.beat(beat) })
	return s, nil
}

// Status returns the status of the cluster as the session last saw it with a quorum.
func (s *Session) Status() joiner.Status { return s.status }

// Agree returns once every host has reported that it could do the task. None acts.
func (s *Session) Agree(ctx context.Context, t rollout.Task) error { return s.give(ctx, t, true) }

// Carry lets the hosts agree, and then do the task one at a time, the leader last. The first failure
// ends it.
func (s *Session) Carry(ctx context.Context, t rollout.Task) error { return s.give(ctx, t, false) }

// End ends the session, and returns its result. err is the error with which the command ends, if any.
// A host that has stopped its etcd starts it again, and no other etcd stops.
func (s *Session) End(ctx context.Context, err error) Result {
	if s.stopBeat != nil {
		s.stopBeat()
		s.beating.Wait()
		s.release(ctx)
	}
	s.remindOfPatroni()
	s.result.Complete = err == nil
	if err != nil {
		s.result.Error = format.OrNull(err.Error())
	}
	return s.result
}

func (s *Session) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	s.claim.release(ctx)
}

// noted returns the members whose hosts have said that they follow orders. Without an answer, it takes
// none for too old.
func (s *Session) noted(ctx context.Context) map[joiner.ID]bool {
	noted := map[joiner.ID]bool{}
	for _, m := range s.status.Cluster.Members {
		k, err := s.store.Get(ctx, hostinfo.Key(m.ID))
		note, _ := hostinfo.Parse(k.Value)
		noted[m.ID] = err != nil || note.Orders >= hostinfo.Protocol
	}
	return noted
}

// waitFor logs what the session waits for, unless it has just done so.
func (s *Session) waitFor(what string) {
	if what != "" && what != s.waits {
		s.waits = what
		s.log.Info("waiting for " + format.Printable(what))
	}
}

// warnOfLock names the host that has the restart lock, once.
func (s *Session) warnOfLock(lock *rollout.Stop) {
	if lock != nil && lock.Text != s.locked {
		s.locked = lock.Text
		s.log.Warn(format.Printable(logging.WithHint(lock.Text, lock.Hint)))
	}
}

func stopped(stop *rollout.Stop) error {
	if stop == nil {
		return nil
	}
	return exit.With(stop.Exit, errors.New(format.Printable(logging.WithHint(stop.Text, stop.Hint))))
}

// classified gives an error of the cluster the exit code for another try.
func classified(err error) error {
	if _, has := errors.AsType[*exit.Error](err); has || err == nil {
		return err
	}
	return exit.NotNow(err)
}
