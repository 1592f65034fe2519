package remoterestore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	Host           *host.Host // has the settings of etcd's next start
	Mailbox        *Mailbox
	Unit           EtcdUnit
	SnapshotBucket string // --snapshot-bucket
	Options        restore.Options
	TempDir        string // see snapfile.Source
	// Connect opens the host anew, because its settings may have changed during the wait.
	Connect func(context.Context) (h *host.Host, disconnect func(), err error)

	offer     rules.Offer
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
	for ctx.Err() == nil {
		step, isActive, err := o.step(ctx)
		if step != rules.HostRestore { // the next step records a failure, before a join could give this host data
			err = errors.Join(err, o.Unit.Resume(ctx))
		}
		if err == nil && step == rules.HostExit {
			return
		}
		if err != nil && ctx.Err() == nil && err.Error() != warned {
			warned = err.Error()
			o.Host.Log().Warn(warned)
		}
		pause := idlePause
		if isActive {
			pause = activePause
		}
		sleep.For(ctx, pause)
	}
}

// step observes, decides and acts once. isActive reports that a restore is expected or under way.
func (o *Offering) step(ctx context.Context) (step rules.HostStep, isActive bool, err error) {
	p := o.Host.Settings().Policy
	v := rules.HostView{Self: rules.Host{Name: p.Name, PeerURLs: p.PeerURLs}, Nonce: o.offer.Nonce}
	r, life, err := o.Mailbox.read(ctx)
	if err != nil {
		return step, false, err
	}

	v.Record = r.Record
	v.Life = life
	if v.Empty, err = o.isEmpty(); err != nil {
		return step, false, err
	}

	step, reason := rules.DecideHost(v)
	isOffered := r.Digest == o.offer.After && time.Since(o.offeredAt) < rules.OfferInterval
	if step == rules.HostOffer && isOffered {
		return step, true, nil
	}

	if step == rules.HostOffer || step == rules.HostRestore { // only these are worth a search for members
		_, seen, err := o.Host.Observe(ctx)
		if err != nil {
			return rules.HostWait, false, err
		}
		v.Life.Answers = answeringMember(seen)
		step, reason = rules.DecideHost(v)
	}

	switch step {
	case rules.HostOffer:
		err = o.publish(ctx, v)
	case rules.HostRestore:
		if err = o.restore(ctx, v); err != nil {
			o.failure = err.Error()
		}
		// An offer serves one request. If the restore has left no data and the request is still open, the next step
		// finds that it names another nonce, and ends it as failed.
		o.offer = rules.Offer{}
		o.identity = nil
	case rules.HostFail:
		if err = o.Mailbox.replace(ctx, r, r.Ended(rules.Failed, cmp.Or(o.failure, reason))); err == nil {
			o.failure = ""
		}
	case rules.HostFinish:
		err = o.Mailbox.replace(ctx, r, r.Ended(rules.Done, ""))
	}

	return step, r.IsOpen() || step == rules.HostOffer, err
}

// isEmpty reports whether this host has no data. It returns an error if it cannot tell.
func (o *Offering) isEmpty() (bool, error) {
	dir := o.Host.Settings().Policy.DataDir
	if _, err := os.Stat(filepath.Join(dir, "member/snap/db")); err == nil {
		return false, nil // reading gigabytes would slow down the start of etcd
	}
	d, err := o.Host.ReadDisk()
	if err == nil && (d.Unmounted != nil || d.Unread != "") {
		err = fmt.Errorf("the data directory %q is not mounted, or cannot be read", dir)
	}
	return d.State == joiner.DiskFresh && !d.Running, err
}

// publish writes the offer. Whenever the request has changed, it makes a new offer, with a new nonce and key. So if
// somebody puts an old request back into the bucket, that names no current offer.
func (o *Offering) publish(ctx context.Context, v rules.HostView) error {
	if v.Record.Digest != o.offer.After {
		identity, err := age.GenerateHybridIdentity() // as strong as any key that the snapshot may be encrypted to
		if err != nil {
			return err
		}
		o.offer = rules.Offer{Host: v.Self, Nonce: rand.Text(), Recipient: identity.Recipient().String(), After: v.Record.Digest}
		o.offer.Capabilities = rules.Capabilities()
		if at, isSet := o.snapshotBucket(); isSet {
			o.offer.SnapshotBucket = at.String()
		}
		o.identity = identity
		o.offeredAt = time.Time{}
		o.failure = ""
		o.Host.Log().Info("the cluster of the token is gone: this host offers to restore a snapshot, and waits for elastic-etcd restore --remote")
	}

	err := o.Mailbox.writeOffer(ctx, o.offer)
	if err == nil {
		o.offeredAt = time.Now()
	}

	return err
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

	if o.Mailbox, err = OpenMailbox(o.Host.Settings()); err != nil {
		o.Host.Log().Infof("this host offers no restore: %v", err)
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
