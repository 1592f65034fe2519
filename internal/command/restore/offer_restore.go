package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// restore executes the request for this host's offer. It leaves etcd's unit stopped, and does not end the request.
func (o *Offering) restore(ctx context.Context, v remoterestore.HostView) error {
	snap, log := v.Record.Snapshot, o.Host.Reporter.Log
	log.Infof("an operator has requested the restore of the snapshot %q", snap.Name)
	fileKey, err := unwrapFileKey(snap.Key, o.identity)
	if err != nil {
		return err
	}
	report, stopReports := o.reportProgress(ctx)
	defer stopReports()
	store, err := o.locate(ctx, snap)
	if err != nil {
		return err
	}
	if err := o.Unit.Stop(ctx); err != nil {
		return err
	}
	source := sourceOf(store, snap)
	source.Identities, source.Meter = []age.Identity{fileKey}, progress.InLog(report)
	r, h, done, err := o.Prepare(ctx, source)
	if err != nil {
		return err
	}
	defer done()
	report("making sure that no member runs")
	h.Sources.Hints = append(slices.Clip(h.Sources.Hints), offeringHosts{o.Mailbox})
	r.Replaces = v.Life.Cluster()
	r.AsIs = v.Record.AsIs
	r.Confirm = func(plan joiner.Plan) error { return o.commit(ctx, h, plan) }
	return o.runAndReport(ctx, r, h)
}

// runAndReport performs the restore, and leaves a report for the operator if it succeeds.
func (o *Offering) runAndReport(ctx context.Context, r Restore, h *host.Host) (err error) {
	var plan joiner.Plan
	var report remoterestore.Report
	r.OnAlarms = func(kinds []string) { report.Alarms = kinds }
	notes := recordNotes(h.Reporter.Log, func() { plan, err = r.Run(ctx, h) })
	if err != nil {
		return err
	}
	if plan.Step != joiner.StepDone {
		return exit.OfPlanWithReason(plan)
	}
	report.Notes = notes
	if err := o.Mailbox.writeReport(ctx, o.offer.Nonce, report); err != nil { // no reason to keep etcd down
		h.Reporter.Log.Warnf("the operator does not get the warnings of this restore: %v", err)
	}
	h.Reporter.Log.Infof("the snapshot is restored as cluster %s: starting etcd", plan.Cluster)
	return nil
}

// commit runs when the restored data is ready in its temporary directory. It returns nil if that may be renamed into place.
func (o *Offering) commit(ctx context.Context, h *host.Host, plan joiner.Plan) error {
	p, m := h.Settings.Policy, o.Mailbox
	if _, succeeds := joiner.SuccessionOf(p, h.Last, plan.Cluster); !succeeds {
		return errors.New("the other hosts would not join the restored cluster, because this host has --unrelated, or the token names no cluster")
	}
	// With this address in the token, every later restore looks for a member here.
	if err := h.Sources.Founding.Register(ctx, joiner.Registration(p.Name, p.PeerURLs, h.Last.Discovery.Token)); err != nil {
		return fmt.Errorf("register with the token: %w", err)
	}
	err := m.store.Update(ctx, remoterestore.RequestName, remoterestore.MaxSize, func(old bucket.Object) ([]byte, error) {
		r := m.parse(old)
		next, err := remoterestore.Commit(r.Record, o.offer.Nonce, plan.Cluster)
		if err != nil || r.State == next.State {
			return nil, err
		}
		return m.codec.SignRequest(next), nil
	})
	if err != nil {
		return err
	}
	// etcdutl may have taken minutes, in which a member may have come back.
	if plan, err = h.Run(ctx, joiner.RunRestore); err != nil {
		return err
	}
	if plan.Step != joiner.StepEmit {
		return exit.OfPlanWithReason(plan)
	}
	r, life, err := m.read(ctx)
	if err != nil {
		return err
	}
	return remoterestore.CheckBeforePlacing(r.Record, o.offer.Nonce, life)
}

// reportProgress keeps the offer from expiring during a restore, and adds the latest line of progress to it.
func (o *Offering) reportProgress(ctx context.Context) (report func(line string), stop func()) {
	var latest atomic.Pointer[string]
	latest.Store(new("downloading the snapshot"))
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for offer := o.offer; ctx.Err() == nil; sleep.For(ctx, activePause) {
			offer.Progress = *latest.Load()
			_ = o.Mailbox.writeOffer(ctx, offer) // if the offer expires, the operator's command withdraws the request
		}
	})
	return func(line string) { latest.Store(&line) }, func() { cancel(); wg.Wait() }
}

// offeringHosts is a source of the addresses of hosts that have recently offered a restore. One of them may have become
// a member, even if the token has lost its registration.
type offeringHosts struct{ *Mailbox }

