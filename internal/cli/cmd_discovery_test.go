package cli

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// testService starts a discovery service, and counts its requests.
func testService(t *testing.T, o server.Options) (url string, asked *atomic.Int64) {
	t.Helper()
	store, err := server.Open(filepath.Join(t.TempDir(), "d.db"))
	if err != nil {
		t.Fatal(err)
	}

	handler, err := server.New(store, o)
	if err != nil {
		t.Fatal(err)
	}

	asked = new(atomic.Int64)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		handler.ServeHTTP(w, r)
	}))

	t.Cleanup(func() { s.Close(); store.Close() })
	return s.URL, asked
}

// want runs a command and checks its exit code and standard error.
func want(t *testing.T, code int, says string, env []string, args ...string) (stdout string) {
	t.Helper()
	got, stdout, stderr := elastic(t, env, args...)
	if got != code || !strings.Contains(stderr, says) || code != 0 && stdout != "" {
		t.Errorf("%q: exit code %d, %q, %q; want %d, %q", args, got, stdout, stderr, code, says)
	}
	return stdout
}

// TestDiscoveryDelete: only the secret deletes the token, and no other user can read
// its file.
func TestDiscoveryDelete(t *testing.T) {
	url, _ := testService(t, server.Options{})
	file, other := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "other")
	token := strings.TrimSuffix(want(t, 0, "", nil, "discovery", "new", "--server="+url, "--secret-file="+file), "\n")
	want(t, 0, "", nil, "discovery", "new", "--server="+url, "--secret-file="+other)
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 || !strings.HasPrefix(token, url+"/") || strings.Contains(token, "\n") {
		t.Errorf("%q: %v %v", token, info, err)
	}

	want(t, 2, "no secret", nil, "discovery", "delete", token)
	want(t, 2, "URL of exactly one token", nil, "discovery", "delete", "--secret-file="+file)
	want(t, 2, "no such file", nil, "discovery", "delete", token, "--secret-file="+file+"x")
	want(t, 78, "not the admin secret", nil, "discovery", "delete", token, "--secret-file="+other)
	want(t, 75, "connection refused", nil, "discovery", "delete", "http://127.0.0.1:1/x", "--secret-file="+file)
	want(t, 2, "not valid", nil, "discovery", "delete", "x", "--secret-file="+file)
	if got := want(t, 0, "", nil, "discovery", "delete", token, "--secret-file="+file); got != "" {
		t.Errorf("printed %q", got)
	}

	want(t, 78, "there is no such token", nil, "discovery", "delete", token, "--secret-file="+file)
	want(t, 78, "there is no such token", nil, "discovery", "show", token)
}

// TestDiscoveryDeleteVariables: both the file and the secret can be given by a
// variable. The operator has a separate secret.
func TestDiscoveryDeleteVariables(t *testing.T) {
	url, _ := testService(t, server.Options{MayDelete: func(sent string) bool { return sent == "operator-of-the-service" }})
	for _, env := range [][]string{{"ELASTIC_ETCD_DISCOVERY_SECRET_FILE=%"}, {"ELASTIC_ETCD_DISCOVERY_SECRET=$"}, {"ELASTIC_ETCD_DISCOVERY_SECRET=operator-of-the-service"}} {
		file := filepath.Join(t.TempDir(), "secret")
		token := strings.TrimSpace(want(t, 0, "", nil, "discovery", "new", "--server="+url, "--secret-file="+file))
		secret, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		env[0] = strings.NewReplacer("%", file, "$", strings.TrimSpace(string(secret))).Replace(env[0])
		want(t, 0, "", env, "discovery", "delete", token)
		want(t, 78, "no such token", nil, "discovery", "show", token)
	}
}

// TestSecretFile checks that an existing file is not overwritten, and that no token is created in that case. If the
// command gets no token or no secret, it leaves no file behind.
func TestSecretFile(t *testing.T) {
	url, asked := testService(t, server.Options{})
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	if err := os.WriteFile(file, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := os.Symlink(filepath.Join(dir, "target"), link); err != nil {
		t.Fatal(err)
	}

	for _, path := range []string{file, link} {
		want(t, 2, "file exists", nil, "discovery", "new", "--server="+url, "--secret-file="+path)
	}

	want(t, 2, "no such file", nil, "discovery", "new", "--server="+url, "--secret-file="+filepath.Join(dir, "none", "file"))
	want(t, 2, "--secret-file", nil, "discovery", "new", "--v2", "--server="+url, "--secret-file="+filepath.Join(dir, "v2"))
	want(t, 2, "--secret-file", nil, "discovery", "new", "--endpoints="+url, "--secret-file="+filepath.Join(dir, "v3"))
	if b, err := os.ReadFile(file); string(b) != "mine" || err != nil || asked.Load() != 0 {
		t.Errorf("%q, %v, asked %d times", b, err, asked.Load())
	}

	want(t, 75, "connection refused", nil, "discovery", "new", "--server=http://127.0.0.1:1", "--secret-file="+filepath.Join(dir, "down"))
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(registry.SecretHeader, "$(reboot)")
		_, _ = w.Write([]byte("http://h/0123"))
	}))

	defer old.Close()
	want(t, 78, "without an admin secret", nil, "discovery", "new", "--server="+old.URL, "--secret-file="+filepath.Join(dir, "old"))
	if left, err := os.ReadDir(dir); len(left) != 2 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
}

