package host

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
)

func TestReadCertificates(t *testing.T) {
	issue := func(year int, key, signer ed25519.PrivateKey) []byte {
		c := &x509.Certificate{NotAfter: time.Date(year, 6, 1, 0, 0, 0, 0, time.UTC), BasicConstraintsValid: true, IsCA: key.Equal(signer)}
		der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), signer)
		if err != nil {
			t.Fatal(err)
		}
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}

	key := func(n byte) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed(slices.Repeat([]byte{n}, ed25519.SeedSize))
	}

	former, issuer, next, leaf, root := key(1), key(2), key(3), key(4), t.TempDir()
	for name, text := range map[string][]byte{
		"ca.pem":      slices.Concat(issue(2020, former, former), issue(2030, issuer, issuer), issue(2040, next, next)),
		"peer.pem":    issue(2035, leaf, issuer),
		"app.pem":     issue(2028, leaf, issuer),
		"patroni.yml": []byte("scope: db\netcd3: {cert: /etc/app.pem, cacert: /etc/ca.pem}\n"),
	} {
		if err := errors.Join(os.MkdirAll(root+"/etc", 0o700), os.WriteFile(root+"/etc/"+name, text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	var s settings.Settings
	s.OwnCerts.Cert, s.OwnCerts.CA, s.Client.Cert = root+"/etc/peer.pem", root+"/etc/ca.pem", root+"/missing.pem"
	var got []string
	for _, c := range ReadCertificates(s, root) {
		got = append(got, fmt.Sprintf("%s %v %d", filepath.Base(c.File), c.IsCA, c.Expires.Year()))
	}

	if want := []string{"peer.pem false 2035", "ca.pem true 2030", "app.pem false 2028"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
