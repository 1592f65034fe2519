package e2e

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

func someWithAuth(t *testing.T) string { return etcds.Some(t.Name(), etcds.Since("3.4")...)[0] }

// TestAuthOnce lets two founders switch auth on at once, after a run that was killed half way. The
// third comes only after an operator has switched it off again.
func TestAuthOnce(t *testing.T) {
	s := newClientSite(t, 3, someWithAuth(t))
	s.found()
	first, late := s.hosts[0], s.hosts[2]
	admin := s.admin(first)
	if _, err := admin.UserAddWithOptions(t.Context(), "root", "", &clientv3.UserAddOptions{NoPassword: true}); err != nil {
		t.Fatal(err)
	}
	s.want(s.run(first, "status"), 0, "auth is due and still off")
	s.want(s.run(first, "maintain", "--dry-run"), 0, "switch auth on")
	s.wantAuth(false)

	for _, run := range []*cluster.Running{s.start(first, "promote"), s.start(s.hosts[1], "maintain")} {
		s.want(run.Wait(), 0)
	}
	s.wantAuth(true)
	s.want(s.run(late, "status", "-o=json"), 0, `"auth": "on"`)

	s.want(s.typed(first, "etcdctl auth disable"), 0)
	s.want(s.run(late, "maintain"), 0)
	s.want(s.run(first, "promote"), 0)
	if app := s.add(nil, "app", "--prefix=/app/"); app.Auth || !strings.Contains(app.log, "auth is off") {
		t.Errorf("client add does not say that auth is off: %+v", app)
	}
	s.wantAuth(false)

	s.want(s.run(nil, "auth", "enable"), 0, "auth is on")
	s.wantAuth(true)
}

// TestAuthDeclined: --auth=no holds for a command that does not have the flag.
func TestAuthDeclined(t *testing.T) {
	s := newClientSite(t, 1, someWithAuth(t))
	s.found()
	s.want(s.run(s.hosts[0], "promote", "--auth=no"), 0)
	s.add(nil, "app", "--prefix=/app/")
	s.wantAuth(false)
}

// TestAuthInOlderCluster gives a secret to a cluster that has run without one.
func TestAuthInOlderCluster(t *testing.T) {
	s := newClientSite(t, 1, someWithAuth(t))
	h := s.hosts[0]
	h.Start(append(h.IdentityFlags(), "--initial-cluster="+h.Name+"="+h.PeerURL())...)
	s.lab.WaitHealthy(1, h)
	h.Put("/app/key", "value")
	own, _ := h.Membership().Of(h)
	if _, err := h.Client().MemberUpdate(t.Context(), own.ID, []string{"https://" + h.Addr + ":2380"}); err != nil {
		t.Fatal(err)
	}
	h.Stop()
	s.launch(h, s.want(s.run(h, "-o=flags", "--new"), 0).Stdout)
	s.waitServing()

	s.want(s.run(h, "promote"), 0)
	s.want(s.run(h, "maintain"), 0)
	app := s.add(h, "app", "--prefix=/app/")
	s.wantAuth(false)
	s.want(s.typed(h, app.Etcdctl), 0, "value")

	s.want(s.run(h, "auth", "enable"), 0)
	s.wantAuth(true)
	s.want(s.typed(h, app.Etcdctl), 0, "value")
}
