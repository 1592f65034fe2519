package etcdapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// A joining etcd first contacts the peer ports of the members, and exits if they reject it. The peer-port
// probe finds that out in advance, by sending a request with the same TLS settings as that etcd. A
// handshake alone would prove nothing: with TLS 1.3, the client finishes it before the server has seen the
// client's certificate, and etcd checks the source address and its certificate revocation list only
// afterwards.

// PeerDialer describes how this host's etcd connects to its peers. Unknown settings are left empty.
type PeerDialer struct {
	// Cert and Key are the certificate that etcd presents. CA verifies the members.
	TLSFiles
	// AutoTLS is --peer-auto-tls: etcd has a self-signed certificate, and does not verify its peers.
	AutoTLS bool
	// Unsigned is true if etcd's certificate has not been issued yet, so a rejection of the probe means
	// nothing.
	Unsigned bool
	// AllowedCNs and AllowedHostnames restrict the certificates of peers. etcd also applies them to outgoing
	// connections.
	AllowedCNs, AllowedHostnames []string
	MinVersion, MaxVersion       uint16
	// CipherSuites are the TLS 1.2 cipher suites that etcd offers. nil means Go's defaults.
	CipherSuites []uint16
	// ServerCert and ServerKey are the certificate with which etcd listens, if it differs from Cert and Key.
	ServerCert, ServerKey string
	// From is the source address, if etcd does not leave that to the kernel.
	From net.IP
}

// In returns the dialer as this release of etcd would use it, that is, without the settings that the
// release does not support.
func (d PeerDialer) In(etcd joiner.Release) PeerDialer {
	if etcd.Major != 3 {
		return d
	}
	if etcd.Minor == 4 && d.ServerCert != "" {
		d.Cert, d.Key = d.ServerCert, d.ServerKey
	}
	old34 := etcd.Minor == 4 && etcd.Patch < 25
	old35 := etcd.Minor == 5 && etcd.Patch < 8
	if old34 || old35 { // these have no --tls-min-version and --tls-max-version
		d.MinVersion, d.MaxVersion = 0, 0
	}
	return d
}

// ProbePeerPorts is the peer-port probe: it sends a request to the peer ports of the members, as this host's etcd
// would. It skips a member if it does not know with which settings etcd would connect to it.
func (a *API) ProbePeerPorts(ctx context.Context, as PeerDialer, members []joiner.Member) (answers []joiner.PeerAnswer) {
	k, err := newPeerProber(as)
	if err != nil {
		return nil // package preflight reports files that cannot be used
	}

	mustSkip := func(c endpoint) bool {
		certificateUnknown := anyHTTPS([]string{c.url}) && as.Cert == "" && !as.AutoTLS && !as.Unsigned
		return a.addrs.refusesPlain(c) || certificateUnknown
	}

	members = filter.Drop(members, func(m joiner.Member) bool {
		ports := parseEndpoints(peerPort, m.PeerURLs)
		return len(ports) == 0 || slices.ContainsFunc(ports, func(c endpoint) bool { return mustSkip(c) || a.addrs.isForeignLoopback(c, m) })
	})

	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	answers = slices.Collect(askAll(ctx, members[:min(len(members), maxRemembered)], k.probeMember))
	slices.SortFunc(answers, func(x, y joiner.PeerAnswer) int { return cmp.Compare(x.Member, y.Member) })
	return answers
}

// peerProber is a PeerDialer with its certificate and CA loaded.
type peerProber struct {
	PeerDialer
	pair  tls.Certificate // empty with AutoTLS
	roots *x509.CertPool  // nil if not known
}

func newPeerProber(as PeerDialer) (k peerProber, err error) {
	k.PeerDialer = as
	if as.Cert != "" {
		if k.pair, err = certfile.KeyPair(as.Cert, as.Key); err != nil {
			return k, err
		}
	}
	if as.CA != "" {
		k.roots = x509.NewCertPool()
		err = certfile.AddCAs(k.roots, as.CA)
	}
	return k, err
}

// probeMember probes all peer URLs of a member and returns the best result, because etcd needs only one of
// them to work.
func (p peerProber) probeMember(ctx context.Context, m joiner.Member) (best joiner.PeerAnswer) {
	for ans := range askAll(ctx, sortedFirstN(parseEndpoints(peerPort, m.PeerURLs), maxRemembered), p.probePort) {
		ans.Member = m.ID
		if ans.Error == "" {
			return ans
		}
		if !best.Rejects {
			best = ans
		}
	}
	return best
}

