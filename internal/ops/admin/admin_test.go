package admin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestKeptLogins(t *testing.T) {
	many := func(context.Context, []joiner.Member) []joiner.LoginCount {
		return []joiner.LoginCount{{Served: 1e6, Uptime: time.Minute, Heap: 1 << 30}}
	}

	for _, c := range []struct {
		auth    joiner.AuthState
		setting string
		wantTTL time.Duration // 0 if there is no estimate
	}{
		{joiner.AuthOn, "", 365 * 24 * time.Hour},
		{joiner.AuthOn, "ETCD_AUTH_TOKEN_TTL=300", 5 * time.Minute},
		{joiner.AuthOn, "ETCD_AUTH_TOKEN=jwt,sign-method=RS256", 0},
		{joiner.AuthOff, "", 0},
	} {
		etcd := etcdconf.OfEnviron(strings.Fields(c.setting))
		if got := KeptLogins(t.Context(), many, etcd, joiner.Status{Auth: c.auth}); got.TTL != c.wantTTL {
			t.Errorf("auth %s with %q: %+v, want a TTL of %s", c.auth, c.setting, got, c.wantTTL)
		}
	}
}

func TestDialWaitsOnlyForAQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*hosttest.World)
		code    int
		waits   bool
	}{
		"no quorum":           {func(w *hosttest.World) { w.NoQuorum = true }, 75, true},
		"unreadable data":     {func(w *hosttest.World) { w.Fail(hosttest.Observe, errors.New("unreadable")) }, 78, false},
		"no https client URL": {func(*hosttest.World) {}, 78, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, began := hosttest.New(t, 3), time.Now()
			c.prepare(w)
			_, err := Of(w.Host).Dial(t.Context())
			if waited := time.Since(began) > 0; int(exit.Code(err)) != c.code || waited != c.waits {
				t.Errorf("%s: exit status %d after %s: %v", name, exit.Code(err), time.Since(began), err)
			}
		})
	}
}

func TestAwaitAuthContactsTheClusterOnlyWhileAuthIsDue(t *testing.T) {
	w, contacted := hosttest.New(t, 3), errors.New("contacted")
	w.Fail(hosttest.Observe, contacted)
	w.Parts.Settings.Certs = &membercerts.Host{Dir: membercerts.Dir(t.TempDir())}
	access := Of(w.Host)
	if _, err := access.AwaitAuth(t.Context()); err != nil {
		t.Errorf("auth is not due: %v", err)
	}

	bootstrap := joiner.EtcdConfig{InitialClusterState: joiner.StateNew, InitialCluster: []joiner.Peer{{URLs: w.Member(1).PeerURLs}}}
	due := host.AuthDueFile(w.Host.Settings().Certs)
	if err := due.Record(bootstrap); err != nil {
		t.Fatal(err)
	}

	if _, err := access.AwaitAuth(t.Context()); !errors.Is(err, contacted) || !due.Pending() {
		t.Errorf("auth is due: %v, still pending: %t", err, due.Pending())
	}
}
