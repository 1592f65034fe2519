package maintain

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// busyCluster has a member whose defragmentation lasts until end. If the call fails with err, it returns immediately,
// and the member keeps defragmenting.
type busyCluster struct {
	*fakeCluster
	end time.Time
	err error
}

func newBusyCluster(takes time.Duration) *busyCluster {
	c := &busyCluster{fakeCluster: newCluster(), end: time.Now().Add(takes)}
	c.runsHere()
	return c
}

func (c *busyCluster) Defragment(ctx context.Context, _ joiner.ID, _ joiner.Member) error {
	c.record("defragment")
	return c.work(ctx)
}

func (c *busyCluster) DefragmentFollower(ctx context.Context, _ joiner.ID, _ joiner.Member) error {
	c.record("defragment follower")
	return c.work(ctx)
}

func (c *busyCluster) work(ctx context.Context) error {
	if c.err != nil {
		return c.err
	}
	sleep.For(ctx, time.Until(c.end))
	return ctx.Err()
}

func (c *busyCluster) Serves(context.Context, joiner.ID, joiner.Member) error {
	if time.Now().Before(c.end) {
		return errors.New("no answer")
	}
	return nil
}

func (c *busyCluster) KeepLock(context.Context, joiner.ID, *joiner.Lock) error {
	c.record("renew")
	return nil
}

func (c *busyCluster) defragment(ctx context.Context, r *Run, alone bool) error {
	plan := joiner.Plan{Step: joiner.StepDefragment, Cluster: c.ID, Member: &c.Members[0], Lock: &joiner.Lock{}}
	return defragmenter{r, c, c.observeStatus}.defragmentLocked(ctx, plan, alone)
}

func TestDefragmentLocked(t *testing.T) {
	stalledFor := func(d time.Duration) func(*busyCluster) {
		return func(c *busyCluster) { c.Members[0].Health = joiner.Health{Stalled: joiner.Duration(d)} }
	}

	for name, want := range map[string]struct {
		change     func(*busyCluster)
		alone      bool
		calls, err string
	}{
		"all is well":          {change: func(*busyCluster) {}, calls: "defragment follower, renew"},
		"the only voter":       {change: func(*busyCluster) {}, alone: true, calls: "defragment"},
		"the answer is lost":   {change: func(c *busyCluster) { c.err = errors.New("reset") }, calls: "defragment follower, renew", err: "reset"},
		"it has not begun":     {change: func(c *busyCluster) { c.err = etcdapi.ErrNotBegun }, calls: "defragment follower", err: etcdapi.ErrNotBegun.Error()},
		"etcd ends":            {change: func(c *busyCluster) { c.disk.Running = false }, calls: "defragment follower", err: "etcd has exited"},
		"its log stands still": {change: stalledFor(time.Second), calls: "defragment follower"},
		"it hangs":             {change: stalledFor(joiner.LockTime), calls: "defragment follower", err: "etcd hangs"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newBusyCluster(timerPeriod / 2)
				want.change(c)
				wantError(t, c.defragment(t.Context(), newRun(), want.alone), want.err)
				c.wantCalls(t, want.calls)
			})
		})
	}
}

// TestCertificatesDuringDefrag: the timer starts no other run during a long defragmentation, so the run that
// defragments must also renew the certificates.
func TestCertificatesDuringDefrag(t *testing.T) {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	certs := &membercerts.Host{
		Dir: membercerts.Dir(filepath.Join(t.TempDir(), "tls")), CAs: secret.CAs{ca}, Names: []string{"127.0.0.1"},
		Owner: account.Account{UID: os.Geteuid(), GID: os.Getegid()}, Lifetime: 10 * time.Minute,
	}
	if _, err := certs.Renew(time.Now()); err != nil {
		t.Fatal(err)
	}

	today := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today)) // the clock of synctest starts in 2000, before the keys were created
		r := newRun()
		partsOf(r).Settings.Certs = certs
		wantError(t, newBusyCluster(2*certs.Lifetime).defragment(t.Context(), r, false), "")
		if end := certs.Dir.Certificate(membercerts.MemberFile).NotAfter; end.Before(time.Now()) {
			t.Errorf("the member's certificate has expired %s before the end", time.Since(end))
		}
	})
}
