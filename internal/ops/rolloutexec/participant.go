package rolloutexec

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Handler executes one kind of task (one rollout.Verb) on a host.
type Handler interface {
	// Check reports whether the host has something to do for the task, or returns an error if it cannot do the task.
	// It leaves the running etcd and its data alone, but may reload systemd, or try a start on scratch data.
	// It is called when the Order arrives, and again immediately before Do.
	Check(context.Context, rollout.Task) (due bool, err error)
	// Do executes the task, and returns once this host's member is healthy again. Its context is canceled if the
	// coordinator exits before etcd stops. To stop etcd, Do must call restart.Run with that context and the confirmation.
	Do(context.Context, rollout.Task, restart.Confirmation) error
}

// HostState holds the keys and handlers that follow from the host's current files. Those files may change while a run of
// maintain takes part in an operation.
type HostState struct {
	Keys     Keys
	Handlers map[rollout.Verb]Handler
	// Reporter receives the handlers' messages about what they are waiting for. The warnings of a check
	// (Reporter.Warn) are passed on to the coordinator.
	Reporter *logging.Reporter
	Close    func()
}

// Participant is one run of maintain on a member's host, as a participant in rolling operations.
type Participant struct {
	DryRun bool
	// Open reloads the settings. It is called before each check and each step.
	Open func(context.Context) (HostState, error)
	// RecordAction adds an action to the list of what this run of maintain has done.
	RecordAction func(format string, args ...any)
	// ReadDisk shows which member the host has now. It may be nil.
	ReadDisk func() (joiner.Disk, error)
}

// Run takes part in the current rolling operation, and returns when the coordinator's session ends. If there is no
// operation, it makes one read request. Without a secret or a quorum, it does nothing.
func (p Participant) Run(ctx context.Context, log *logrus.Logger, store etcdapi.Store, s settings.Settings, seen joiner.Observation) error {
	if !s.SignsAsMember() || !seen.IsMember() {
		return nil
	}

	r := participation{
		Participant: p,
		store:       store,
		keys:        KeysOf(s.Identity),
		log:         log,
		disk:        statedir.LastRolloutIn(s.MemberDir()),
		rule:        rollout.Host{Cluster: seen.Disk.ClusterID, Member: seen.Disk.MemberID},
	}
	return r.participate(ctx)
}

// participation is the state of a Participant while an operation is running.
type participation struct {
	Participant
	store etcdapi.Store
	keys  Keys
	log   logrus.FieldLogger
	disk  statedir.LastRollout

	// rule decides each move. It reads no clock, so this file keeps three durations in it up to date. UnchangedFor ends
	// the run if the coordinator has died, and RunningFor limits the run in any case. A long SinceLastRead shows that
	// this host was suspended or had no quorum, so it checks the task again instead of using an old permit.
	rule rollout.Host

	heartbeats rollout.Heartbeats

	current etcdapi.Key // the Order, from the last read
	readAt  time.Time   // the time of that read
	stepErr error       // the error of a step that has failed in this run

	diskReadAt time.Time // see followNewMember
}

func (p *participation) participate(ctx context.Context) (err error) {
	p.current, err = p.store.Get(ctx, rollout.CurrentKey)
	if err != nil || p.current.Revision == 0 {
		return nil // a cluster that does not answer cannot run an operation
	}

	if p.DryRun {
		return p.dryRun()
	}

	lock, err := p.disk.Lock()
	if errors.Is(err, statedir.ErrRolloutLocked) {
		// Another run of maintain on this host already takes part, and answers for it.
		return nil
	} else if err != nil {
		return exit.WriteFailed(err)
	}
	defer lock.Close()

	p.rule.Record = p.disk.Read()
	p.readAt = time.Now()
	p.heartbeats = rollout.Heartbeats{}
	p.heartbeats.Record(p.keys.Require, p.current.Value)

	var request rollout.Order // the first Order with the current task and permit
	requestedAt := time.Now()
	for began := time.Now(); ; p.rule.RunningFor = time.Since(began) {
		p.followNewMember()
		move := p.rule.Next(p.keys.Require, p.current.Value)
		if move.Order.Serial != request.Serial || move.Order.Permit != request.Permit {
			request = move.Order
			requestedAt = time.Now()
		}

		switch move.Action {
		case rollout.Leave:
			return p.stepErr
		case rollout.Reject:
			p.rule.Report = move.Report
			p.send(ctx)
			return exit.Refused(errors.New(format.Printable(move.Why) + ": this host does nothing"))
		case rollout.SendReport:
			p.rule.Report = move.Report
		case rollout.Check, rollout.Act:
			p.checkAndExecute(ctx, move)
			p.readAt = time.Now()
		}

		continues := p.await(ctx, pollPause(time.Since(requestedAt)))
		if !continues {
			return p.stepErr
		}
	}
}

