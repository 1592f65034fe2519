package remoterestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// restore executes the request for this host's offer. It leaves etcd's unit stopped, and does not end the request.
func (o *Offering) restore(ctx context.Context, v rules.HostView) error {
	snap := v.Record.Snapshot
	log := o.Host.Log()
	log.Infof("an operator has requested the restore of the snapshot %q", snap.Origin().Name)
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

	newer, err := o.Mailbox.downloadNewer(ctx, snap.Newer, o.identity)
	if err != nil {
		return err
	}

	if err := o.Unit.Stop(ctx); err != nil {
		return err
	}

	source := sourceOf(store, snap)
	source.Identities = []age.Identity{fileKey}
	source.Meter = progress.InLog(report)
	source.TempDir = o.TempDir
	options := o.Options
	options.Replaces = v.Life.Cluster()
	options.AsIs = v.Record.AsIs
	options.Newer = newer
	opened, err := options.Open(ctx, source)
	if err != nil {
		return err
	}
	defer opened.File.Close()

	report("making sure that no member runs")
	return o.install(ctx, opened)
}

// install takes the steps of a local restore, commits the request before the data is placed, and leaves a report for the operator.
func (o *Offering) install(ctx context.Context, opened restore.Opened) error {
	h, disconnect, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()

	recorder := newNoteRecorder(h.Log())
	h.Reporter().Log = recorder.log
	p, err := opened.Prepare(h, offeringHosts{o.Mailbox})
	if err != nil {
		return err
	}
	defer p.Host.Close()

	plan, err := decide(ctx, p)
	if err != nil {
		return err
	}

	built, err := p.Build(ctx, plan)
	if err != nil {
		return err
	}
	defer built.Close()

	if err := o.commit(ctx, p, plan); err != nil {
		return fmt.Errorf("the snapshot was not restored: %w", err)
	}

	if err := built.Place(ctx); err != nil {
		return err
	}

	built.Confirm()
	report := rules.Report{Alarms: built.BlockingAlarms(), Notes: recorder.recorded()}
	if err := o.Mailbox.writeReport(ctx, o.offer.Nonce, report); err != nil { // no reason to keep etcd down
		h.Log().Warnf("the operator does not get the warnings of this restore: %v", err)
	}

	h.Log().Infof("the snapshot is restored as cluster %s: starting etcd", plan.Cluster)
	return nil
}

// decide returns an error unless the restore may continue.
func decide(ctx context.Context, p *restore.Prepared) (joiner.Plan, error) {
	plan, err := p.Decide(ctx)
	if err == nil && plan.Step != joiner.StepEmit {
		err = exit.OfPlanWithReason(plan)
	}
	return plan, err
}

