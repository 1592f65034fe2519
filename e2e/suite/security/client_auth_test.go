package security

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestAuthOnce lets two initial members enable auth concurrently, after an earlier run was killed halfway. The third
// member runs only after an operator has disabled auth again, and must leave it disabled.
func TestAuthOnce(t *testing.T) {
	s := scenario.NewSecretCluster(t, 3, scenario.VersionWithAuth(t))
	s.Bootstrap()
	first, late := s.Hosts[0], s.Hosts[2]
	admin := s.Admin(first)
	if _, err := admin.UserAddWithOptions(t.Context(), "root", "", &clientv3.UserAddOptions{NoPassword: true}); err != nil {
		t.Fatal(err)
	}

	s.Want(s.RunElastic(first, "status"), 0, "auth should be on, but is still off")
	s.Want(s.RunElastic(first, "maintain", "--dry-run"), 0, "switch auth on")
	s.WantAuth(false)

	for _, run := range []*cluster.Running{s.Start(first, "promote"), s.Start(s.Hosts[1], "maintain")} {
		s.Want(run.Wait(), 0)
	}

	s.WantAuth(true)
	s.Want(s.RunElastic(late, "status", "-o=json"), 0, `"auth": "on"`)

	s.Want(typed(s, first, "etcdctl auth disable"), 0)
	s.Want(s.RunElastic(late, "maintain"), 0)
	s.Want(s.RunElastic(first, "promote"), 0)
	if app := s.AddClient(nil, "app", "--prefix=/app/"); app.Auth || !strings.Contains(app.Log, "auth is off") {
		t.Errorf("client add does not say that auth is off: %+v", app)
	}

	s.WantAuth(false)

	s.Want(s.RunElastic(nil, "auth", "enable"), 0, "auth is on")
	s.WantAuth(true)
}

// TestAuthDeclined checks that --auth=no stays in effect for a later command that is run without the flag.
func TestAuthDeclined(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	s.Bootstrap()
	s.Want(s.RunElastic(s.Hosts[0], "promote", "--auth=no"), 0)
	s.AddClient(nil, "app", "--prefix=/app/")
	s.WantAuth(false)
}

// TestAuthInOlderCluster adds a secret to a cluster that has run without one.
func TestAuthInOlderCluster(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	h := s.Hosts[0]
	h.Start(append(h.IdentityFlags(), "--initial-cluster="+h.Name+"="+h.PeerURL())...)
	s.Lab.WaitHealthy(1, h)
	h.Put("/app/key", "value")
	own, _ := h.Membership().Of(h)
	if _, err := h.Client().MemberUpdate(t.Context(), own.ID, []string{"https://" + h.Addr + ":2380"}); err != nil {
		t.Fatal(err)
	}

	h.Stop()
	s.StartEtcd(h, s.Want(s.RunElastic(h, "-o=flags", "--new"), 0).Stdout)
	s.WaitServing()

	s.Want(s.RunElastic(h, "promote"), 0)
	s.Want(s.RunElastic(h, "maintain"), 0)
	app := s.AddClient(h, "app", "--prefix=/app/")
	s.WantAuth(false)
	s.Want(typed(s, h, app.Etcdctl), 0, "value")

	s.Want(s.RunElastic(h, "auth", "enable"), 0)
	s.WantAuth(true)
	s.Want(typed(s, h, app.Etcdctl), 0, "value")
}
