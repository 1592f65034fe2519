package trustprobe

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

func newCA(t *testing.T) *secret.CA {
	t.Helper()
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// serveTLS returns the URL of a port with a certificate from signer. It demands a certificate from one
// of the trusted CAs, if there are any.
func serveTLS(t *testing.T, signer *secret.CA, trusted ...*secret.CA) string {
	t.Helper()
	key, err := secret.NewKey()
	if err != nil {
		t.Fatal(err)
	}

	cert, err := signer.Issue(secret.Member("127.0.0.1"), &key.PublicKey, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}

	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}}}
	if len(trusted) > 0 {
		server.TLS.ClientAuth, server.TLS.ClientCAs = tls.RequireAndVerifyClientCert, secret.CAs(trusted).Pool()
	}

	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// TestMembers probes from a host that has the secrets old and next.
func TestMembers(t *testing.T) {
	old, next, unknown := newCA(t), newCA(t), newCA(t)
	forger := newCA(t)
	forger.Cert.RawSubject = old.Cert.RawSubject // it has the name of old, and another key
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	ids := func(cas ...*secret.CA) []string { return secret.CAs(cas).IDs() }
	both := slices.Sorted(slices.Values(ids(old, next)))

	for name, c := range map[string]struct {
		peer, client string
		want         rotation.Member
	}{
		"before a rotation": {
			serveTLS(t, old, old), serveTLS(t, old, old),
			rotation.Member{Answers: true, Signs: ids(old), Trusts: ids(old), Accepts: ids(old)},
		},
		"it trusts both": {
			serveTLS(t, old, old, next), serveTLS(t, old, old, next),
			rotation.Member{Answers: true, Signs: ids(old), Trusts: both, Accepts: ids(old, next)},
		},
		"only its peer port trusts both": {
			serveTLS(t, old, old, next), serveTLS(t, old, old),
			rotation.Member{Answers: true, Signs: ids(old), Trusts: both, Accepts: ids(old)},
		},
		"it asks for no certificate": {
			serveTLS(t, old), serveTLS(t, old),
			rotation.Member{Answers: true, Signs: ids(old)},
		},
		"it has a secret that this host lacks": {
			serveTLS(t, unknown, unknown), serveTLS(t, unknown, unknown),
			rotation.Member{Answers: true, Signs: ids(unknown), Trusts: ids(unknown)},
		},
		"it speaks http": {
			plain.URL, plain.URL,
			rotation.Member{Answers: true, PlainPeers: true, PlainClients: true},
		},
		"a forged certificate counts as no answer": {
			serveTLS(t, forger, old, next), serveTLS(t, forger, old, next),
			rotation.Member{},
		},
	} {
		listed := []joiner.Member{{PeerURLs: []string{c.peer}, ClientURLs: []string{c.client}}}
		if got := Members(t.Context(), etcdconn.Dialer{}, secret.CAs{old, next}, listed); !reflect.DeepEqual(got[0], c.want) {
			t.Errorf("%s:\ngot  %+v\nwant %+v", name, got[0], c.want)
		}
	}
}
