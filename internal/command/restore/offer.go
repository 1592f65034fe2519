package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// How often the bucket is read while a restore is expected or under way, and otherwise.
const (
	activePause = time.Second
	idlePause   = 5 * time.Second
)

// Offering is the host's side of a restore without a login. Only one may run on a host.
type Offering struct {
	Host    *host.Host // has the settings of etcd's next start
	Mailbox *Mailbox
	Unit    EtcdUnit
	// Prepare downloads and checks a snapshot, and opens the host anew for its restore. The caller calls done.
	Prepare func(context.Context, snapfile.Source) (r Restore, h *host.Host, done func(), err error)

	offer     remoterestore.Offer
	identity  age.Identity // for offer.Recipient
	offeredAt time.Time
	failure   string // why the last restore failed
}

// EtcdUnit controls etcd's unit, which must not decide on a start while a restore fills the data directory.
type EtcdUnit interface {
	Stop(context.Context) error
	// Resume starts the unit if Stop was called, and does not wait for it.
	Resume(context.Context) error
}

// Run offers this host for a restore whenever the token's cluster is gone, and executes the request of an operator. It
// returns once the host has data, or when ctx is done.
func (o *Offering) Run(ctx context.Context) {
	warned := ""
	for pause := time.Duration(0); sleep.For(ctx, pause) && ctx.Err() == nil; {
		step, isActive, err := o.step(ctx)
		if step != remoterestore.HostRestore { // the next step records a failure, before a join could give this host data
			err = errors.Join(err, o.Unit.Resume(ctx))
		}
		if err == nil && step == remoterestore.HostExit {
			return
		}
		if err != nil && ctx.Err() == nil && err.Error() != warned {
			warned = err.Error()
			o.Host.Reporter.Log.Warn(warned)
		}
		if pause = idlePause; isActive {
			pause = activePause
		}
	}
}

// step observes, decides and acts once. isActive reports that a restore is expected or under way.
func (o *Offering) step(ctx context.Context) (step remoterestore.HostStep, isActive bool, err error) {
	p := o.Host.Settings.Policy
	v := remoterestore.HostView{Self: remoterestore.Host{Name: p.Name, PeerURLs: p.PeerURLs}, Nonce: o.offer.Nonce}
	r, life, err := o.Mailbox.read(ctx)
	if err != nil {
		return step, false, err
	}
	v.Record, v.Life = r.Record, life
	if v.Empty, err = o.isEmpty(); err != nil {
		return step, false, err
	}
	step, reason := remoterestore.DecideHost(v)
	isOffered := r.Digest == o.offer.After && time.Since(o.offeredAt) < remoterestore.OfferInterval
	if step == remoterestore.HostOffer && isOffered {
		return step, true, nil
	}
	if step == remoterestore.HostOffer || step == remoterestore.HostRestore { // only these are worth a search for members
		if v.Life.Answers, err = answeringMember(ctx, o.Host); err != nil {
			return remoterestore.HostWait, false, err
		}
		step, reason = remoterestore.DecideHost(v)
	}
	switch step {
	case remoterestore.HostOffer:
		err = o.publish(ctx, v)
	case remoterestore.HostRestore:
		if err = o.restore(ctx, v); err != nil {
			o.failure = err.Error()
		}
		o.offer, o.identity = remoterestore.Offer{}, nil
	case remoterestore.HostFail:
		if err = o.Mailbox.replace(ctx, r, r.Ended(remoterestore.Failed, cmp.Or(o.failure, reason))); err == nil {
			o.failure = ""
		}
	case remoterestore.HostFinish:
		err = o.Mailbox.replace(ctx, r, r.Ended(remoterestore.Done, ""))
	}
	return step, r.IsOpen() || step == remoterestore.HostOffer, err
}

// isEmpty reports whether this host has no data. It returns an error if it cannot tell.
func (o *Offering) isEmpty() (bool, error) {
	dir := o.Host.Settings.Policy.DataDir
	if _, err := os.Stat(filepath.Join(dir, "member/snap/db")); err == nil {
		return false, nil // reading gigabytes would slow down the start of etcd
	}
	d, err := o.Host.ReadDisk()
	if err == nil && (d.Unmounted != nil || d.Unread != "") {
		err = fmt.Errorf("the data directory %q is not mounted, or cannot be read", dir)
	}
	return d.State == joiner.DiskFresh && !d.Running, err
}