// commit runs when the restored data is ready in its temporary directory. It returns nil if that may be renamed into place.
func (o *Offering) commit(ctx context.Context, prepared *restore.Prepared, plan joiner.Plan) error {
	h := prepared.Host
	p := h.Settings().Policy
	m := o.Mailbox
	if _, succeeds := joiner.SuccessionOf(p, prepared.Observation, plan.Cluster); !succeeds {
		return errors.New("the other hosts would not join the restored cluster, because this host has --unrelated, or the token names no cluster")
	}

	// With this address in the token, every later restore looks for a member here.
	if err := h.API().Sources.Bootstrapping.Register(ctx, joiner.Registration(p.Name, p.PeerURLs, prepared.Observation.Discovery.Token)); err != nil {
		return fmt.Errorf("register with the token: %w", err)
	}

	err := m.store.Update(ctx, rules.RequestName, rules.MaxSize, func(old bucket.Object) ([]byte, error) {
		r := m.parse(old)
		next, err := rules.Commit(r.Record, o.offer.Nonce, plan.Cluster)
		// The request is committed already if the reply to an earlier write was lost.
		if err != nil || r.State == next.State {
			return nil, err
		}
		return m.codec.SignRequest(next), nil
	})
	if err != nil {
		return err
	}

	// etcdutl may have taken minutes, in which a member may have come back.
	if _, err := decide(ctx, prepared); err != nil {
		return err
	}

	r, life, err := m.read(ctx)
	if err != nil {
		return err
	}

	return rules.CheckBeforePlacing(r.Record, o.offer.Nonce, life)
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

func (h offeringHosts) Hint(ctx context.Context) joiner.Hint {
	hint := joiner.Hint{Source: "the offers in the bucket"}
	offers, err := h.Offers(ctx, time.Hour) // a cloud soon gives an old address to an unrelated host
	if err != nil {
		hint.Error = err.Error()
	}
	for _, o := range offers {
		hint.PeerURLs = append(hint.PeerURLs, o.Host.PeerURLs...)
	}
	return hint
}

// maxNoteBytes limits the warnings of a report and, separately, its other notes, so that a long list of keys cannot displace
// a warning. With two secrets and the worst escaping, the report stays below rules.MaxReportSize.
const maxNoteBytes = 100 << 10

// noteRecorder has the logger of one restore, which passes each line on and keeps a copy. So the operator of a remote restore
// reads what a local one would have printed, and no step needs to know which of the two it is part of.
type noteRecorder struct {
	log, journal *logrus.Logger

	mu    sync.Mutex
	notes []rules.Note
	bytes map[logrus.Level]int
}

func newNoteRecorder(journal *logrus.Logger) *noteRecorder {
	n := &noteRecorder{log: logrus.New(), journal: journal, bytes: map[logrus.Level]int{}}
	n.log.SetOutput(io.Discard)
	n.log.SetLevel(journal.GetLevel())
	n.log.AddHook(n)
	return n
}

func (n *noteRecorder) recorded() []rules.Note {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.notes
}

func (*noteRecorder) Levels() []logrus.Level { return logrus.AllLevels }

func (n *noteRecorder) Fire(e *logrus.Entry) error {
	n.journal.WithFields(e.Data).Log(e.Level, e.Message)
	n.mu.Lock()
	defer n.mu.Unlock()
	_, isProgress := e.Data["step"] // of a decision; it is outdated when the operator reads it
	isNote := !isProgress && (e.Level == logrus.WarnLevel || e.Level == logrus.InfoLevel)
	if !isNote || n.bytes[e.Level] > maxNoteBytes {
		return nil
	}

	note := rules.Note{Text: e.Message, IsWarning: e.Level == logrus.WarnLevel}
	n.bytes[e.Level] += len(note.Text)
	if n.bytes[e.Level] > maxNoteBytes {
		note.Text = "further lines are only in the journal of this host"
	}

	n.notes = append(n.notes, note)
	return nil
}

func (m *Mailbox) writeReport(ctx context.Context, nonce string, r rules.Report) error {
	stored, err := m.codec.EncryptReport(nonce, r)
	if err != nil {
		return err
	}
	return m.store.Put(ctx, rules.ReportName(nonce), stored)
}

// snapshotBucket returns where this host would upload snapshots, if that is set explicitly.
func (o *Offering) snapshotBucket() (at bucket.Location, isSet bool) {
	configured, _ := backup.ParseBucket(o.SnapshotBucket) // nothing was uploaded to an invalid URL
	if configured == nil {
		return at, false
	}
	return configured.WithDefaults(o.Host.Settings().Bucket.Env), true
}

// locate returns the store from which this host can download a requested snapshot. It tries only the endpoints in its own settings.
func (o *Offering) locate(ctx context.Context, snap rules.Snapshot) (backup.Bucket, error) {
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
		at.Bucket = requested.Bucket
		at.Prefix = requested.Prefix
		objects, err := bucket.Open(at, o.Host.Settings().Bucket)
		store := backup.Bucket{Objects: objects}
		if err == nil {
			_, err = sourceOf(store, snap).Header(ctx)
		}
		if err == nil {
			return store, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}

	return backup.Bucket{}, exit.Errorf("%w", firstErr).
		WithHintf("give the hosts access to %s at the endpoint of their token or of their --snapshot-bucket, or %s", requested.Path(), o.Mailbox.copyHint(snap.Name))
}

func (m *Mailbox) copyHint(name string) string {
	return fmt.Sprintf("copy %s and %[1]s.json to %s, and pass that name as the argument", name, m.Snapshots().SignedAs())
}

func sourceOf(store backup.Store, snap rules.Snapshot) snapfile.Source {
	source := backup.SourceOf(store, snap.Name, &snapfile.Digest{Size: snap.Size, SHA256: snap.SHA256, HeaderSHA256: snap.HeaderSHA256})
	source.Name = snap.FileName
	source.Revision = snap.Revision
	source.State = stateOf(snap)
	return source
}

// stateOf falls back on the name of the snapshot if the request has no State.
func stateOf(snap rules.Snapshot) format.State {
	name, _ := snapfile.ParseName(cmp.Or(snap.FileName, snap.Name))
	revision := cmp.Or(snap.Revision, name.Revision)
	return cmp.Or(format.State(snap.State), format.State{Revision: revision, Time: name.At, IsEarlier: revision < name.Revision})
}
