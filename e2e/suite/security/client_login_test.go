package security

import (
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestClientWithoutPassword uses etcdctl as a client that authenticates with its certificate alone.
func TestClientWithoutPassword(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	s.Bootstrap()
	h := s.Hosts[0]
	app := s.AddClient(nil, "app", "--prefix=/a/", "--no-password")
	if app.PasswordFile != "" || app.Patroni != "" || strings.Contains(app.Etcdctl, "ETCDCTL_USER") {
		t.Errorf("want no login but the certificate, got %+v", app)
	}

	s.Want(typed(s, h, "etcdctl put /a/key value && "+app.Etcdctl), 0, "value")
	s.Want(typed(s, h, "! "+strings.Replace(app.Etcdctl, "-- /a/", "-- /b/", 1)), 0, "permission denied")
	s.AddClient(nil, "app", "--prefix=/a/", "--no-password")
	s.Want(s.RunElastic(nil, "client", "list"), 0, "logs in with its certificate")
	s.Want(s.RunElastic(nil, "client", "renew", "app", "--out=second"), 0)
	s.Want(typed(s, h, strings.ReplaceAll(app.Etcdctl, "/app/", "/second/")), 0, "value")
	s.Want(s.RunElastic(nil, "client", "add", h.Name, "--prefix=/a/", "--no-password", "--out=member"), 2, "could pass for a member")

	s.Want(s.RunElastic(nil, "client", "remove", "app"), 0)
	s.Want(typed(s, h, "! "+app.Etcdctl), 0, "permission denied")
	s.Want(s.RunElastic(nil, "client", "add", "app", "--prefix=/b/", "--out=third"), 78, "could be used to log in as the new client")

	for _, kind := range []string{"--no-password=false", "--no-password", "--no-password=false"} {
		s.Want(typed(s, h, s.AddClient(nil, "other", "--prefix=/a/", "--replace", kind).Etcdctl), 0, "value")
	}
}

// TestClientDuringUpgrade covers a cluster with both etcd 3.4 and 3.5. A password that is set through 3.5 is empty on a
// 3.4 member, and neither version accepts the auth tokens of the other.
func TestClientDuringUpgrade(t *testing.T) {
	s := scenario.NewSecretCluster(t, 3, "3.4")
	s.Bootstrap()
	first := s.AddClient(nil, "first", "--prefix=/a/")
	restart := func(h *cluster.Host) {
		s.StartEtcd(h, s.Want(s.RunElastic(h, "-o=flags"), 0).Stdout)
		s.WaitServing()
	}

	for _, h := range s.Hosts[:2] {
		h.Stop()
		h.Version = "3.5"
		restart(h)
	}

	wantTokensOfOwnVersion(s, "first", s.ReadFile(first.PasswordFile))
	s.Hosts[2].Stop()
	s.Want(s.RunElastic(nil, "client", "add", "app", "--prefix=/a/", "--out=app"), 75, "finish the upgrade")
	restart(s.Hosts[2])

	app := s.AddClient(nil, "app", "--prefix=/a/")
	for _, h := range s.Hosts {
		if _, err := s.Admin(h).Authenticate(t.Context(), "app", s.ReadFile(app.PasswordFile)); err != nil {
			t.Errorf("%s refuses the password: %v", h.Name, err)
		}
	}
}

// wantTokensOfOwnVersion logs in at each member, and tries to write with that token at each member. Only members of the
// same version accept it, because the token's suffix is a raft index that each member appends by itself: 3.4 uses the
// index of the login, and 3.5 the one before.
func wantTokensOfOwnVersion(s *scenario.SecretCluster, user, password string) {
	s.Helper()
	for _, issuer := range s.Hosts {
		login, err := s.Admin(issuer).Authenticate(s.Context(), user, password)
		if err != nil {
			s.Fatal(err)
		}
		withToken := metadata.AppendToOutgoingContext(s.Context(), rpctypes.TokenFieldNameGRPC, login.Token)
		for _, h := range s.Hosts {
			if _, err := s.Admin(h).Get(s.Context(), "/a/key"); err != nil { // ensures that the member has applied the login
				s.Fatal(err)
			}
			_, err := etcdserverpb.NewKVClient(s.Admin(h).ActiveConnection()).Put(withToken, &etcdserverpb.PutRequest{Key: []byte("/a/key")})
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
