package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// blameWindow limits how long a certificate counts as the cause of a closed connection, from the time when
// it was sent.
const blameWindow = 10 * time.Second

// Dates remembers whether a recently sent certificate was expired or not yet valid. In TLS 1.3, the
// server's alert comes after the handshake, and is often lost when the connection closes. So the client has
// to work out by itself why the server closed the connection.
type Dates struct {
	File string // the path of the certificate, for messages

	mu  sync.Mutex // protects why and at
	why string
	at  time.Time
}

// Show records that a certificate is being sent to a server, and checks its validity period.
func (d *Dates) Show(pair *tls.Certificate) {
	why := validityProblem(pair, time.Now())
	if why == "" {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.why = why
	d.at = time.Now()
}

// Wrong returns a message if a recently sent certificate was expired or not yet valid, and "" otherwise.
func (d *Dates) Wrong() string {
	if d == nil {
		return ""
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.why == "" || time.Since(d.at) > blameWindow {
		return ""
	}
	return fmt.Sprintf("this host's certificate %s %s", d.File, d.why)
}

// Blame appends the message of Dates.Wrong to err, if a recently sent certificate was expired or not yet
// valid. OutOfDate then returns true for the result. Call Blame only for an error that such a certificate
// could have caused.
func (d *Dates) Blame(err error) error {
	why := d.Wrong()
	if err == nil || why == "" || errors.As(err, new(validityError)) {
		return err
	}
	return validityError{err, why}
}

// validityError is a TLS failure that was caused by this host's certificate being expired or not yet valid.
type validityError struct {
	err error
	why string
}

func (e validityError) Error() string { return e.err.Error() + "; " + e.why }
func (e validityError) Unwrap() error { return e.err }

// validityProblem checks the validity period of a certificate and of the intermediates that are sent with
// it.
func validityProblem(pair *tls.Certificate, now time.Time) string {
	for _, der := range pair.Certificate {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			continue // the server rejects it with its own error
		}
		if err := InDate(cert, now); err != nil {
			return err.Error()
		}
	}
	return ""
}

// InDate returns an error if the certificate is not valid at this time.
func InDate(cert *x509.Certificate, now time.Time) error {
	switch {
	case now.Before(cert.NotBefore):
		return fmt.Errorf("is not valid before %s (this host's clock: %s)", stamp(cert.NotBefore), stamp(now))
	case now.After(cert.NotAfter):
		return fmt.Errorf("expired at %s (this host's clock: %s)", stamp(cert.NotAfter), stamp(now))
	}
	return nil
}

// Ends returns the earliest expiry time of these certificates.
func Ends(chain []*x509.Certificate) (ends time.Time) {
	for _, cert := range chain {
		if ends.IsZero() || cert.NotAfter.Before(ends) {
			ends = cert.NotAfter
		}
	}
	return ends
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// expiryAlerts are the TLS alerts that servers send for an expired client certificate. Old Go servers send
// "bad certificate", and Java servers send "unknown certificate".
var expiryAlerts = []string{"tls: expired certificate", "tls: bad certificate", "tls: unknown certificate"}

// BlamesCertificate reports whether an error is a TLS alert that a server may send if this host's
// certificate is expired or not yet valid.
func BlamesCertificate(err error) bool {
	text := err.Error()
	for _, alert := range expiryAlerts {
		if before, after, found := strings.Cut(text, alert); found && strings.HasSuffix(before, "remote error: ") && !strings.HasPrefix(after, " ") {
			return true
		}
	}
	return false
}

// OutOfDate reports whether TLS failed only because a certificate is expired or not yet valid, by the clock
// of either side. Such an error is temporary, because it goes away when the certificate is renewed or the
// clock is corrected. It compares error texts, because most TLS errors have no type.
func OutOfDate(err error) bool {
	text := err.Error()
	return errors.As(err, new(validityError)) ||
		strings.Contains(text, "certificate has expired or is not yet valid") ||
		strings.Contains(text, "tls: expired certificate")
}
