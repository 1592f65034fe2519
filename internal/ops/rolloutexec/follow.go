package rolloutexec

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Part is what a host does for one verb.
type Part interface {
	// Check changes nothing. It reports whether the host has something to do, or why it could not. It is
	// called when the order arrives, and again right before Do.
	Check(context.Context, rollout.Task) (due bool, err error)
	// Do returns once the task is done, and this host's member follows again. Its context is canceled if the
	// command ends before etcd stops. It must stop etcd only by restart.Run with that context.
	Do(context.Context, rollout.Task) error
}

// Fresh is a host with its files as they are now. They may change while a run of maintain stays.
type Fresh struct {
	Keys  Keys
	Parts map[rollout.Verb]Part
	// Reporter is the one to which the parts report their waits.
	Reporter *logging.Reporter
	Close    func()
}

// Follower is one run of maintain on the host of a member.
type Follower struct {
	Host   *host.Host
	DryRun bool
	// Open reads the settings anew, for each check and each turn.
	Open func(context.Context) (Fresh, error)
	// Did records an action, as maintain.Run.Did does.
	Did func(format string, args ...any)
}

// Follow does this host's part of the orders of a session, if there is one, and returns when that ends.
// Without one it costs one read. Without a secret or a quorum it does nothing.
func (f Follower) Follow(ctx context.Context, seen joiner.Observation) error {
	s := f.Host.Settings
	if s.Certs == nil || !seen.IsMember() {
		return nil
	}
	r := following{Follower: f, store: f.Host.API.Store(seen.Disk.ClusterID), keys: KeysOf(s), log: f.Host.Reporter.Log,
		disk: statedir.LastOrderIn(string(s.Certs.Dir)), rule: rollout.Host{Cluster: seen.Disk.ClusterID, Member: seen.Disk.MemberID}}
	return r.follow(ctx)
}

type following struct {
	Follower
	store etcdapi.Store
	keys  Keys
	log   logrus.FieldLogger
	disk  statedir.LastOrder
	rule  rollout.Host

	current etcdapi.Key // the order as it was last read
	read    time.Time   // when that was
	failed  error       // why a turn of this run has failed
}

func (f *following) follow(ctx context.Context) (err error) {
	if f.current, err = f.store.Get(ctx, rollout.CurrentKey); err != nil || f.current.Revision == 0 {
		return nil // a cluster that does not answer can give no order
	}
	if f.DryRun {
		return f.rehearse()
	}
	lock, err := f.disk.Lock()
	if errors.Is(err, statedir.ErrFollowed) {
		return nil
	} else if err != nil {
		return exit.WriteFailed(err)
	}
	defer lock.Close()
	f.rule.Record, f.read = f.disk.Read(), time.Now()
	for began := time.Now(); ; f.rule.Stayed = time.Since(began) {
		switch move := f.rule.Next(f.keys.Require, f.current.Value); move.Action {
		case rollout.Leave:
			return f.failed
		case rollout.Reject:
			f.rule.Report = move.Report
			f.send(ctx)
			return exit.Refused(errors.New(format.Printable(move.Why) + ": this host does nothing"))
		case rollout.Say:
			f.rule.Report = move.Report
		case rollout.Check, rollout.Act:
			f.obey(ctx, move)
			f.read = time.Now()
		}
		goesOn := f.await(ctx)
		if !goesOn {
			return f.failed
		}
	}
}

func (f *following) rehearse() error {
	move := f.rule.Next(f.keys.Require, f.current.Value)
	if move.Action == rollout.Reject {
		return exit.Refused(errors.New(format.Printable(move.Why)))
	}
	f.Did("take part in the rolling operation %.80q, started from host %.80q", move.Order.Title, move.Order.By)
	return nil
}

// await reads the order again, and then sends this host's report unless the cluster has it. It reports
// false if ctx has ended, or no quorum has answered for long.
func (f *following) await(ctx context.Context) bool {
	for time.Since(f.read) < rollout.ReportTime && ctx.Err() == nil {
		keys, err := f.store.List(ctx, rollout.Prefix)
		if err != nil {
			sleep.For(ctx, pollTime)
			continue
		}
		var current, report etcdapi.Key
		for _, k := range keys {
			switch k.Name {
			case rollout.CurrentKey:
				current = k
			case rollout.ReportKey(f.rule.Member):
				report = k
			}
		}
		changed := current.Revision != f.current.Revision
		f.rule.Gap, f.read, f.current = time.Since(f.read), time.Now(), current
		f.rule.Still += min(f.rule.Gap, rollout.BeatTime) // the command could not beat without a quorum
		if report.Lease != current.Lease || !bytes.Equal(report.Value, f.rule.Report.Seal(f.keys.Sign)) {
			f.send(ctx)
		}
		if changed {
			f.rule.Still = 0
			return true
		}
		return sleep.For(ctx, pollTime)
	}
	return false
}

// send writes the report under the lease of the order, with which it ends. await repeats a write that
// has failed.
func (f *following) send(ctx context.Context) {
	if f.rule.Report.Serial != "" && f.current.Lease != 0 {
		_ = f.store.Put(ctx, etcdapi.Key{Name: rollout.ReportKey(f.rule.Member), Value: f.rule.Report.Seal(f.keys.Sign), Lease: f.current.Lease})
	}
}

// obey checks the task, and does it if this host has the turn. It leaves the result in the report.
func (f *following) obey(ctx context.Context, move rollout.Move) {
	fresh, err := f.Open(ctx)
	if err != nil {
		f.rule.Report = f.rule.Checked(move.Order, "", false, err)
		return
	}
	defer fresh.Close()
	f.keys = fresh.Keys
	if _, err := rollout.OpenOrder(f.keys.Require, f.current.Value); err != nil {
		return // the file has got another secret, and the next move rejects the order
	}
	part, due := fresh.Parts[move.Task.Verb], false
	if part == nil {
		err = fmt.Errorf("its elastic-etcd is too old for this rolling operation: it cannot %s", move.Task)
	} else {
		due, err = part.Check(ctx, move.Task)
	}
	if move.Action == rollout.Act && due && err == nil {
		f.act(ctx, part, fresh.Reporter, move)
		return
	}
	f.rule.Report = f.rule.Checked(move.Order, rand.Text(), due, err)
	if err != nil {
		f.log.Warnf("this host cannot %s, as requested by host %.80q: %v", move.Task, move.Order.By, err)
	}
}
