// Package rolloutexec runs rolling operations against a real cluster. Package rollout defines the protocol and makes
// the decisions. This package reads and writes the keys in etcd, sends the heartbeats, and waits. The keys hold the
// Order, which is the coordinator's signed request to all hosts, and each host's report in reply to it. A permit in the
// Order allows one host to proceed.
//
// A Session is the coordinator's side, which restart --all, upgrade, secret rotate and config set use. A Participant is
// the side of each host, which maintain runs. A Waker starts maintain as soon as a session begins.
//
// A task is what every host is asked to do, such as a restart, and a host's step is its execution of that task. A
// session is one run of a command, which may have several tasks. The coordinator rewrites the Order every few seconds,
// as does an acting host its report, and these heartbeats show the other side that it is still running. Each host also
// keeps a record of its last step on its disk, so that it never executes a task twice.
//
// # Add a rolling operation
//
//  1. Add the Verb in internal/rules/rollout/task.go, and its parameters to Task and Task.Validate. A task must never
//     contain a command, a path or a secret, because every host executes it. A host with an older release rejects a
//     verb or a JSON key that it does not know.
//  2. Implement rolloutexec.Handler, like RestartHandler in restart.go, and list it in rolloutHandlers in
//     internal/cli/rollout.go. Check must not change anything. Do passes its confirmation on to restart.Run, and
//     returns when the member has caught up again. Both run in elastic-etcd-maintain.service, which can write only
//     below /var.
//  3. In the command, call rolloutexec.Begin, then Session.Run for each task, and Session.End. To have all hosts check
//     a task without executing it, call Session.CheckAll.
//  4. If the operation does not restart etcd, say so in Task.Restarts.
//  5. Test it on the hosts that rolloutHosts in e2e/suite/systemd/rolling/rollout_test.go boots, and add new values to
//     docs/reference/json.md.
package rolloutexec

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options configure a Session.
type Options struct {
	// Title is the command as status shows it, such as "restart --all".
	Title  string
	DryRun bool
	// Yes accepts the outage of a cluster with one or two voters.
	Yes bool
	// IgnorePatroni disables the check for an old Patroni (see Session.Guard).
	IgnorePatroni bool
	// Outsider names the coordinating machine if it is not a member. Only a command that does nothing on its own host may set it.
	Outsider string
	// OwnHandler is the handler of this host, with which a dry run checks the task. It may be nil.
	OwnHandler Handler
}

// Session coordinates the rolling operations of one command, and logs their progress. No other command can start an
// operation until End is called. A Session is not safe for concurrent use.
type Session struct {
	Options
	cluster
	ownership  *ownership
	baseOrder  rollout.Order // the fields that all Orders of the session share
	result     Result
	loggedWait string // the last logged reason for waiting
	loggedLock string // the last logged warning about the restart lock

	oldPatronis        []patroni.Cluster // the Patroni clusters that must be paused
	hasUnpausedPatroni bool              // one of them is not paused, which has stopped the session

	stopBackground context.CancelFunc
	background     sync.WaitGroup // sends the heartbeats, and starts maintain
}

// cluster is the session's access to the cluster and to its own host.
type cluster struct {
	status  joiner.Status // the last status that showed a quorum
	observe func(context.Context) (joiner.Status, error)
	keys    func() Keys
	disk    statedir.LastRollout // this host's record
	store   etcdapi.Store
	log     logrus.FieldLogger
	console *screen.Console // shows the progress; may be nil
	timeout time.Duration

	runMaintain  func(context.Context) error // nil if this host has no member, or no systemd
	checkPatroni func(ctx context.Context, c joiner.Cluster, goal joiner.Version) (patroni.Verdict, error)
}

// Begin starts a session. Unless it fails, the caller must call End.
func Begin(ctx context.Context, h *host.Host, o Options) (*Session, error) {
	p := h.Settings().Policy
	if !h.Settings().SignsAsMember() && o.Outsider == "" {
		return nil, exit.Refused(fmt.Errorf("%s needs a member of a cluster with a secret, because its requests to the other hosts must be signed", o.Title)).
			WithHint(advice.Of("give an adopted cluster a secret with elastic-etcd adopt --all, " +
				"or run `elastic-etcd restart` on each host, which is safe to do on all hosts at the same time").On(advice.EachHost))
	}

	status, seen, err := host.AwaitStatus(ctx, p, h.Observe)
	if err := cmp.Or(err, host.RequireQuorum(p, seen, status)); err != nil {
		return nil, err
	}

	checker := h.Patroni()
	checker.NextEtcd = seen.EtcdRelease

	var disk statedir.LastRollout
	if o.Outsider == "" {
		disk = statedir.LastRolloutIn(h.Settings().MemberDir())
	}

	var runMaintain func(context.Context) error
	if o.Outsider == "" && h.Settings().UnderSystemd {
		runMaintain = RunMaintain
	}

	return begin(ctx, o, cluster{
		status:       status,
		store:        h.Store(status.Cluster.ID),
		log:          h.Log(),
		console:      logging.ConsoleOf(h.Log()),
		timeout:      h.Settings().Timeout,
		keys:         func() Keys { return KeysOf(h.Settings().Identity) },
		checkPatroni: checker.CheckAll,
		disk:         disk,
		runMaintain:  runMaintain,
		observe: func(ctx context.Context) (joiner.Status, error) {
			defer h.CloseIdleConnections()

			status, _, err := h.Observe(ctx)
			return status, err
		},
	})
}

