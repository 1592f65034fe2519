package security

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestClientLife tests a client from its creation to its removal, from a machine that is not a member.
func TestClientLife(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	s.Bootstrap()
	h := s.Hosts[0]
	client := func(args ...string) []string { return append([]string{"client"}, args...) }
	s.Want(s.RunElastic(nil, client("add", "app", "--prefix=/a/", "--out="+s.Secret+"/below")...), 78, "cannot be written")
	s.WantAuth(false)

	prefixes := []string{"--prefix=/it's, $HOME/", "--prefix=/b/"}
	app := s.AddClient(nil, "app", prefixes...)
	s.WantAuth(true)
	for file, mode := range map[string]os.FileMode{filepath.Dir(app.Key): 0o700, app.Key: 0o600, app.PasswordFile: 0o600} {
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: want mode %o, got %v, %v", file, mode, info, err)
		}
	}

	s.Want(typed(s, h, `etcdctl put '/it'\''s, $HOME/key' value && `+app.Etcdctl), 0, "value")
	password, cert := s.ReadFile(app.PasswordFile), s.ReadFile(app.Cert)
	s.AddClient(nil, "app", prefixes...)
	if s.ReadFile(app.PasswordFile) != password || s.ReadFile(app.Cert) != cert {
		t.Error("the same command has changed the files")
	}

	s.Want(s.RunElastic(nil, client("add", "app", "--prefix=/b/", "--out=elsewhere")...), 78, "client renew app")
	s.Want(s.RunElastic(nil, client("add", "app", "--prefix=/b/", "--out=app")...), 78, "other rights")
	s.Want(s.RunElastic(nil, client("add", "other", "--prefix=/b/", "--out=app")...), 78, "not a file of the client other")
	if _, err := os.Stat(filepath.Join(s.Lab.Dir(), "elsewhere")); err == nil {
		t.Error("a refusal has left a directory")
	}

	s.Want(s.RunElastic(nil, client("renew", "app", "--out=elsewhere")...), 0)
	dir := filepath.Join(s.Lab.Dir(), "elsewhere")
	renewed := s.Dial(h, s.TLSConfig(dir+"/ca.pem", dir+"/client.pem", dir+"/client-key.pem"), "app", password)
	if _, err := renewed.Put(t.Context(), "/b/key", "value"); err != nil {
		t.Errorf("the new certificate with the old password: %v", err)
	}

	s.AddClient(nil, "app", "--prefix=/b/", "--read-only", "--replace")
	s.Want(s.RunElastic(nil, client("list")...), 0, "app     read /b/*\n")
	if _, err := renewed.Put(t.Context(), "/b/key", "value"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a write of a client that may only read: %v", err)
	}

	s.Want(s.RunElastic(nil, client("remove", "app")...), 0, "certificate stays valid")
	s.Want(typed(s, h, "! "+app.Etcdctl), 0, "authentication failed")
	s.Want(s.RunElastic(nil, client("remove", "app")...), 78, "no client")
	if s.AddClient(nil, "app", prefixes...); s.ReadFile(app.PasswordFile) == password {
		t.Error("the password of a removed client is valid again")
	}

	// Only a restart would end a watch on keys that the client loses, and this member has no unit.
	watcher := s.Dial(h, s.TLSConfig(dir+"/ca.pem", app.Cert, app.Key), "app", s.ReadFile(app.PasswordFile))
	<-watcher.Watch(t.Context(), "/b/key", clientv3.WithCreatedNotify())
	s.AddClient(nil, "app", append(prefixes, "--prefix=/c/", "--replace")...)
	for range 2 { // a retry must not report success
		s.Want(s.RunElastic(nil, client("add", "app", "--out=app", "--prefix=/c/", "--replace")...), 78, "still receives new values")
	}
}

