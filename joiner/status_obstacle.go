package joiner

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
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

	kind  string // Reason without the error
	check advice.Packed
}

// Advice is Check with its command.
func (o Obstacle) Advice() advice.Advice { return o.check.For(o.Check) }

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
	showCertificate := advice.Of("`openssl s_client -connect %s </dev/null 2>/dev/null | "+
		"openssl x509 -noout -issuer -dates -ext subjectAltName`", u.Host)
	listeners := advice.Of("`ss -ltnp sport = :%s`", u.Port()).On(advice.ThoseHosts)

	var check advice.Advice
	o := Obstacle{MayBeDown: true, Hangs: f.Hangs}
	switch {
	case isTLS && hasValidityError && hasSecret:
		o = Obstacle{Reason: "a certificate has expired or is not yet valid"}
		check = advice.Of("compare the clocks (date -u), and then renew the certificates: "+
			"on %s and on this host, run: `elastic-etcd maintain`", name).On(advice.EachHost)
	case isTLS && hasValidityError:
		o = Obstacle{Reason: "a certificate has expired or is not yet valid"}
		check = advice.Of("compare the clocks (date -u), and renew the certificate of this host or of %s. "+
			"To see the dates of that member's certificate, run: %s", name, showCertificate)
	case isTLS:
		o = Obstacle{Reason: "TLS fails"}
		check = advice.Of("compare this host's CA and the address with the certificate of that member: %s", showCertificate)
	case f.Denied != "":
		o = Obstacle{Reason: "it denies access"}
		check = advice.Of("check the user and the password of this host: `elastic-etcd check-config`")
	case f.Request.Unresolved:
		o = Obstacle{Reason: "its name does not resolve"}
		check = advice.Of("correct DNS or /etc/hosts on this host, until this prints an address: `getent hosts %s`",
			u.Hostname())
	case f.Request.Refused:
		o.Reason = "the port refuses connections"
		o.Refused = true
		check = advice.Of("check the firewalls, and check on %s whether etcd listens at that address: %s", name, listeners)
	case f.Unreached:
		o.Reason = "no connection can be made"
		check = advice.Of("check that no firewall drops port %s, and that %s is up and reachable without a proxy: "+
			"`ping -c 3 %s`", u.Port(), name, u.Hostname())
	case f.Hangs:
		o.Reason = "the port accepts connections and does not answer"
		check = advice.Of("check on %s whether etcd hangs or waits for a quorum: `elastic-etcd status`", name).
			On(advice.ThoseHosts)
	case f.Request.Reset:
		o.Reason = "the port closes connections without an answer"
		check = advice.Of("check on %s whether etcd keeps crashing, or a proxy is using the port: %s", name, listeners)
	default: // a proxy in front of a stopped etcd fails like this, too
		o.Reason = "the answer is not that of etcd"
		check = advice.Of("check on %s whether a proxy or another program is using the port: %s", name, listeners)
	}

	o.Check, o.check = check.Pack()
	o.kind = o.Reason
	o.Reason += " (" + cmp.Or(f.Request.Cause, f.Error) + ")"
	return o, true
}

// PeerPorts lists the ports of the peer URLs, for a message.
func (c Cluster) PeerPorts() string {
	var ports []string
	for _, m := range c.Members {
		for _, raw := range m.PeerURLs {
			if u, err := url.Parse(raw); err == nil && u.Port() != "" {
				ports = append(ports, u.Port())
			}
		}
	}
	slices.Sort(ports)
	return cmp.Or(format.List(slices.Compact(ports)), "2380")
}
