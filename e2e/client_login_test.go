package e2e

import (
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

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

// TestClientDuringUpgrade: a password that goes through etcd 3.5 is empty at a member with 3.4, and
// neither version takes the tokens of the other.
func TestClientDuringUpgrade(t *testing.T) {
	s := newClientSite(t, 3, "3.4")
	s.found()
	first := s.add(nil, "first", "--prefix=/a/")
	restart := func(h *cluster.Host) {
		s.launch(h, s.want(s.run(h, "-o=flags"), 0).Stdout)
		s.waitServing()
	}
	for _, h := range s.hosts[:2] {
		h.Stop()
		h.Version = "3.5"
		restart(h)
	}
	s.wantTokensOfOwnVersion("first", s.read(first.PasswordFile))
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

// wantTokensOfOwnVersion logs in at each member, and writes with that token at each. A token ends with a
// raft index, which each member adds by itself: 3.4 takes that of the login, and 3.5 the one before.
func (s *clientSite) wantTokensOfOwnVersion(user, password string) {
	s.Helper()
	for _, issuer := range s.hosts {
		login, err := s.admin(issuer).Authenticate(s.Context(), user, password)
		if err != nil {
			s.Fatal(err)
		}
		withToken := metadata.AppendToOutgoingContext(s.Context(), rpctypes.TokenFieldNameGRPC, login.Token)
		for _, h := range s.hosts {
			if _, err := s.admin(h).Get(s.Context(), "/a/key"); err != nil { // the member has applied the login
				s.Fatal(err)
			}
			_, err := etcdserverpb.NewKVClient(s.admin(h).ActiveConnection()).Put(withToken, &etcdserverpb.PutRequest{Key: []byte("/a/key")})
			var want error
			if h.Version != issuer.Version {
				want = rpctypes.ErrInvalidAuthToken
			}
			if !errors.Is(rpctypes.Error(err), want) {
				s.Errorf("a token of etcd %s at etcd %s: got %v, want %v", issuer.Version, h.Version, err, want)
			}
		}
	}
}
