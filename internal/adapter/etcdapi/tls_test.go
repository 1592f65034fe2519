package etcdapi

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// until returns a self-signed certificate that expires at end.
func until(t *testing.T, end time.Time) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: end}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// TestExpiredIsTemporary: an expired certificate is a temporary error. An unknown signer is final.
func TestExpiredIsTemporary(t *testing.T) {
	for end, want := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{until(t, time.Now().Add(end))}}
		server.StartTLS()
		defer server.Close()
		s := newTestAPI(t, longTimeout, server.URL).Look(t.Context(), Where{})
		if len(s.Failures) != 1 || s.Failures[0].Denied == "" || s.Failures[0].Dated != want {
			t.Errorf("expires in %s: %+v", end, s.Failures)
		}
	}
}

// TestLoadIsRenewed: a long-running process uses the renewed certificate
// (certfile.Renewed).
func TestLoadIsRenewed(t *testing.T) {
	config, err := filesOf(t, until(t, time.Now().Add(time.Hour))).Load()
	if err != nil || config.GetClientCertificate == nil || len(config.Certificates) != 0 {
		t.Errorf("%+v, %v", config, err)
	}
}

// filesOf writes a certificate and its key into one file.
func filesOf(t *testing.T, pair tls.Certificate) TLSFiles {
	t.Helper()
	private, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	both := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	for _, der := range pair.Certificate {
		both = append(both, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}

	file := filepath.Join(t.TempDir(), "own.pem")
	if err := os.WriteFile(file, both, 0o600); err != nil {
		t.Fatal(err)
	}

	return TLSFiles{Cert: file, Key: file}
}

// wantsAnother returns a server that rejects client certificates. If alert is false, it sends no TLS alert, but
// closes the connection after the handshake, as happens with TLS 1.3.
func wantsAnother(t *testing.T, alert bool) *httptest.Server {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
			conn.Close()
		}
	}))

	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert, NextProtos: []string{"http/1.1"}}
	if alert {
		server.TLS.MaxVersion = tls.VersionTLS12
		server.TLS.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return io.EOF }
	}

	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// TestOwnCertificateExpired: if this host's certificate has expired and a server rejects it, the
// error is temporary, with or without an alert.
func TestOwnCertificateExpired(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	good, old, early := until(t, time.Now().Add(time.Hour)), until(t, time.Now().Add(-time.Hour)), until(t, time.Now().Add(2*time.Hour))
	notYet := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(time.Hour), NotAfter: time.Now().Add(2 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, notYet, notYet, early.PrivateKey.(*ecdsa.PrivateKey).Public(), early.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	early.Certificate = [][]byte{der}
	withOld := good
	withOld.Certificate = [][]byte{good.Certificate[0], old.Certificate[0]}
	for name, c := range map[string]struct {
		own   tls.Certificate
		dated bool
	}{"ended": {old, true}, "not begun": {early, true}, "an intermediate's ended": {withOld, true}, "valid": {good, false}} {
		for _, alert := range []bool{false, true} {
			for _, at := range []port{clientPort, peerPort} {
				server := wantsAnother(t, alert)
				s := lookAs(t, filesOf(t, c.own), server, at)
				f := failureAt(s, server.URL)
				if f.Denied != joiner.TLSFailed || f.Dated != c.dated || strings.Contains(f.Error, "own.pem") != c.dated {
					t.Errorf("%s, alert %t, %s port: %+v", name, alert, at, f)
				}
			}
		}
	}
}

// lookAs asks one server with this client certificate.
func lookAs(t *testing.T, own TLSFiles, server *httptest.Server, at port) Snapshot {
	t.Helper()
	own.CA = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(own.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}

	cfg, where := Config{Client: own, ProbeTimeout: longTimeout}, Where{Peers: []string{server.URL}}
	if at == clientPort {
		cfg.Endpoints, where.Peers = []string{server.URL}, nil
	}

	a, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()

	return a.Look(t.Context(), where)
}

func failureAt(s Snapshot, url string) joiner.Failure {
	for _, f := range s.Failures {
		if f.URL == url {
			return f
		}
	}
	return joiner.Failure{}
}

// TestCipherSuites uses a member that accepts only a suite that Go does not offer by default.
func TestCipherSuites(t *testing.T) {
	only := []uint16{tls.TLS_RSA_WITH_AES_256_GCM_SHA384}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{CipherSuites: only, MaxVersion: tls.VersionTLS12}
	server.StartTLS()
	defer server.Close()
	files := filesOf(t, until(t, time.Now().Add(time.Hour)))
	api, err := New(Config{CipherSuites: only, PeerTLS: server.Client().Transport.(*http.Transport).TLSClientConfig, ProbeTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	if res, err := api.conns.peer.Get(server.URL); err != nil {
		t.Errorf("a request of a command: %v", err)
	} else {
		res.Body.Close()
	}

	for name, c := range map[string]struct {
		as      PeerDialer
		rejects bool
	}{
		"with the suite":     {PeerDialer{TLSFiles: files, CipherSuites: only}, false},
		"without it":         {PeerDialer{TLSFiles: files}, true},
		"not yet signed for": {PeerDialer{Unsigned: true}, false},
	} {
		got := api.ProbePeerPorts(t.Context(), c.as, []joiner.Member{{ID: 1, PeerURLs: []string{server.URL}}})
		if len(got) != 1 || got[0].Rejects != c.rejects || (got[0].Error != "") != c.rejects {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestDialerOfARelease(t *testing.T) {
	d := PeerDialer{Cert: "client", Key: "client", ServerCert: "server", ServerKey: "server", MinVersion: tls.VersionTLS13}
	for version, want := range map[string]struct {
		pair  string
		least uint16
	}{"3.4.23": {"server", 0}, "3.4.34": {"server", tls.VersionTLS13}, "3.5.16": {"client", tls.VersionTLS13}} {
		release, err := joiner.ParseRelease(version)
		if got := d.In(release); err != nil || got.Cert != want.pair || got.Key != want.pair || got.MinVersion != want.least {
			t.Errorf("%s: %+v, %v", version, got, err)
		}
	}
}
