package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// forgetter is a source that can delete registrations.
type forgetter interface {
	Forget(ctx context.Context, e joiner.Entry) error
	Forgettable(e joiner.Entry) error
}

// Do carries out one step, and remembers it for -o json and for the history.
func (w *host) Do(ctx context.Context, plan joiner.Plan) error {
	err := w.do(ctx, plan)
	if plan.Step.Lasting() {
		w.reporter.history.ended(err)
	}
	if err == nil {
		w.taken = append(w.taken, plan)
	}
	return err
}

func (w *host) do(ctx context.Context, plan joiner.Plan) error {
	switch p := w.s.policy; plan.Step {
	case joiner.StepRecord:
		return w.record(*plan.Entry)
	case joiner.StepArchive:
		return w.archive(plan)
	case joiner.StepRecover:
		return final(w.disk.MakeAlone(p.DataDir, p.WALDir, w.last.Disk.Recovery.Mark(time.Now())), "if the data cannot be used, run elastic-etcd recover plan again without this host")
	case joiner.StepRegister:
		return w.register(ctx, *plan.Entry)
	case joiner.StepClaim:
		return w.api.Claim(ctx, plan.Cluster, plan.Intent)
	case joiner.StepRelease:
		return w.api.Release(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepForget:
		return w.api.Forget(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepSnapshot:
		w.snapshotFirst(ctx, plan.Cluster)
		return nil
	case joiner.StepRemove:
		return w.remove(ctx, plan)
	case joiner.StepUpdate:
		return w.api.Update(ctx, plan.Cluster, *plan.Member, p.PeerURLs, under(plan))
	case joiner.StepAdd:
		return w.add(ctx, plan)
	case joiner.StepMoveLeader:
		return w.api.MoveLeader(ctx, plan.Cluster, *plan.Member)
	case joiner.StepPromote:
		return w.api.Promote(ctx, plan.Cluster, *plan.Member, under(plan))
	}
	return fmt.Errorf("step %q cannot be carried out", plan.Step)
}

// add rechecks the etcd version first: an unsuitable one would crash the members.
func (w *host) add(ctx context.Context, plan joiner.Plan) error {
	if err := w.recheckEtcdVersion(ctx); err != nil {
		return err
	}
	return w.api.Add(ctx, plan.Cluster, w.s.policy.PeerURLs, plan.Learner, under(plan))
}

// recheckEtcdVersion always runs the binary: a wrapper script looks the same when the
// etcd behind it changes.
func (w *host) recheckEtcdVersion(ctx context.Context) error {
	if v, _ := w.etcd.Run(ctx); v != w.last.EtcdRelease {
		return fmt.Errorf("the etcd version of this host changed since the decision, from %s to %s", w.last.EtcdRelease, v)
	}
	return nil
}

// remove removes a member, then its registrations. It rechecks the etcd version first,
// because the host that takes the place must be able to join.
func (w *host) remove(ctx context.Context, plan joiner.Plan) error {
	if err := w.recheckEtcdVersion(ctx); err != nil {
		return err
	}
	if err := w.api.Remove(ctx, plan.Cluster, *plan.Member, under(plan)); err != nil {
		return err
	}
	f, can := w.sources.Founding.(forgetter)
	if !can {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, e := range w.last.Discovery.Gone(*plan.Member) {
		if err := f.Forget(ctx, e); err != nil {
			w.reporter.log.Warnf("the discovery service still has the registration of the removed member: %v", err)
		}
	}
	return nil
}

// under returns the conditions of a change: the members that were seen and the intent
// of this host.
func under(plan joiner.Plan) etcdapi.Under {
	return etcdapi.Under{Seen: plan.Seen, Intent: plan.Intent}
}

func (w *host) record(e joiner.Entry) error {
	id, err := joiner.ParseID(e.Key)
	if err != nil {
		return err
	}
	r := joiner.Record{
		Token: w.last.Discovery.Token, MemberID: id,
		WALMarker: w.last.EtcdVersion.Major >= 3, // etcd 2 would read the marker as a WAL
	}
	if err := datadir.WriteRecord(w.s.policy.DataDir, w.s.policy.WALDir, r); err != nil {
		return final(err, recordHint(err))
	}
	if w.last.Discovery.Listed() {
		w.markFounder(r)
	}
	return nil
}

// markFounder only warns on failure: the directory above the data dir may not be
// writable.
func (w *host) markFounder(r joiner.Record) {
	if err := datadir.MarkFounder(w.s.policy.DataDir, r); err != nil {
		w.reporter.log.Warnf("the founder mark is not written; if the data dir is lost, nothing shows that this host founded the cluster: %v", err)
	}
}

// register registers this host, and records that the service acknowledged it.
func (w *host) register(ctx context.Context, e joiner.Entry) error {
	if err := w.sources.Founding.Register(ctx, e); err != nil {
		return err
	}
	err := datadir.MarkRegistered(w.s.policy.DataDir)
	return final(err, recordHint(err))
}

// final turns an error of the data dir into a refusal, unless it can pass by itself, as
// a full disk can.
func final(err error, hint string) error {
	if err == nil || datadir.Passing(err) {
		return err
	}
	return &joiner.Refusal{Err: err, Hint: hint}
}

func diskHint(err error) string {
	if errors.Is(err, datadir.ErrLink) {
		return "remove the link, or make root its owner: chown -h root LINK"
	}
	return "make the path readable and a directory, or give another -data-dir"
}

func recordHint(err error) string {
	if errors.Is(err, datadir.ErrLink) {
		return "put the whole data dir on that disk (with -data-dir, or with a link in place of the data dir), or only the WAL (with -wal-dir)"
	}
	return "make the data dir writable for this user, or give another -data-dir"
}

func (w *host) archive(plan joiner.Plan) error {
	whose := "this host"
	if plan.Reason == joiner.DataRemoved {
		whose = "the removed member"
	}
	if plan.RecordRun {
		if err := w.recordRun(); err != nil {
			return final(err, recordHint(err))
		}
	}
	archive := datadir.Archive
	if plan.Reason == joiner.Restore {
		archive = datadir.ArchiveToRestore
	}
	paths, err := archive(w.s.policy.DataDir, w.s.policy.WALDir, time.Now())
	for _, path := range paths {
		w.reporter.log.Infof("archived the data of %s as %s", whose, path)
	}
	return final(err, "move the old archives or the data itself elsewhere")
}

// recordRun records that the member of this host's data ran.
func (w *host) recordRun() error {
	return datadir.RecordRun(w.s.policy.DataDir, w.last.Discovery.Token, w.last.Disk.MemberID)
}