// publish writes the offer. After a change of the request, it is a new offer, so that a replayed request names none.
func (o *Offering) publish(ctx context.Context, v remoterestore.HostView) error {
	if v.Record.Digest != o.offer.After {
		identity, err := age.GenerateHybridIdentity() // as strong as any key that the snapshot may be encrypted to
		if err != nil {
			return err
		}
		o.offer = remoterestore.Offer{Host: v.Self, Nonce: rand.Text(), Recipient: identity.Recipient().String(), After: v.Record.Digest}
		o.identity, o.offeredAt, o.failure = identity, time.Time{}, ""
		o.Host.Reporter.Log.Info("the cluster of the token is gone: this host offers to restore a snapshot, and waits for elastic-etcd restore --remote")
	}
	err := o.Mailbox.writeOffer(ctx, o.offer)
	if err == nil {
		o.offeredAt = time.Now()
	}
	return err
}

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
	if err := o.Unit.Stop(ctx); err != nil {
		return err
	}
	source := o.Mailbox.Snapshots().Source(backup.Manifest{Name: snap.Name, Size: snap.Size, SHA256: snap.SHA256, HeaderSHA256: snap.HeaderSHA256})
	source.Identities, source.Meter = []age.Identity{fileKey}, progress.InLog(report)
	r, h, done, err := o.Prepare(ctx, source)
	if err != nil {
		return err
	}
	defer done()
	report("making sure that no member runs")
	h.Sources.Hints = append(slices.Clip(h.Sources.Hints), offeringHosts{o.Mailbox})
	r.Replaces = v.Life.Cluster()
	r.Confirm = func(plan joiner.Plan) error { return o.commit(ctx, h, plan) }
	plan, err := r.Run(ctx, h)
	if err == nil && plan.Step != joiner.StepDone {
		return refusalOf(plan)
	}
	if err == nil {
		log.Infof("the snapshot is restored as cluster %s: starting etcd", plan.Cluster)
	}
	return err
}

func refusalOf(plan joiner.Plan) error {
	return errors.New(logging.WithHint(fmt.Sprintf("%s (%s)", plan.Text, plan.Reason), plan.Hint))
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
		return refusalOf(plan)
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

// RunInUnit is restore --offer. It fills in Mailbox and Unit, and calls Run. The parameter inherited is the environment
// that systemd has passed to this process.
func (o *Offering) RunInUnit(ctx context.Context, t *etcdunit.Target, inherited environ.Vars) (err error) {
	// A second process would take the restore of the first for an interrupted one, and release the request.
	unit := generator.RestoreUnit(t.Name)
	var own generator.State
	if t.Manager != nil {
		if own, err = t.Manager.State(ctx, unit); err != nil {
			return exit.NotNow(err)
		}
	}
	if own.Invocation == "" || own.Invocation != inherited.Get("INVOCATION_ID") {
		return exit.Usagef("--offer runs only in the unit that starts together with etcd on a host with --group and a token in a bucket")
	}
	if o.Mailbox, err = OpenMailbox(o.Host.Settings); err != nil {
		o.Host.Reporter.Log.Infof("this host offers no restore: %v", err)
		return nil
	}
	o.Unit = stoppableUnit(t.Name)
	o.Run(ctx)
	return nil
}

// stoppableUnit is the name of etcd's unit. It implements EtcdUnit.
type stoppableUnit string

func (u stoppableUnit) Stop(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := os.WriteFile(generator.RestoreStoppedFile(string(u)), nil, 0o644); err != nil {
		return err
	}
	return m.StopAndWait(ctx, string(u))
}

func (u stoppableUnit) Resume(ctx context.Context) error {
	stopped := generator.RestoreStoppedFile(string(u))
	if _, err := os.Stat(stopped); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := m.Restart(ctx, string(u)); err != nil {
		return err
	}
	return os.Remove(stopped)
}

// ExplainRestore replaces the result of status if no member answers because the group waits for a restore, or is in the
// middle of one.
func ExplainRestore(ctx context.Context, h *host.Host, o joiner.Observation, result error) error {
	mailbox, err := OpenMailbox(h.Settings)
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	if err != nil || !noMemberAnswers {
		return result
	}
	text := mailbox.Describe(ctx)
	if text == "" {
		return result
	}
	hint := fmt.Sprintf("on the machine that has the private key of the snapshots, run: "+
		"elastic-etcd restore --remote --identity etcd-backup.key --secret-file %s --discovery %s",
		format.ShellWord(h.Settings.SecretFile), format.ShellWord(h.Settings.Sources.Bootstrap.Bucket.Location().String()))
	return exit.NotNow(errors.New(logging.WithHint(text, hint)))
}
