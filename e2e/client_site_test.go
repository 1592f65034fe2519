package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// clientSite has hosts without systemd that share a secret.
type clientSite struct {
	*testing.T
	lab    *cluster.Lab
	hosts  []*cluster.Host
	secret string
}

func newClientSite(t *testing.T, size int, version string) *clientSite {
	t.Helper()
	t.Parallel()
	lab := cluster.New(t)
	s := &clientSite{T: t, lab: lab, hosts: lab.Hosts(size, version)}
	s.secret = s.newSecret("etcd.secret")
	return s
}

func (s *clientSite) newSecret(name string) string {
	s.Helper()
	file := filepath.Join(s.lab.Dir(), name)
	if err := os.WriteFile(file, []byte(s.want(s.lab.Elastic("secret", "new"), 0).Stdout), 0o600); err != nil {
		s.Fatal(err)
	}
	return file
}

// flags returns those of a host, or for nil those of a machine that has only the secret.
func (s *clientSite) flags(h *cluster.Host) []string {
	var list []string
	for _, each := range s.hosts {
		list = append(list, each.Name+"="+each.Addr)
	}
	flags := []string{"--secret-file=" + s.secret, "--hosts=" + strings.Join(list, ",")}
	if h == nil {
		return flags
	}
	return append(flags, "--address="+h.Addr, "--name="+h.Name, "--data-dir="+h.DataDir, "--dead-after=1s")
}

func (s *clientSite) start(h *cluster.Host, args ...string) *cluster.Running {
	s.Helper()
	return s.lab.ElasticStart(cluster.Command{Args: append(s.flags(h), args...)})
}

func (s *clientSite) run(h *cluster.Host, args ...string) cluster.Result {
	s.Helper()
	return s.start(h, args...).Wait()
}

// want checks the exit code, and that the output has these texts.
func (s *clientSite) want(r cluster.Result, code int, texts ...string) cluster.Result {
	s.Helper()
	if r.Code != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.Stdout+r.Stderr, text) }) {
		s.Fatalf("want exit code %d and %q, got %s", code, texts, r)
	}
	return r
}

// found starts all hosts, and leaves auth to the test.
func (s *clientSite) found(etcdFlags ...string) {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range s.hosts {
		runs = append(runs, s.start(h, "-o=flags", "--new"))
	}
	var flags []string
	for _, run := range runs {
		flags = append(flags, s.want(run.Wait(), 0).Stdout)
	}
	for i, h := range s.hosts {
		s.launch(h, flags[i], etcdFlags...)
	}
	s.waitServing()
}

func (s *clientSite) launch(h *cluster.Host, flags string, more ...string) {
	h.Launch(nil, slices.Concat(strings.Fields(flags), []string{"--bcrypt-cost=4"}, more)...)
}

func (s *clientSite) waitServing() {
	s.Helper()
	for _, h := range s.hosts {
		admin := s.admin(h)
		s.lab.WaitFor(h.Name+" to serve", func(ctx context.Context) error {
			_, err := admin.Get(ctx, "key")
			return err
		})
	}
}

func (s *clientSite) tls(ca, cert, key string) *tls.Config {
	s.Helper()
	config, err := transport.TLSInfo{TrustedCAFile: ca, CertFile: cert, KeyFile: key}.ClientConfig()
	if err != nil {
		s.Fatal(err)
	}
	return config
}

func (s *clientSite) dial(h *cluster.Host, config *tls.Config, user, password string) *clientv3.Client {
	s.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + h.Addr + ":2379"}, TLS: config, Username: user, Password: password, Logger: zap.NewNop(), Context: s.Context()})
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { c.Close() })
	return c
}

func (s *clientSite) admin(h *cluster.Host) *clientv3.Client {
	s.Helper()
	dir := h.DataDir + ".tls/"
	return s.dial(h, s.tls(dir+"ca.pem", dir+"admin.pem", dir+"admin-key.pem"), "", "")
}

// application is the output of client add -o json.
type application struct {
	Name, CACert, Cert, Key, Patroni, Etcdctl, Prometheus string
	PasswordFile                                          string `json:"password_file"`
	Auth                                                  bool

	log string
}

func (s *clientSite) add(h *cluster.Host, name string, args ...string) application {
	s.Helper()
	r := s.want(s.run(h, append([]string{"client", "add", name, "-o=json", "--out=" + name}, args...)...), 0)
	app := application{log: r.Stderr}
	if err := json.Unmarshal([]byte(r.Stdout), &app); err != nil {
		s.Fatal(err)
	}
	return app
}

func (s *clientSite) read(file string) string {
	s.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		s.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// typed runs commands on a host, in a shell that has the variables of client env.
func (s *clientSite) typed(h *cluster.Host, commands string) cluster.Result {
	s.Helper()
	if _, err := exec.LookPath("etcdctl"); err != nil {
		s.Skip("NOT TESTED: the printed commands need etcdctl (.ci/run installs it)")
	}
	return h.Shell(`eval "$(elastic-etcd client env ` + strings.Join(s.flags(h), " ") + `)"; ` + commands).Wait()
}

// wantAuth asks etcd, which refuses a login in other words if auth is off.
func (s *clientSite) wantAuth(on bool) {
	s.Helper()
	_, err := s.admin(s.hosts[0]).Authenticate(s.Context(), "root", "")
	if err == nil || strings.Contains(err.Error(), "not enabled") == on {
		s.Fatalf("want auth on: %t, and no login of root without a password; got %v", on, err)
	}
}