// TestDiscoveryHelp: the help does not list the flags of a decision.
func TestDiscoveryHelp(t *testing.T) {
	for _, args := range []string{"discovery --help", "discovery -h", "discovery help", "help discovery", "discovery serve --help", "discovery help serve", "discovery new -h"} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(args)...)
		if code != 0 || !strings.Contains(stdout, "USAGE:") || stderr != "" {
			t.Errorf("%s: exit code %d, %q, %q", args, code, stdout, stderr)
		}
		if strings.Contains(stdout, "GLOBAL") || strings.Contains(stdout, "--join-strategy") {
			t.Errorf("%s: %s", args, stdout)
		}
		if !strings.Contains(args, "serve") && !strings.Contains(args, "new") && (!strings.Contains(stdout, "COMMANDS:\n   serve  ") || !strings.Contains(stdout, "\n   new    ")) {
			t.Errorf("%s: %s", args, stdout)
		}
	}
}

// TestDiscoveryNewFails: the exit code shows if another try may help, and the error
// names the address.
func TestDiscoveryNewFails(t *testing.T) {
	answers := func(code int) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
		t.Cleanup(s.Close)
		return s.URL
	}

	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog, secure.EnableHTTP2 = log.New(io.Discard, "", 0), true
	secure.StartTLS()
	t.Cleanup(secure.Close)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"--server=http://127.0.0.1:1", 75, "127.0.0.1:1: connection refused"},
		{"--v2 --server=http://127.0.0.1:1", 75, "127.0.0.1:1: connection refused"},
		{"--endpoints=http://127.0.0.1:1", 75, "127.0.0.1:1: connection refused"},
		{"--server=" + answers(500), 75, "500 Internal"},
		{"--v2 --server=" + answers(503), 75, "503 Service"},
		{"--server=" + answers(429), 75, "429 Too Many"},
		{"--server=" + answers(401), 78, "401 Unauthorized"},
		{"--v2 --server=" + answers(403), 78, "403 Forbidden"},
		{"--server=" + answers(400), 78, "400 Bad Request"},
		{"--server=" + answers(302), 78, "302 Found"},
		{"--server=" + answers(404), 78, "404 Not Found"},
		{"--server=" + answers(200), 78, "did not answer with a URL"},
		{"--v2 --server=" + answers(404), 78, "serves no v2 keys"},
		{"--v2 --server=" + answers(200), 78, "with v2 keys?"},
		{"--endpoints=" + answers(404), 78, "does not speak gRPC"},
		{"--server=" + secure.URL, 78, strings.TrimPrefix(secure.URL, "https://") + ": TLS: failed to verify"},
		{"--server=" + strings.Replace(answers(200), "http:", "https:", 1), 78, "gave HTTP response"},
		{"--endpoints=" + secure.URL, 78, secure.URL + ": TLS: failed to verify"},
		{"--endpoints=,", 2, "no URL"},
		{"--endpoints=http://u:hidden@h:1", 2, "give --user"},
		{"--server=http://u:hidden@h:1", 2, "not supported"},
		{"--server=ftp://h:1", 2, "is not a URL such as http://"},
		{"--v2 --server=//h:1", 2, "is not a URL such as http://"},
	} {
		code, stdout, stderr := elastic(t, nil, append([]string{"discovery", "new"}, strings.Fields(c.args)...)...)
		if code != c.code || stdout != "" || !strings.Contains(stderr, c.says) || strings.Contains(stderr, "hidden") {
			t.Errorf("%s: exit code %d, %q, %q; want %d, %q", c.args, code, stdout, stderr, c.code, c.says)
		}
	}
}

// TestDiscoveryShowOnHost: without an argument, the token is the host's own. For another token, the host's configuration
// does not apply.
func TestDiscoveryShowOnHost(t *testing.T) {
	url, _ := testService(t, server.Options{})
	own := strings.TrimSpace(want(t, 0, "", nil, "discovery", "new", "--server="+url))
	other := strings.TrimSpace(want(t, 0, "", nil, "discovery", "new", "--server="+url))
	conf := "ETCD_NAME=a\nELASTIC_ETCD_DISCOVERY=" + own + "\n"
	root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: conf})
	if code, stdout, stderr := onHost(t, root, nil, "discovery show"); code != 0 || !strings.HasPrefix(stdout, own) {
		t.Errorf("the host's token: exit code %d, %s%s", code, stdout, stderr)
	}
	root = configuredHost(t, map[string]string{"proc/cmdline": "", confFile: conf + "ELASTIC_ETCD_SECRET_FILE=/missing\n"})
	if code, stdout, stderr := onHost(t, root, nil, "discovery show "+other); code != 0 || !strings.HasPrefix(stdout, other) {
		t.Errorf("another token: exit code %d, %s%s", code, stdout, stderr)
	}
}
