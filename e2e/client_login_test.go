package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// TestClientWithoutPassword follows a client whose certificate is its login, with etcdctl.
func TestClientWithoutPassword(t *testing.T) {
	s := newClientSite(t, 1, someWithAuth(t))
	s.found()
	h := s.hosts[0]
	app := s.add(nil, "app", "--prefix=/a/", "--no-password")
	if app.PasswordFile != "" || app.Patroni != "" || strings.Contains(app.Etcdctl, "ETCDCTL_USER") {
		t.Errorf("want no login but the certificate, got %+v", app)
	}
	s.want(s.typed(h, "etcdctl put /a/key value && "+app.Etcdctl), 0, "value")
	s.want(s.typed(h, "! "+strings.Replace(app.Etcdctl, "-- /a/", "-- /b/", 1)), 0, "permission denied")
	s.add(nil, "app", "--prefix=/a/", "--no-password")
	s.want(s.run(nil, "client", "list"), 0, "its certificate is its login")
	s.want(s.run(nil, "client", "renew", "app", "--out=second"), 0)
	s.want(s.typed(h, strings.ReplaceAll(app.Etcdctl, "/app/", "/second/")), 0, "value")
	s.want(s.run(nil, "client", "add", h.Name, "--prefix=/a/", "--no-password", "--out=member"), 2, "could pass for a member")

	s.want(s.run(nil, "client", "remove", "app"), 0)
	s.want(s.typed(h, "! "+app.Etcdctl), 0, "permission denied")
	s.want(s.run(nil, "client", "add", "app", "--prefix=/b/", "--out=third"), 78, "would be a login again")

	for _, kind := range []string{"--no-password=false", "--no-password", "--no-password=false"} {
		s.want(s.typed(h, s.add(nil, "other", "--prefix=/a/", "--replace", kind).Etcdctl), 0, "value")
	}
}

// TestClientDuringUpgrade: a password that goes through etcd 3.5 is empty at a member with 3.4.
func TestClientDuringUpgrade(t *testing.T) {
	s := newClientSite(t, 3, "3.4")
	s.found()
	s.add(nil, "first", "--prefix=/a/")
	restart := func(h *cluster.Host) {
		s.launch(h, s.want(s.run(h, "-o=flags"), 0).Stdout)
		s.waitServing()
	}
	for _, h := range s.hosts[:2] {
		h.Stop()
		h.Version = "3.5"
		restart(h)
	}
	s.hosts[2].Stop()
	s.want(s.run(nil, "client", "add", "app", "--prefix=/a/", "--out=app"), 75, "finish the upgrade")
	restart(s.hosts[2])

	app := s.add(nil, "app", "--prefix=/a/")
	for _, h := range s.hosts {
		if _, err := s.admin(h).Authenticate(t.Context(), "app", s.read(app.PasswordFile)); err != nil {
			t.Errorf("%s refuses the password: %v", h.Name, err)
		}
	}
}
