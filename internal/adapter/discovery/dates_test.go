package discovery

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// ownFiles writes a certificate with these dates, and its key.
func ownFiles(t *testing.T, from, until time.Duration) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}

	pkcs8, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}

	return pemFile(t, "CERTIFICATE", der), pemFile(t, "PRIVATE KEY", pkcs8)
}

// refusesCertificates starts a service that refuses client certificates: with an alert
// that gives no reason, or by closing the connection.
func refusesCertificates(t *testing.T, alert bool) (url, ca string) {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
			conn.Close()
		}
	}))

	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	if alert {
		s.EnableHTTP2, s.TLS.MaxVersion = true, tls.VersionTLS12
		s.TLS.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return io.EOF }
	}

	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL, pemFile(t, "CERTIFICATE", s.Certificate().Raw)
}

// TestExpiredClientCertificate: a certificate that is rejected because of its dates can be renewed,
// so the error is not permanent. It names the file.
func TestExpiredClientCertificate(t *testing.T) {
	const hour = time.Hour
	for name, c := range map[string]struct {
		from, until time.Duration
		alert, old  bool
	}{
		"ended":                {-2 * hour, -hour, true, true},
		"not begun":            {hour, 2 * hour, true, true},
		"ended, and a hang-up": {-2 * hour, -hour, false, true},
		"valid":                {-hour, hour, true, false},
	} {
		url, ca := refusesCertificates(t, c.alert)
		cert, key := ownFiles(t, c.from, c.until)
		v2, err := NewV2(url+"/t", Config{CA: ca, Cert: cert, Key: key})
		if err != nil {
			t.Fatal(err)
		}
		checkDates(t, name+", v2", v2.Look(t.Context()), c.old, cert)
		if !c.alert {
			continue // gRPC sends data first, and would get no answer
		}
		v3, err := NewV3(v3Config(func(conf *V3Config) {
			conf.Endpoints, conf.CA, conf.Cert, conf.Key, conf.InsecureTransport = []string{url}, ca, cert, key, false
		}))
		if err != nil {
			t.Fatal(err)
		}
		defer v3.Close()
		checkDates(t, name+", v3", v3.Look(t.Context()), c.old, cert)
	}
}

func checkDates(t *testing.T, name string, d joiner.Discovery, old bool, cert string) {
	t.Helper()
	if d.Error == "" || d.Refuses == old || strings.Contains(d.Error, "this host's certificate "+cert) != old {
		t.Errorf("%s: %+v", name, d)
	}
}