func begin(ctx context.Context, o Options, c cluster) (*Session, error) {
	self := c.status.Own()
	if self.ID == 0 && o.Outsider == "" {
		return nil, exit.Refused(fmt.Errorf("this host is not a member of cluster %s", c.status.Cluster.ID)).
			WithHintf("run this command on a member")
	}

	needsConsent := c.status.Voters < 3 && !o.Yes
	if needsConsent && !o.IgnorePatroni {
		c.warnOfOutage(ctx)
	}

	if stop := rollout.CheckCluster(c.status, o.Yes); stop != nil {
		return nil, stopError(stop)
	}

	s := &Session{Options: o, cluster: c, result: Result{Command: o.Title, DryRun: o.DryRun, Orders: []Outcome{}}}
	s.baseOrder = rollout.Order{Cluster: c.status.Cluster.ID, Session: rand.Text(), By: cmp.Or(self.Name, o.Outsider), Title: o.Title}
	s.ownership = &ownership{store: c.store, keys: c.keys(), order: s.baseOrder}
	if o.DryRun {
		k, err := c.store.Get(ctx, rollout.CurrentKey)
		if err == nil && k.Lease != 0 {
			err = s.ownership.conflictError(k)
		}
		return s, temporaryByDefault(err)
	}

	if err := s.ownership.acquire(ctx, s.logWait); err != nil {
		s.release(ctx)
		return nil, temporaryByDefault(err)
	}

	backgroundCtx, stop := context.WithCancel(ctx)
	s.stopBackground = stop
	rewriteOrder := func() { _ = s.ownership.publish(backgroundCtx) } // the session itself notices if it loses the quorum or the key
	s.background.Go(func() { sleep.Repeat(backgroundCtx, rollout.HeartbeatInterval, rewriteOrder) })
	if s.runMaintain != nil {
		s.background.Go(func() { s.wakeOwnHost(backgroundCtx) })
	}

	return s, nil
}

// wakeOwnHost starts maintain on the coordinating host, which therefore needs no Waker.
func (s *Session) wakeOwnHost(ctx context.Context) {
	for range rollout.MaxWakeups {
		err := s.runMaintain(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil { // the timer starts it later
			s.log.Debug(err)
		}
	}
}

// Status returns the last status of the cluster that showed a quorum.
func (s *Session) Status() joiner.Status { return s.status }

// Outcomes returns the results of the tasks so far.
func (s *Session) Outcomes() []Outcome { return s.result.Orders }

// CheckAll returns once every host has reported that it can do the task. No host acts.
func (s *Session) CheckAll(ctx context.Context, t rollout.Task) error { return s.runTask(ctx, t, true) }

// Run waits until all hosts are ready, and then has them do the task one at a time, the leader last. It stops at
// the first failure.
func (s *Session) Run(ctx context.Context, t rollout.Task) error { return s.runTask(ctx, t, false) }

// End closes the session, and returns its result. err is the command's error, if any. A host that has already stopped
// its etcd starts it again, and no other host stops its etcd.
func (s *Session) End(ctx context.Context, err error) Result {
	if s.stopBackground != nil {
		s.stopBackground()
		s.background.Wait()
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
	s.ownership.release(ctx)
}

// supportingHosts returns the members whose hosts have published that they support rolling operations (see package
// hostinfo). If a host's key cannot be read, the host is assumed to support them.
func (s *Session) supportingHosts(ctx context.Context) map[joiner.ID]bool {
	supporting := map[joiner.ID]bool{}
	for _, m := range s.status.Cluster.Members {
		k, err := s.store.Get(ctx, hostinfo.Key(m.ID))
		info, _ := hostinfo.Parse(k.Value)
		supporting[m.ID] = err != nil || info.RolloutProtocol >= hostinfo.Protocol
	}
	return supporting
}

// logWait logs what the session is waiting for, unless the last such message was the same.
func (s *Session) logWait(what string) {
	if what != "" && what != s.loggedWait {
		s.loggedWait = what
		logrole.Activity.In(s.log).Info("waiting for " + format.Printable(what))
	}
}

// warnOfLock names the host that has the restart lock, once.
func (s *Session) warnOfLock(lock *rollout.Stop) {
	if lock != nil && lock.Text != s.loggedLock {
		s.loggedLock = lock.Text
		logrole.Warn(s.log, advice.Warning{Text: lock.Text, Hint: lock.Hint})
	}
}

func stopError(stop *rollout.Stop) error {
	if stop == nil {
		return nil
	}
	return errorOf(*stop)
}

func errorOf(stop rollout.Stop) *exit.Error {
	return exit.With(stop.Exit, errors.New(format.Printable(stop.Text))).WithHint(stop.Hint)
}

// temporaryByDefault marks an error from the cluster as temporary, unless it already has an exit status.
func temporaryByDefault(err error) error {
	if _, has := errors.AsType[*exit.Error](err); has || err == nil {
		return err
	}
	return exit.NotNow(err)
}