// followNewMember makes the host answer for the member that has replaced its own, as after a start that has repaired the data.
// The coordinator waits for a report of that member. The record on the disk keeps the host from doing a task twice.
func (p *participation) followNewMember() {
	if p.ReadDisk == nil || time.Since(p.diskReadAt) < rollout.HeartbeatInterval {
		return
	}

	d, err := p.ReadDisk()
	p.diskReadAt = time.Now()
	if err == nil && d.Running && d.ClusterID == p.rule.Cluster && d.MemberID != p.rule.Member {
		p.rule.Member, p.rule.Report = d.MemberID, rollout.Report{}
	}
}

func (p *participation) dryRun() error {
	move := p.rule.Next(p.keys.Require, p.current.Value)
	if move.Action == rollout.Reject {
		return exit.Refused(errors.New(format.Printable(move.Why)))
	}

	p.RecordAction("take part in the rolling operation %.80q, started from host %.80q", move.Order.Title, move.Order.By)
	return nil
}

// await reads the Order again, and then sends this host's report unless the cluster already has it. It returns false
// if ctx is canceled, or if no quorum has answered for rollout.ReportTimeout.
func (p *participation) await(ctx context.Context, pause time.Duration) bool {
	for time.Since(p.readAt) < rollout.ReportTimeout && ctx.Err() == nil {
		keys, err := p.store.List(ctx, rollout.Prefix)
		if err != nil {
			sleep.For(ctx, pollInterval)
			continue
		}

		var current, report etcdapi.Key
		for _, k := range keys {
			switch k.Name {
			case rollout.CurrentKey:
				current = k
			case rollout.ReportKey(p.rule.Member):
				report = k
			}
		}

		// A replayed Order must neither keep this run alive, nor make it check an earlier task again.
		changed := current.Revision != p.current.Revision && !p.heartbeats.IsStale(p.keys.Require, current.Value)
		if changed {
			p.current = current
			p.heartbeats.Record(p.keys.Require, current.Value)
		}
		p.rule.SinceLastRead = time.Since(p.readAt)
		p.readAt = time.Now()
		p.rule.UnchangedFor += min(p.rule.SinceLastRead, rollout.HeartbeatInterval) // capped, because no heartbeat can be written without a quorum

		// Besides a new report, this covers a failed write, and a coordinator that has had to take a new lease.
		if report.Lease != p.current.Lease || !bytes.Equal(report.Value, p.rule.Report.Sign(p.keys.Sign)) {
			p.send(ctx)
		}
		if changed {
			p.rule.UnchangedFor = 0
			return true
		}
		return sleep.For(ctx, pause)
	}

	return false
}

// send writes the report. It attaches the Order's lease, so that both expire together. If the write fails, the method
// await repeats it.
func (p *participation) send(ctx context.Context) {
	if p.rule.Report.Serial != "" && p.current.Lease != 0 {
		_ = p.store.Put(ctx, etcdapi.Key{Name: rollout.ReportKey(p.rule.Member), Value: p.rule.Report.Sign(p.keys.Sign), Lease: p.current.Lease})
	}
}

// checkAndExecute checks the task, and executes it if this host has the permit. It leaves the result in the report.
func (p *participation) checkAndExecute(ctx context.Context, move rollout.Decision) {
	fresh, err := p.Open(ctx)
	if err != nil {
		p.rule.Report = p.rule.ReportOfCheck(move.Order, "", false, err)
		return
	}
	defer fresh.Close()

	p.keys = fresh.Keys
	if _, err := rollout.VerifyOrder(p.keys.Require, p.current.Value); err != nil {
		return // the secret file has changed, and the next decision rejects the Order
	}

	handler := fresh.Handlers[move.Task.Verb]
	var due bool
	var warnings []string
	fresh.Reporter.OnWarning = func(text string) { warnings = append(warnings, text) }
	if handler == nil {
		err = fmt.Errorf("its elastic-etcd is too old for this rolling operation: it cannot %s", move.Task)
	} else {
		due, err = handler.Check(ctx, move.Task)
	}

	isReady := due && err == nil
	// The host may have changed since it reported that it was ready. If it then has nothing to do, or cannot do it, it
	// reports that in spite of its permit.
	if isReady && move.Action == rollout.Act {
		p.execute(ctx, handler, fresh.Reporter, move)
		return
	}

	// A host that is ready reports a random nonce, and accepts only a permit that repeats it. So nobody can replay an
	// earlier permit. The report of an error has no nonce.
	p.rule.Report = p.rule.ReportOfCheck(move.Order, rand.Text(), due, err)
	p.rule.Report.Warning = strings.Join(warnings, "; ")
	if err != nil {
		p.log.Warnf("this host cannot %s, as requested by host %.80q: %v", move.Task, move.Order.By, err)
	}
}
