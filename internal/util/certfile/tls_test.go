package certfile

import (
	"crypto/x509"
	"errors"
	"os"
	"testing"
)

func TestAddCAs(t *testing.T) {
	ca, key := selfSigned(t, t.TempDir(), 1)
	pair, err := KeyPair(ca, key)
	if err != nil {
		t.Fatal(err)
	}

	pool := x509.NewCertPool()
	if err := AddCAs(pool, ca); err != nil {
		t.Error(err)
	}

	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: pool}); err != nil {
		t.Errorf("the pool does not verify it: %v", err)
	}

	if err := AddCAs(pool, os.DevNull); !errors.Is(err, ErrNoCertificate) || err.Error() != os.DevNull+" has no PEM certificate" {
		t.Errorf("an empty file: %v", err)
	}

	if err := AddCAs(pool, ca+"x"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}
