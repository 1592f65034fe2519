// Package startcheck_test compares internal/etcd/startcheck with real servers.
package startcheck_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	nobody   = 65534
	tlsGroup = 4711
)

// host is a directory with valid and invalid files, and a loopback address of its own. Its etcd runs in that directory.
type host struct {
	t       *testing.T
	dir, ip string
	program startcheck.Program
	client  *http.Client
	unit    generator.Unit
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMain(m *testing.M) {
	removeCopies, err := etcds.UseCopies()
	defer removeCopies()
	if err != nil {
		panic(err)
	}
	m.Run()
}

func newHost(t *testing.T, version string, ca *authority) *host {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: an etcd of another user needs root (.ci/run has it)")
	}

	binary, err := etcds.Binary(version)
	must(t, err)
	h := &host{t: t, dir: t.TempDir(), ip: fmt.Sprintf("127.%d.%d.%d", 200+mathrand.IntN(50), mathrand.IntN(256), 1+mathrand.IntN(254))}
	h.program = startcheck.Program{Path: binary, Version: joiner.Version{Major: 3}}
	_, err = fmt.Sscanf(version, "3.%d", &h.program.Version.Minor)
	must(t, err)
	must(t, os.Chmod(filepath.Dir(h.dir), 0o755))
	h.unit = generator.Unit{
		Name: "etcd.service", User: "nobody", Groups: []string{fmt.Sprint(tlsGroup)}, WorkingDirectory: h.dir, Command: []string{binary},
		Environment: map[string]string{},
	}
	h.set("NAME=n1 DATA_DIR=own/data LISTEN_CLIENT_URLS=http://@:2379 ADVERTISE_CLIENT_URLS=http://@:2379 LISTEN_PEER_URLS=http://@:2380")

	h.write("ca.pem", ca.pem(), 0, 0, 0o644)
	for name, uses := range map[string][]x509.ExtKeyUsage{
		"both": {x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, "server": {x509.ExtKeyUsageServerAuth}, "client": {x509.ExtKeyUsageClientAuth},
	} {
		var ips []net.IP
		if name != "client" {
			ips = []net.IP{net.ParseIP(h.ip), net.IPv4(127, 0, 0, 1)} // the second is the source address of its outgoing connections
		}
		cert, key := ca.issue(t, uses, ips)
		h.write(name+".pem", cert, 0, 0, 0o644)
		h.write(name+".key", key, nobody, 0, 0o600)
	}

	pair, err := tls.LoadX509KeyPair(h.dir+"/client.pem", h.dir+"/client.key")
	must(t, err)
	h.client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}},
	}}
	h.mkdir("own", nobody, 0o700)
	return h
}

func (h *host) write(name string, content []byte, uid, gid int, mode os.FileMode) {
	path := filepath.Join(h.dir, name)
	must(h.t, os.WriteFile(path, content, mode))
	must(h.t, os.Chown(path, uid, gid))
}

func (h *host) mkdir(name string, uid int, mode os.FileMode) {
	must(h.t, os.Mkdir(filepath.Join(h.dir, name), mode))
	must(h.t, os.Chown(filepath.Join(h.dir, name), uid, 0))
}

// set applies a list of flags and of variables, which are given without the prefix ETCD_. In both, @ stands for the
// address of the host, and ~ for a space.
func (h *host) set(settings string) {
	for word := range strings.FieldsSeq(settings) {
		word = strings.NewReplacer("@", h.ip, "~", " ").Replace(word)
		name, value, assigned := strings.Cut(word, "=")
		switch {
		case !assigned || name[0] == '-':
			h.unit.Command = append(h.unit.Command, word)
		case value == "":
			delete(h.unit.Environment, "ETCD_"+name)
		default:
			h.unit.Environment["ETCD_"+name] = value
		}
	}
}

// etcd returns what elastic-etcd knows of the next start.
func (h *host) etcd() (startcheck.Etcd, etcdconf.Config) {
	conf := etcdconf.OfUnit(h.unit, "")
	must(h.t, conf.ReadErr)
	e := startcheck.Of(h.unit, conf)
	e.DataDir, e.WALDir = conf.Path("data-dir"), conf.Path("wal-dir")
	return e, conf
}

// server is a running etcd.
type server struct {
	exited chan struct{}
	mu     sync.Mutex
	log    bytes.Buffer
}

func (s *server) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(b)
}

func (s *server) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

// start runs etcd as systemd would. It executes the binary through a file descriptor, because the user nobody may have
// no access to its path.
func (h *host) start(env ...string) *server {
	binary, err := os.Open(h.program.Path)
	must(h.t, err)
	defer binary.Close()
	s := &server{exited: make(chan struct{})}
	cmd := exec.Command("/proc/self/fd/3", h.unit.Command[1:]...)
	for name, value := range h.unit.Environment {
		env = append(env, name+"="+value)
	}

	cmd.Env, cmd.Dir, cmd.Stderr, cmd.Stdout, cmd.ExtraFiles = env, h.dir, s, s, []*os.File{binary}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody, Groups: []uint32{tlsGroup}}}
	must(h.t, cmd.Start())
	go func() { _ = cmd.Wait(); close(s.exited) }()
	h.t.Cleanup(func() { _ = cmd.Process.Kill(); <-s.exited })
	return s
}

// answers reports whether a port answers a request for a path, with or without TLS.
func (h *host) answers(port, path string) bool {
	for _, scheme := range []string{"http", "https"} {
		if resp, err := h.client.Get(scheme + "://" + h.ip + ":" + port + path); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return true
			}
		}
	}
	return false
}

// outcome waits until works returns true, or until the server has exited or logged one of the failures.
func (s *server) outcome(t *testing.T, works func() bool, failures ...string) bool {
	tick, late := time.Tick(50*time.Millisecond), time.After(time.Minute)
	for {
		select {
		case <-s.exited:
			return false
		case <-late:
			t.Fatalf("etcd neither works nor fails:\n%s", s)
		case <-tick:
		}
		if works() {
			return true
		}
		for _, failure := range failures {
			if strings.Contains(s.String(), failure) {
				return false
			}
		}
	}
}

type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *authority {
	ca := &authority{}
	ca.cert, ca.key = ca.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign})
	return ca
}

func (ca *authority) sign(t *testing.T, c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, parentKey := ca.cert, ca.key
	if parent == nil {
		parent, parentKey = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, parentKey)
	must(t, err)
	c, err = x509.ParseCertificate(der)
	must(t, err)
	return c, key
}

func (ca *authority) issue(t *testing.T, uses []x509.ExtKeyUsage, ips []net.IP) (cert, key []byte) {
	c, k := ca.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "member"}, ExtKeyUsage: uses, IPAddresses: ips})
	der, err := x509.MarshalECPrivateKey(k)
	must(t, err)
	return encode("CERTIFICATE", c.Raw), encode("EC PRIVATE KEY", der)
}

func (ca *authority) pem() []byte { return encode("CERTIFICATE", ca.cert.Raw) }

func (ca *authority) crl(t *testing.T) []byte {
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), NextUpdate: time.Now().Add(time.Hour)}, ca.cert, ca.key)
	must(t, err)
	return der
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