func (m offeringHosts) Hint(ctx context.Context) joiner.Hint {
	hint := joiner.Hint{Source: "the offers in the bucket"}
	offers, err := m.Offers(ctx, time.Hour) // a cloud soon gives an old address to an unrelated host
	if err != nil {
		hint.Error = err.Error()
	}
	for _, o := range offers {
		hint.PeerURLs = append(hint.PeerURLs, o.Host.PeerURLs...)
	}
	return hint
}

// maxNoteBytes limits the warnings of a report and, separately, its other notes, so that a long list of keys cannot displace
// a warning. With two secrets and the worst escaping, the report stays below remoterestore.MaxReportSize.
const maxNoteBytes = 100 << 10

// recordNotes calls run, and returns what was logged meanwhile. So the operator of a remote restore reads what a local
// restore would have printed, and no step of a restore needs to know which of the two it is part of.
func recordNotes(log *logrus.Logger, run func()) []remoterestore.Note {
	recorder := &noteRecorder{bytes: map[logrus.Level]int{}}
	hooks := logrus.LevelHooks{}
	for level, existing := range log.Hooks {
		hooks[level] = slices.Clone(existing)
	}
	hooks.Add(recorder)
	former := log.ReplaceHooks(hooks)
	run()
	log.ReplaceHooks(former)
	recorder.mu.Lock()
	defer recorder.mu.Unlock()
	return recorder.notes
}

// noteRecorder is a logrus.Hook.
type noteRecorder struct {
	mu    sync.Mutex
	notes []remoterestore.Note
	bytes map[logrus.Level]int
}

func (*noteRecorder) Levels() []logrus.Level {
	return []logrus.Level{logrus.WarnLevel, logrus.InfoLevel}
}

func (n *noteRecorder) Fire(e *logrus.Entry) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, isProgress := e.Data["step"] // of a decision; it is outdated when the operator reads it
	if isProgress || n.bytes[e.Level] > maxNoteBytes {
		return nil
	}
	note := remoterestore.Note{Text: e.Message, IsWarning: e.Level == logrus.WarnLevel}
	n.bytes[e.Level] += len(note.Text)
	if n.bytes[e.Level] > maxNoteBytes {
		note.Text = "further lines are only in the journal of this host"
	}
	n.notes = append(n.notes, note)
	return nil
}

func (m *Mailbox) writeReport(ctx context.Context, nonce string, r remoterestore.Report) error {
	stored, err := m.codec.EncryptReport(nonce, r)
	if err != nil {
		return err
	}
	return m.store.Put(ctx, remoterestore.ReportName(nonce), stored)
}

// snapshotBucket returns where this host would upload snapshots, if that is set explicitly.
func (o *Offering) snapshotBucket() (at bucket.Location, isSet bool) {
	configured, _ := snapshotBucketAt(o.SnapshotBucket) // nothing was uploaded to an invalid URL
	if configured == nil {
		return at, false
	}
	return configured.WithDefaults(o.Host.Settings.Bucket.Env), true
}

// locate returns the store from which this host can download a requested snapshot. It tries only the endpoints in its own settings.
func (o *Offering) locate(ctx context.Context, snap remoterestore.Snapshot) (backup.Bucket, error) {
	if snap.Directory == "" {
		return o.Mailbox.Snapshots(), nil
	}
	requested, err := bucket.Parse(snap.Directory)
	if err != nil {
		return backup.Bucket{}, err
	}
	known := []bucket.Location{o.Mailbox.store.Location()}
	if own, isSet := o.snapshotBucket(); isSet {
		known = slices.Insert(known, 0, own)
	}
	var firstErr error
	for _, at := range known {
		if at.Bucket != requested.Bucket {
			at.Region = cmp.Or(requested.Region, at.Region)
		}
		at.Bucket, at.Prefix = requested.Bucket, requested.Prefix
		objects, err := bucket.Open(at, o.Host.Settings.Bucket)
		store := backup.Bucket{Objects: objects}
		if err == nil {
			_, err = sourceOf(store, snap).Header(ctx)
		}
		if err == nil {
			return store, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return backup.Bucket{}, exit.Errorf("%w", firstErr).WithHint(fmt.Sprintf(
		"give the hosts access to %s at the endpoint of their token or of their --snapshot-bucket, or %s", requested.Path(), o.Mailbox.copyHint(snap.Name)))
}

func (m *Mailbox) copyHint(name string) string {
	return fmt.Sprintf("copy %s and %[1]s.json to %s, and pass that name as the argument", name, m.Snapshots().SignedAs())
}

func sourceOf(store backup.Store, snap remoterestore.Snapshot) snapfile.Source {
	source := backup.SourceOf(store, snap.Name, &snapfile.Digest{Size: snap.Size, SHA256: snap.SHA256, HeaderSHA256: snap.HeaderSHA256})
	source.Name, source.Revision = snap.FileName, snap.Revision
	return source
}
