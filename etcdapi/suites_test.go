package etcdapi

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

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

	if res, err := api.peer.Get(server.URL); err != nil {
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
		got := api.Knock(t.Context(), c.as, []joiner.Member{{ID: 1, PeerURLs: []string{server.URL}}})
		if len(got) != 1 || got[0].Rejects != c.rejects || (got[0].Error != "") != c.rejects {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestDialerOfARelease(t *testing.T) {
	d := PeerDialer{TLSFiles: TLSFiles{Cert: "client", Key: "client"}, ServerCert: "server", ServerKey: "server", MinVersion: tls.VersionTLS13}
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
