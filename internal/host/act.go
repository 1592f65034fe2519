package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Forgetter is a source that can delete registrations.
type Forgetter interface {
	Forget(ctx context.Context, e joiner.Entry) error
	Forgettable(e joiner.Entry) error
}

// Do carries out one step, and remembers it for -o json and for the history.
func (w *Host) Do(ctx context.Context, plan joiner.Plan) error {
	err := w.do(ctx, plan)
	if plan.Step.Lasting() {
		w.Reporter.History.Ended(err)
	}
	if err == nil {
		w.Taken = append(w.Taken, plan)
	}
	return err
}

func (w *Host) do(ctx context.Context, plan joiner.Plan) error {
	switch p := w.Settings.Policy; plan.Step {
	case joiner.StepRecord:
		return w.record(*plan.Entry)
	case joiner.StepArchive:
		return w.Archive(plan)
	case joiner.StepRecover:
		return refuseUnlessTemporary(w.Disk.MakeAlone(p.DataDir, p.WALDir, w.Last.Disk.Recovery.Mark(time.Now())), "if the data cannot be used, run elastic-etcd recover plan again without this host")
	case joiner.StepRegister:
		return w.register(ctx, *plan.Entry)
	case joiner.StepClaim:
		return w.API.Claim(ctx, plan.Cluster, plan.Intent)
	case joiner.StepRelease:
		return w.API.Release(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepForget:
		return w.API.Forget(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepSnapshot:
		w.snapshotFirst(ctx, plan.Cluster)
		return nil
	case joiner.StepRemove:
		return w.remove(ctx, plan)
	case joiner.StepUpdate:
		return w.API.Update(ctx, plan.Cluster, *plan.Member, p.PeerURLs, conditionsOf(plan))
	case joiner.StepAdd:
		return w.add(ctx, plan)
	case joiner.StepMoveLeader:
		return w.API.MoveLeader(ctx, plan.Cluster, *plan.Member)
	case joiner.StepPromote:
		return w.API.Promote(ctx, plan.Cluster, *plan.Member, conditionsOf(plan))
	}
	return fmt.Errorf("step %q cannot be carried out", plan.Step)
}

// add rechecks the etcd version first: an unsuitable one would crash the members.
func (w *Host) add(ctx context.Context, plan joiner.Plan) error {
	if err := w.recheckEtcdVersion(ctx); err != nil {
		return err
	}
	return w.API.Add(ctx, plan.Cluster, w.Settings.Policy.PeerURLs, plan.Learner, conditionsOf(plan))
}

// recheckEtcdVersion always runs the binary: a wrapper script looks the same when the
// etcd behind it changes.
func (w *Host) recheckEtcdVersion(ctx context.Context) error {
	if v, _ := w.Etcd.Run(ctx); v != w.Last.EtcdRelease {
		return fmt.Errorf("the etcd version of this host changed since the decision, from %s to %s", w.Last.EtcdRelease, v)
	}
	return nil
}

// remove removes a member, then its registrations. It rechecks the etcd version first,
// because the host that takes the place must be able to join.
func (w *Host) remove(ctx context.Context, plan joiner.Plan) error {
	if err := w.recheckEtcdVersion(ctx); err != nil {
		return err
	}
	if err := w.API.Remove(ctx, plan.Cluster, *plan.Member, conditionsOf(plan)); err != nil {
		return err
	}
	f, can := w.Sources.Founding.(Forgetter)
	if !can {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, e := range w.Last.Discovery.Gone(*plan.Member) {
		if err := f.Forget(ctx, e); err != nil {
			w.Reporter.Log.Warnf("the discovery service still has the registration of the removed member: %v", err)
		}
	}
	return nil
}

// conditionsOf returns the conditions of a change: the members that were seen and the intent
// of this host.
func conditionsOf(plan joiner.Plan) etcdapi.Under {
	return etcdapi.Under{Seen: plan.Seen, Intent: plan.Intent}
}

func (w *Host) record(e joiner.Entry) error {
	id, err := joiner.ParseID(e.Key)
	if err != nil {
		return err
	}
	r := joiner.Record{
		Token: w.Last.Discovery.Token, MemberID: id,
		WALMarker: w.Last.EtcdVersion.Major >= 3, // etcd 2 would read the marker as a WAL
	}
	if err := datadir.WriteRecord(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir, r); err != nil {
		return recordFailed(err)
	}
	if w.Last.Discovery.Listed() {
		w.markFounder(r)
	}
	return nil
}

// markFounder only warns on failure: the directory above the data dir may not be
// writable.
func (w *Host) markFounder(r joiner.Record) {
	if err := datadir.MarkFounder(w.Settings.Policy.DataDir, r); err != nil {
		w.Reporter.Log.Warnf("the founder mark is not written; if the data dir is lost, nothing shows that this host founded the cluster: %v", err)
	}
}

// register registers this host, and records that the service acknowledged it.
func (w *Host) register(ctx context.Context, e joiner.Entry) error {
	if err := w.Sources.Founding.Register(ctx, e); err != nil {
		return err
	}
	err := datadir.MarkRegistered(w.Settings.Policy.DataDir)
	return recordFailed(err)
}

// refuseUnlessTemporary turns an error of the data dir into a refusal, unless it can pass by itself, as
// a full disk can. flags are those that the hint names.
func refuseUnlessTemporary(err error, hint string, flags ...string) error {
	if err == nil || datadir.Passing(err) {
		return err
	}
	return &joiner.Refusal{Err: err, Hint: hint, HintFlags: strings.Join(flags, " ")}
}

// readFailed returns the refusal for a data dir that cannot be read.
func readFailed(err error) *joiner.Refusal {
	if errors.Is(err, datadir.ErrLink) {
		return &joiner.Refusal{Err: err, Hint: "remove the link, or make root its owner: chown -h root LINK"}
	}
	return &joiner.Refusal{Err: err, Hint: "make the path readable and a directory, or give another -data-dir", HintFlags: "data-dir"}
}

// recordFailed is refuseUnlessTemporary for the write of a record into the data dir.
func recordFailed(err error) error {
	if errors.Is(err, datadir.ErrLink) {
		return refuseUnlessTemporary(err, "put the whole data dir on that disk (with -data-dir, or with a link in place of the data dir), or only the WAL (with -wal-dir)", "data-dir", "wal-dir")
	}
	return refuseUnlessTemporary(err, "make the data dir writable for this user, or give another -data-dir", "data-dir")
}

func (w *Host) Archive(plan joiner.Plan) error {
	whose := "this host"
	if plan.Reason == joiner.DataRemoved {
		whose = "the removed member"
	}
	if plan.RecordRun {
		if err := w.recordRun(); err != nil {
			return recordFailed(err)
		}
	}
	archive := datadir.Archive
	if plan.Reason == joiner.Restore {
		archive = datadir.ArchiveToRestore
	}
	paths, err := archive(w.Settings.Policy.DataDir, w.Settings.Policy.WALDir, time.Now())
	for _, path := range paths {
		w.Reporter.Log.Infof("archived the data of %s as %s", whose, path)
	}
	return refuseUnlessTemporary(err, "move the old archives or the data itself elsewhere")
}

// recordRun records that the member of this host's data ran.
func (w *Host) recordRun() error {
	return datadir.RecordRun(w.Settings.Policy.DataDir, w.Last.Discovery.Token, w.Last.Disk.MemberID)
}
