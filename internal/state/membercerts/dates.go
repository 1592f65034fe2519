package membercerts

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// A host cannot always know whether its clock is wrong now, or was wrong when it signed a certificate: a certificate
// that seems expired may belong to a host that was switched off for years. A new certificate therefore also covers the
// dates of the previous one, so that it is valid whichever clock was right. The expiry date only moves to an earlier
// time if nothing suggests that the clock is wrong.

// earliest is a date before this program was written. A clock that shows an earlier time has not been set.
var earliest = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// slack is how far the clock can be set back before a certificate's remaining lifetime counts as too long.
const slack = time.Minute

// validity is the validity period of a certificate. It is zero if there is no certificate.
type validity struct{ from, until time.Time }

// clock is what a host knows about the current time.
type clock struct {
	now time.Time
	// confirmed reports that most members agree with this time.
	confirmed bool
	// keyMade is when this host created its key. The key file is never rewritten.
	keyMade time.Time
}

// seemsBehind reports whether the clock shows a time before this host created its key, and no majority confirms it.
func (c clock) seemsBehind() bool { return !c.confirmed && c.now.Before(c.keyMade) }

// isUnset reports whether the clock is certainly behind.
func (c clock) isUnset() bool { return c.seemsBehind() && c.now.Before(earliest) }

// whyRenew says why a certificate with these dates must be renewed, or returns "" if it can be kept.
func (c clock) whyRenew(present validity, lifetime time.Duration) string {
	switch left := present.until.Sub(c.now); {
	case left <= lifetime/2:
		return "half of its lifetime is over"
	case c.isUnset():
		return ""
	case c.now.Before(present.from.Add(secret.Backdate)):
		return "it was signed at a time that is in the future according to the system clock"
	case left > lifetime+slack && !c.seemsBehind():
		return "it is valid for longer than --cert-lifetime, as if it was signed while the clock was ahead"
	}
	return ""
}

// nextValidity returns the validity period of the certificate that replaces the current one.
func (c clock) nextValidity(present validity, lifetime time.Duration) validity {
	next := validity{c.now.Add(-secret.Backdate), c.now.Add(lifetime)}
	if present == (validity{}) {
		return next
	}
	if present.from.Before(next.from) {
		next.from = present.from
	}
	if present.until.After(next.until) && c.seemsBehind() {
		next.until = present.until
	}
	return next
}
