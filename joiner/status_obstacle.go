package joiner

import (
	"cmp"
	"fmt"
	"net/url"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Obstacle explains why a request from this host to a member failed.
type Obstacle struct {
	Reason string
	// Check says how to find or remove the cause, and ends with a command.
	Check string
	// MayBeDown reports that the same failure would occur if etcd were stopped or hung, or if its host were off.
	MayBeDown bool
	// Refused and Hangs distinguish two such failures: the connection was refused, or it was accepted and never
	// answered.
	Refused, Hangs bool
}

// Obstacle explains a failed request. It returns false if the member did answer, or if no request was sent.
func (f Failure) Obstacle(hasSecret bool) (Obstacle, bool) {
	u, err := url.Parse(f.URL)
	hasFailed := f.Denied != "" || f.Request.Cause != ""
	if err != nil || !hasFailed {
		return Obstacle{}, false
	}

	name := format.ShellWord(u.Hostname())
	isTLS := f.Denied == TLSFailed || f.Request.TLS
	hasValidityError := f.Dated || f.Request.Dated
	showCertificate := "openssl s_client -connect " + format.ShellWord(u.Host) + " </dev/null 2>/dev/null | openssl x509 -noout -issuer -dates -ext subjectAltName"
	listeners := "ss -ltnp sport = :" + u.Port()
	o := Obstacle{MayBeDown: true, Hangs: f.Hangs}
	switch {
	case isTLS && hasValidityError && hasSecret:
		o = Obstacle{
			Reason: "a certificate has expired or is not yet valid",
			Check:  "compare the clocks (date -u), and then renew the certificates: on " + name + " and on this host, run: elastic-etcd maintain",
		}
	case isTLS && hasValidityError:
		o = Obstacle{
			Reason: "a certificate has expired or is not yet valid",
			Check: "compare the clocks (date -u), and renew the certificate of this host or of " + name +
				". To see the dates of that member's certificate, run: " + showCertificate,
		}
	case isTLS:
		o = Obstacle{Reason: "TLS fails", Check: "compare this host's CA and the address with the certificate of that member: " + showCertificate}
	case f.Denied != "":
		o = Obstacle{Reason: "it denies access", Check: "check the user and the password of this host: elastic-etcd check-config"}
	case f.Request.Unresolved:
		o = Obstacle{Reason: "its name does not resolve", Check: "correct DNS or /etc/hosts on this host, until this prints an address: getent hosts " + name}
	case f.Request.Refused:
		o.Reason = "the port refuses connections"
		o.Refused = true
		o.Check = "check the firewalls, and check on " + name + " whether etcd listens at that address: " + listeners
	case f.Unreached:
		o.Reason = "no connection can be made"
		o.Check = fmt.Sprintf("check that no firewall drops port %s, and that %s is up and reachable without a proxy: ping -c 3 %[2]s", u.Port(), name)
	case f.Hangs:
		o.Reason = "the port accepts connections and does not answer"
		o.Check = "check on " + name + " whether etcd hangs or waits for a quorum: elastic-etcd status"
	default: // a proxy in front of a stopped etcd fails like this, too
		o.Reason = "the answer is not that of etcd"
		o.Check = "check on " + name + " whether a proxy or another program is using the port: " + listeners
	}

	o.Reason += " (" + cmp.Or(f.Request.Cause, f.Error) + ")"
	return o, true
}
