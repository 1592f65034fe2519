package smallfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func file(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFiles(t *testing.T) {
	if line, err := Line(file(t, []byte("secret\r\n"))); line != "secret" || err != nil {
		t.Errorf("Line: %q, %v", line, err)
	}
	if b, err := Read(file(t, make([]byte, Limit))); len(b) != Limit || err != nil {
		t.Errorf("Read: %d bytes, %v", len(b), err)
	}
	if _, err := Read(file(t, make([]byte, Limit+1))); err == nil {
		t.Error("Read reads more than Limit")
	}
}

func TestCertificates(t *testing.T) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	private, err := x509.MarshalPKCS8PrivateKey(s.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	cert := file(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	key := file(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	pair, err := KeyPair(cert, key)
	if err != nil || !pair.Leaf.Equal(s.Certificate()) {
		t.Fatalf("KeyPair: %v", err)
	}

	renewed, err := ReadRenewed(cert, key)
	if err != nil {
		t.Fatal(err)
	}

	if shown, err := renewed.ForServer(nil); err != nil || !bytes.Equal(shown.Certificate[0], pair.Leaf.Raw) {
		t.Errorf("ForServer: %v", err)
	}

	pool := x509.NewCertPool()
	if err := errors.Join(AddCAs(pool, cert), AddCAs(pool, key)); !errors.Is(err, ErrNoCertificate) {
		t.Errorf("AddCAs of a key: %v", err)
	}

	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: pool}); err != nil {
		t.Errorf("AddCAs: %v", err)
	}

	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: pool, CurrentTime: pair.Leaf.NotAfter.Add(1)}); !OutOfDate(err) {
		t.Errorf("OutOfDate: %v", err)
	}
}