// probePort probes one peer URL. If the connection fails after the handshake, it tries a second time, to
// tell a rejection from a member that was just stopping. A member that has stopped does not complete the
// second handshake.
func (p peerProber) probePort(ctx context.Context, c endpoint) joiner.PeerAnswer {
	seen, err := p.request(ctx, c, 0)
	// A sandbox may not allow this process to choose its source address. The probe then uses the default
	// address, and ignores the failures that the source address could have caused.
	otherSource := p.From != nil && errors.Is(err, os.ErrPermission)
	if otherSource {
		p.From = nil
		seen, err = p.request(ctx, c, 0)
	}

	hungUp := err != nil && seen.handshakeDone && !isAlert(err)
	if hungUp {
		sleep.For(ctx, hangUpPause)
	}

	if hungUp && ctx.Err() == nil {
		seen, err = p.request(ctx, c, hangUpPause)
	}

	switch {
	case err == nil, otherSource && !isAlert(err) && !errors.As(err, new(untrustedPeerError)):
		return joiner.PeerAnswer{URL: c.url}
	case ctx.Err() != nil:
		return joiner.PeerAnswer{URL: c.url, Error: context.Cause(ctx).Error()}
	case seen.member == nil && !isAlert(err), !seen.handshakeDone && !isHandshakeRejection(err):
		return joiner.PeerAnswer{URL: c.url, Error: err.Error()}
	case p.Unsigned:
		return joiner.PeerAnswer{URL: c.url}
	}

	return joiner.PeerAnswer{URL: c.url, Rejects: true, Dated: certfile.OutOfDate(err), Certificate: p.Cert, Error: p.likelyCause(ctx, seen, err)}
}

type connectionFacts struct {
	from          net.Addr
	member        *x509.Certificate           // the member's certificate; nil without TLS
	asked         *tls.CertificateRequestInfo // nil if the member requested no client certificate
	handshakeDone bool                        // this side has completed the handshake
}

// request sends one request on a new connection. It first waits up to alertWait for a TLS alert from the
// server. If it sent the request right away, a server that closes the connection without reading it would
// cause a reset, and the alert would be lost.
func (p peerProber) request(ctx context.Context, c endpoint, alertWait time.Duration) (seen connectionFacts, err error) {
	req, err := http.NewRequest(http.MethodGet, c.url+"/version", nil)
	if err != nil {
		return seen, err
	}

	var dialer net.Dialer
	if p.From != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: p.From}
	}

	raw, err := dialer.DialContext(ctx, "tcp", req.URL.Host)
	if err != nil {
		return seen, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()

	conn := raw
	seen.from = raw.LocalAddr()
	if req.URL.Scheme == "https" {
		secure := tls.Client(raw, p.config(req.URL, &seen))
		if err := secure.HandshakeContext(ctx); err != nil {
			return seen, err
		}
		conn = secure
		seen.handshakeDone = true
	}

	return seen, exchange(conn, req, alertWait)
}

// exchange sends a request, and returns nil if any response arrives. The content of the response is
// ignored.
func exchange(conn net.Conn, req *http.Request, alertWait time.Duration) error {
	in := bufio.NewReader(conn)
	if alertWait > 0 {
		_ = conn.SetReadDeadline(time.Now().Add(alertWait)) // if that fails, so does the read
		if _, err := in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		_ = conn.SetReadDeadline(time.Time{})
	}

	req.Close = true
	if err := req.Write(conn); err != nil {
		return err
	}

	_, err := in.Peek(len("HTTP/"))
	return err
}

// config returns the TLS configuration that etcd would use, with callbacks that record the handshake in
// seen.
func (p peerProber) config(to *url.URL, seen *connectionFacts) *tls.Config {
	return &tls.Config{
		ServerName:   to.Hostname(),
		MinVersion:   cmp.Or(p.MinVersion, tls.VersionTLS12),
		MaxVersion:   p.MaxVersion,
		CipherSuites: p.CipherSuites,
		// VerifyConnection verifies instead, because etcd's CA may be unknown. That is safe: the probe sends no
		// secret, and does not use the content of the response.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			seen.member = state.PeerCertificates[0]
			return p.verify(state.PeerCertificates, to.Hostname())
		},
		// Unlike other clients, etcd presents its certificate even if the server did not list the issuing CA as
		// acceptable.
		GetClientCertificate: func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			seen.asked = asked
			return &p.pair, nil
		},
	}
}

// untrustedPeerError explains why this host's etcd would not accept the certificate of a member.
type untrustedPeerError struct{ error }