// TestClientConfined checks which access a cluster with a secret denies, on each minor version of etcd.
func TestClientConfined(t *testing.T) {
	slots.Parallel(t)
	for _, version := range append(etcds.Since("3.4"), scenario.DebianEtcd) {
		t.Run(version, func(t *testing.T) {
			s := scenario.NewSecretCluster(t, 1, version)
			s.Bootstrap()
			h := s.Hosts[0]
			app := s.AddClient(h, "app", "--prefix=/app/")
			admin := s.Admin(h)
			if _, err := admin.Put(t.Context(), "/other", "hidden"); err != nil {
				t.Fatal(err)
			}

			defective := slices.Contains([]string{"3.4.34", scenario.DebianEtcd}, h.Version)
			if strings.Contains(app.Log, "nested-txn-unchecked") != defective {
				t.Errorf("want a warning of the defect: %t, got %s", defective, app.Log)
			}

			second := s.RunElastic(h, "client", "add", "second", "--prefix=/second/", "--out=second")
			if isRefused := second.Code == 78 && strings.Contains(second.Stderr, "could also read and write"); isRefused != defective {
				t.Errorf("want a refusal of a second client: %t, got %s", defective, second)
			}

			wantStrangersOut(s, app)
			wantConfinedByGRPC(s, app, defective)
			wantConfinedByGateway(s, app, defective)
			scraper := s.AddClient(h, "prometheus", "--metrics-only")
			if strings.Contains(scraper.Log, "even the certificate of prometheus can read and write all keys") != defective {
				t.Errorf("want a warning that it gives keys: %t, got %s", defective, scraper.Log)
			}

			wantMetricsOnly(s, scraper, defective)
			s.Want(s.RunElastic(h, "client", "remove", "prometheus"), 0)
			s.AddClient(h, "prometheus", "--prefix=/", "--no-password", "--out=later") // the first certificate must not gain the rights of this new client
			wantMetricsOnly(s, scraper, defective)
			if found, err := admin.Get(t.Context(), "/other"); err != nil || len(found.Kvs) != 1 || found.Kvs[0].Version != 1 {
				t.Errorf("the other key has changed: %v, %v", found, err)
			}

			if list, err := admin.MemberList(t.Context()); err != nil || len(list.Members) != 1 {
				t.Errorf("the members have changed: %v, %v", list, err)
			}

			wantWarnedOfFullDatabase(s, scraper)
		})
	}
}

// wantStrangersOut checks that both ports reject a caller with another secret or with none, and that the peer port
// rejects an application.
func wantStrangersOut(s *scenario.SecretCluster, app scenario.Application) {
	h, stranger := s.Hosts[0], s.Lab.Host(s.Hosts[0].Version)
	other := &scenario.SecretCluster{T: s.T, Lab: s.Lab, Hosts: s.Hosts, Secret: s.NewSecret("other.secret")}
	if r := other.RunElastic(stranger, "-o=flags", "--cluster-size=2", "--timeout=2s"); r.Code == 0 || r.Stdout != "" {
		s.Errorf("a host with another secret: %s", r)
	}

	dir, own := stranger.DataDir+".tls/", h.DataDir+".tls/"
	peer, client := "https://"+h.Addr+":2380/members", "https://"+h.Addr+":2379/version"
	for _, try := range []struct {
		who, url string
		config   *tls.Config
		admitted bool
	}{
		{"a member", peer, s.TLSConfig(app.CACert, own+"member.pem", own+"member-key.pem"), true},
		{"an application", client, s.TLSConfig(app.CACert, app.Cert, app.Key), true},
		{"an application", peer, s.TLSConfig(app.CACert, app.Cert, app.Key), false},
		{"a member of another secret", peer, s.TLSConfig(app.CACert, dir+"member.pem", dir+"member-key.pem"), false},
		{"the admin of another secret", client, s.TLSConfig(app.CACert, dir+"admin.pem", dir+"admin-key.pem"), false},
		{"no certificate", peer, s.TLSConfig(app.CACert, "", ""), false},
		{"no certificate", client, s.TLSConfig(app.CACert, "", ""), false},
	} {
		if body, err := request(s, try.config, http.MethodGet, try.url, "", ""); (err == nil) != try.admitted {
			s.Errorf("%s at %s: want admitted: %t, got %q, %v", try.who, try.url, try.admitted, body, err)
		}
	}
}

