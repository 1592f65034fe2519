package scenario

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// SecretCluster is a set of hosts without systemd that share a secret. It is for tests of client
// applications.
type SecretCluster struct {
	*testing.T
	Lab    *cluster.Lab
	Hosts  []*cluster.Host
	Secret string
}

// NewSecretCluster marks the test as parallel, and creates the hosts and their secret. It starts nothing.
func NewSecretCluster(t *testing.T, size int, version string) *SecretCluster {
	t.Helper()
	slots.Parallel(t)
	lab := cluster.New(t)
	s := &SecretCluster{T: t, Lab: lab, Hosts: lab.Hosts(size, version)}
	s.Secret = s.NewSecret("etcd.secret")
	return s
}

// NewSecret writes a new secret to a file with this name in the lab's directory, and returns its path.
func (s *SecretCluster) NewSecret(name string) string {
	s.Helper()
	file := filepath.Join(s.Lab.Dir(), name)
	if err := os.WriteFile(file, []byte(s.Want(s.Lab.Elastic("secret", "new"), 0).Stdout), 0o600); err != nil {
		s.Fatal(err)
	}
	return file
}

// Flags returns the flags of elastic-etcd on a host. If h is nil, they are those of a machine that has the
// secret but is not a member.
func (s *SecretCluster) Flags(h *cluster.Host) []string {
	var list []string
	for _, each := range s.Hosts {
		list = append(list, each.Name+"="+each.Addr)
	}
	flags := []string{"--secret-file=" + s.Secret, "--hosts=" + strings.Join(list, ",")}
	if h == nil {
		return flags
	}
	return append(flags, "--address="+h.Addr, "--name="+h.Name, "--data-dir="+h.DataDir, "--dead-after=1s")
}

// Start starts elastic-etcd with Flags and these arguments.
func (s *SecretCluster) Start(h *cluster.Host, args ...string) *cluster.Running {
	s.Helper()
	return s.Lab.ElasticStart(cluster.Command{Args: append(s.Flags(h), args...)})
}

// RunElastic is like Start, but waits for the result.
func (s *SecretCluster) RunElastic(h *cluster.Host, args ...string) cluster.Result {
	s.Helper()
	return s.Start(h, args...).Wait()
}

// Want checks the exit status of a run, and that its output contains these texts. It returns r.
func (s *SecretCluster) Want(r cluster.Result, code int, texts ...string) cluster.Result {
	s.Helper()
	if r.Code != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.Stdout+r.Stderr, text) }) {
		s.Fatalf("want exit code %d and %q, got %s", code, texts, r)
	}
	return r
}

// Bootstrap starts all hosts as a new cluster. It does not enable authentication.
func (s *SecretCluster) Bootstrap(etcdFlags ...string) {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range s.Hosts {
		runs = append(runs, s.Start(h, "-o=flags", "--new"))
	}

	var flags []string
	for _, run := range runs {
		flags = append(flags, s.Want(run.Wait(), 0).Stdout)
	}

	for i, h := range s.Hosts {
		s.StartEtcd(h, flags[i], etcdFlags...)
	}

	s.WaitServing()
}

// StartEtcd starts the host's etcd with the flags that elastic-etcd has printed.
func (s *SecretCluster) StartEtcd(h *cluster.Host, flags string, more ...string) {
	h.Launch(nil, slices.Concat(strings.Fields(flags), []string{"--bcrypt-cost=4"}, more)...)
}

// WaitServing waits until every host answers a read.
func (s *SecretCluster) WaitServing() {
	s.Helper()
	for _, h := range s.Hosts {
		admin := s.Admin(h)
		s.Lab.WaitFor(h.Name+" to serve", func(ctx context.Context) error {
			_, err := admin.Get(ctx, "key")
			return err
		})
	}
}

// TLSConfig returns the TLS configuration of a client with these files.
func (s *SecretCluster) TLSConfig(ca, cert, key string) *tls.Config {
	s.Helper()
	config, err := transport.TLSInfo{TrustedCAFile: ca, CertFile: cert, KeyFile: key}.ClientConfig()
	if err != nil {
		s.Fatal(err)
	}
	return config
}

// Dial returns a client of one host. It is closed at the end of the test.
func (s *SecretCluster) Dial(h *cluster.Host, config *tls.Config, user, password string) *clientv3.Client {
	s.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + h.Addr + ":2379"}, TLS: config, Username: user, Password: password, Logger: zap.NewNop(), Context: s.Context()})
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { c.Close() })
	return c
}

// Admin returns a client that uses the host's admin certificate.
func (s *SecretCluster) Admin(h *cluster.Host) *clientv3.Client {
	s.Helper()
	dir := h.DataDir + ".tls/"
	return s.Dial(h, s.TLSConfig(dir+"ca.pem", dir+"admin.pem", dir+"admin-key.pem"), "", "")
}

// Application is the output of client add -o json.
type Application struct {
	Name, CACert, Cert, Key, Patroni, Etcdctl, Prometheus string
	PasswordFile                                          string `json:"password_file"`
	Auth                                                  bool

	Log string
}

// AddClient runs "client add", which must succeed, and returns its output.
func (s *SecretCluster) AddClient(h *cluster.Host, name string, args ...string) Application {
	s.Helper()
	r := s.Want(s.RunElastic(h, append([]string{"client", "add", name, "-o=json", "--ignore-defects", "--out=" + name}, args...)...), 0)
	app := Application{Log: r.Stderr}
	if err := json.Unmarshal([]byte(r.Stdout), &app); err != nil {
		s.Fatal(err)
	}
	return app
}

// ReadFile returns the contents of a file without surrounding white space.
func (s *SecretCluster) ReadFile(file string) string {
	s.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		s.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// WantAuth checks whether authentication is enabled. It tries to log in without a password, which etcd
// rejects with a different message in each case.
func (s *SecretCluster) WantAuth(on bool) {
	s.Helper()
	_, err := s.Admin(s.Hosts[0]).Authenticate(s.Context(), "root", "")
	if err == nil || strings.Contains(err.Error(), "not enabled") == on {
		s.Fatalf("want auth on: %t, and no login of root without a password; got %v", on, err)
	}
}