// verify checks the certificate of a member as etcd does when it dials.
func (p peerProber) verify(chain []*x509.Certificate, host string) error {
	if p.roots == nil {
		return nil
	}

	if err := verifyServer(chain, host, p.roots); err != nil {
		return untrustedPeerError{err}
	}

	leaf := chain[0]
	isValidFor := func(name string) bool { return leaf.VerifyHostname(name) == nil }
	switch {
	case len(p.AllowedCNs) > 0 && !slices.Contains(p.AllowedCNs, leaf.Subject.CommonName):
		return untrustedPeerError{errors.New("its CN is not in this host's --peer-cert-allowed-cn=" + strings.Join(p.AllowedCNs, ","))}
	case len(p.AllowedHostnames) > 0 && !slices.ContainsFunc(p.AllowedHostnames, isValidFor):
		allowed := strings.Join(p.AllowedHostnames, ",")
		return untrustedPeerError{errors.New("it is valid for none of the names in this host's --peer-cert-allowed-hostname=" + allowed)}
	}

	return nil
}

// likelyCause explains why a member probably rejected the probe. The member writes the real cause only to
// its own log. There is one clue: it sends a TLS alert if a check during the handshake fails, and simply
// closes the connection if a later check fails.
func (p peerProber) likelyCause(ctx context.Context, seen connectionFacts, err error) string {
	own := p.pair.Leaf
	switch distrusted := errors.As(err, new(untrustedPeerError)); {
	case distrusted && isAutoTLS(seen.member):
		return "it presents a self-signed certificate from --peer-auto-tls, " +
			"which this host's etcd accepts only if it also uses --peer-auto-tls instead of its peer TLS files"
	case distrusted:
		return fmt.Sprintf("this host's etcd, with the peer CA %s, would not accept the certificate of that member: %v", p.CA, err)
	case seen.asked == nil:
		return fmt.Sprintf("%v: compare --tls-min-version, --tls-max-version and --cipher-suites on both hosts", err)
	case own == nil:
		return "it requires a certificate signed by its peer CA, but this host uses --peer-auto-tls and so has a self-signed one"
	case !p.issuedByOneOf(seen.asked.AcceptableCAs):
		return fmt.Sprintf("the certificate is from %q, which is not a CA in the member's --peer-trusted-ca-file", own.Issuer)
	case certfile.OutOfDate(err):
		return fmt.Sprintf("%v: it is valid from %s to %s", err, own.NotBefore.Format(time.RFC3339), own.NotAfter.Format(time.RFC3339))
	case !allowsClientAuth(own):
		return "the certificate does not allow client use (extended key usage clientAuth)"
	case strings.Contains(err.Error(), "unknown certificate authority"):
		return fmt.Sprintf("%v: the member's --peer-trusted-ca-file has another CA than the %q that signed this host's certificate", err, own.Issuer)
	case isAlert(err):
		return fmt.Sprintf("%v: probably --peer-cert-allowed-cn or --peer-cert-allowed-hostname does not allow this host's %s "+
			"(the member's own certificate has %s)", err, namesOf(own), namesOf(seen.member))
	}

	if from, _, _ := net.SplitHostPort(seen.from.String()); !coversSource(ctx, own, from) {
		return fmt.Sprintf("it closes the connection, probably because this host connects from %s, and the certificate has only %s", from, namesOf(own))
	}

	return fmt.Sprintf("it closes the connection: probably its --peer-crl-file revokes the serial number %X, "+
		"or it sees a source address that the certificate does not name, for example because of NAT", own.SerialNumber)
}

// issuedByOneOf reports whether a certificate in this host's chain was issued by a CA with one of these
// subjects. It returns true for an empty list, because a server that lists no CA may accept any.
func (p peerProber) issuedByOneOf(subjects [][]byte) bool {
	return len(subjects) == 0 || slices.ContainsFunc(p.pair.Certificate, func(der []byte) bool {
		cert, err := x509.ParseCertificate(der)
		return err == nil && slices.ContainsFunc(subjects, func(s []byte) bool { return bytes.Equal(s, cert.RawIssuer) })
	})
}

func allowsClientAuth(cert *x509.Certificate) bool {
	usages := cert.ExtKeyUsage
	return len(usages) == 0 || slices.Contains(usages, x509.ExtKeyUsageClientAuth) || slices.Contains(usages, x509.ExtKeyUsageAny)
}

// coversSource approximates etcd's check that a certificate names the source address of the connection. A
// certificate without any names passes.
func coversSource(ctx context.Context, cert *x509.Certificate, from string) bool {
	if len(cert.IPAddresses)+len(cert.DNSNames) == 0 || cert.VerifyHostname(from) == nil {
		return true
	}
	return slices.ContainsFunc(cert.DNSNames, func(name string) bool {
		addresses, _ := net.DefaultResolver.LookupHost(ctx, name) // a name that does not resolve matches no address
		return slices.Contains(addresses, from)
	})
}

// namesOf formats the common name and the alternative names of a certificate for a message.
func namesOf(cert *x509.Certificate) string {
	const most = 8
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("CN %q and names %q", cert.Subject.CommonName, names[:min(len(names), most)])
}
