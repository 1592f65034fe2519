package certfile

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// valid returns a self-signed certificate with these dates.
func valid(t *testing.T, from, until time.Time) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: from, NotAfter: until}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// The validity period is checked both for the certificate and for its intermediates.
func TestDatesShown(t *testing.T) {
	now := time.Now()
	good := valid(t, now.Add(-time.Hour), now.Add(time.Hour))
	old, early := valid(t, now.Add(-2*time.Hour), now.Add(-time.Hour)), valid(t, now.Add(time.Hour), now.Add(2*time.Hour))
	for name, c := range map[string]struct {
		chain [][]byte
		says  string
	}{
		"valid":                   {[][]byte{good, good}, ""},
		"ended":                   {[][]byte{old}, "this host's certificate own.pem expired at "},
		"not begun":               {[][]byte{early}, "this host's certificate own.pem is not valid before "},
		"an intermediate's ended": {[][]byte{good, old}, "expired at "},
		"garbage":                 {[][]byte{[]byte("x")}, ""},
	} {
		d := &Dates{File: "own.pem"}
		d.Show(&tls.Certificate{Certificate: c.chain})
		if got := d.Wrong(); !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%s: says %q, want %q", name, got, c.says)
		}
		if got := OutOfDate(d.Blame(io.EOF)); got != (c.says != "") {
			t.Errorf("%s: an error is out of date: %t", name, got)
		}
	}

	if err := (*Dates)(nil).Blame(io.EOF); err != io.EOF {
		t.Errorf("without a certificate: %v", err)
	}
}

// If a connection fails just after a renewal, the server may have rejected the old certificate. The expired
// certificate is therefore still reported until blameWindow has passed.
func TestExpiredCertificateIsReportedAfterRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Dates
		now := time.Now()
		d.Show(&tls.Certificate{Certificate: [][]byte{valid(t, now.Add(-time.Hour), now.Add(-time.Second))}})
		d.Show(&tls.Certificate{Certificate: [][]byte{valid(t, now, now.Add(time.Hour))}})
		if d.Wrong() == "" {
			t.Error("forgotten at once")
		}
		time.Sleep(blameWindow + 1)
		if why := d.Wrong(); why != "" {
			t.Errorf("after %s still: %s", blameWindow, why)
		}
	})
}

// Only a certificate that is expired or not yet valid is a temporary error. Other faults are permanent.
func TestOutOfDate(t *testing.T) {
	for err, want := range map[error]bool{
		x509.CertificateInvalidError{Reason: x509.Expired}:             true,
		&net.OpError{Op: "remote error", Err: tls.AlertError(45)}:      true,
		x509.CertificateInvalidError{Reason: x509.NotAuthorizedToSign}: false,
		&net.OpError{Op: "remote error", Err: tls.AlertError(42)}:      false,
	} {
		if OutOfDate(fmt.Errorf("ask a member: %w", err)) != want {
			t.Errorf("%v: want %v", err, want)
		}
	}
}

// Servers answer an expired certificate with one of several alerts.
func TestBlamesCertificate(t *testing.T) {
	for alert, want := range map[tls.AlertError]bool{42: true, 45: true, 46: true, 48: false, 116: false, 40: false, 113: false} {
		err := fmt.Errorf("ask a member: %w", &net.OpError{Op: "remote error", Err: alert})
		if BlamesCertificate(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
	if BlamesCertificate(errors.New("tls: bad certificate")) {
		t.Error("a local error counts as an alert of the server")
	}
}