func wantConfinedByGRPC(s *scenario.SecretCluster, app scenario.Application, defective bool) {
	ctx, config := s.Context(), s.TLSConfig(app.CACert, app.Cert, app.Key)
	logins := map[string]string{"": ""}
	if app.PasswordFile != "" {
		logins[app.Name] = s.ReadFile(app.PasswordFile)
	}

	for user, password := range logins {
		c := s.Dial(s.Hosts[0], config, user, password)
		if _, err := c.Put(ctx, "/app/key", "value"); (err == nil) != (user != "") {
			s.Errorf("user %q within the prefix: %v", user, err)
		}
		get := clientv3.OpGet("/other")
		txn := func(op clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, []clientv3.Op{op}, nil) }
		refused := func(what string, err error) {
			if err == nil || !strings.Contains(err.Error(), "permission denied") && !strings.Contains(err.Error(), "user name is empty") {
				s.Errorf("user %q, %s: %v", user, what, err)
			}
		}
		for what, op := range map[string]clientv3.Op{
			"get": get, "put": clientv3.OpPut("/other", ""), "delete": clientv3.OpDelete("/other"), "transaction": txn(get),
			"get from the prefix on": clientv3.OpGet("/app/", clientv3.WithFromKey()), "put an intent": clientv3.OpPut("_elastic-etcd/intent", ""),
		} {
			_, err := c.Do(ctx, op)
			refused(what, err)
		}
		watched := <-c.Watch(ctx, "/other", clientv3.WithRev(1))
		refused("watch", watched.Err())
		_, err := c.MemberAddAsLearner(ctx, []string{s.Lab.DeadURL()})
		refused("add a member", err)
		_, err = c.AuthDisable(ctx)
		refused("switch auth off", err)
		snapshot, err := c.Snapshot(ctx)
		if err == nil {
			_, err = io.ReadAll(snapshot)
		}
		refused("snapshot", err)

		answer, err := c.Do(ctx, txn(clientv3.OpTxn(nil, []clientv3.Op{get, clientv3.OpPut("/beyond", "")}, nil)))
		if !defective {
			refused("nested transaction", err)
		} else if err != nil || !strings.Contains(fmt.Sprint(answer.Txn().Responses), "hidden") {
			s.Errorf("user %q: the defect nested-txn-unchecked does not show: %v", user, err)
		}
	}
}

// wantConfinedByGateway checks an application's rights through the JSON gateway, which Patroni uses. The gateway itself
// calls etcd with the member's certificate.
func wantConfinedByGateway(s *scenario.SecretCluster, app scenario.Application, defective bool) {
	config := s.TLSConfig(app.CACert, app.Cert, app.Key)
	post := func(path, token, body string) (string, error) {
		return request(s, config, http.MethodPost, "https://"+s.Hosts[0].Addr+":2379/v3/"+path, token, body)
	}

	key := func(name string) string {
		return fmt.Sprintf(`{"key": %q}`, base64.StdEncoding.EncodeToString([]byte(name)))
	}

	tokens := []string{""}
	if app.PasswordFile != "" {
		body, err := post("auth/authenticate", "", fmt.Sprintf(`{"name": %q, "password": %q}`, app.Name, s.ReadFile(app.PasswordFile)))
		var login struct{ Token string }
		if err = errors.Join(err, json.Unmarshal([]byte(body), &login)); err != nil {
			s.Fatal(err)
		}
		tokens = append(tokens, login.Token)
	}

	for _, token := range tokens {
		if body, err := post("kv/put", token, key("/app/key")); (err == nil) != (token != "") {
			s.Errorf("token %q within the prefix: %s, %v", token, body, err)
		}
		txn := `{"success": [{"request_range": ` + key("/other") + `}]}`
		tries := [][2]string{
			{"kv/range", key("/other")}, {"kv/put", key("/other")}, {"kv/deleterange", key("/other")}, {"kv/txn", txn},
			{"auth/disable", "{}"}, {"cluster/member/add", fmt.Sprintf(`{"isLearner": true, "peerURLs": [%q]}`, s.Lab.DeadURL())},
		}
		if !defective {
			tries = append(tries, [2]string{"kv/txn", `{"success": [{"request_txn": ` + txn + `}]}`})
		}
		for _, try := range tries {
			body, err := post(try[0], token, try[1])
			if err == nil || !slices.ContainsFunc([]string{"permission denied", "user name is empty", "user name not found", "user not found"}, func(why string) bool { return strings.Contains(body, why) }) {
				s.Errorf("token %q, %s: %s, %v", token, try, body, err)
			}
		}
	}
}

// request returns an error for every status but 200.
func request(s *scenario.SecretCluster, config *tls.Config, method, url, token, body string) (string, error) {
	request, err := http.NewRequestWithContext(s.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}

	if token != "" {
		request.Header.Set("Authorization", token)
	}

	answer, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		err = errors.New(answer.Status)
	}

	return string(text), err
}
