package etcdapi

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// A new etcd first asks the peer ports of the members, and ends if they reject it. A knock is
// such a request, made as that etcd will make it. A handshake would prove nothing: with TLS 1.3
// it ends before the server has seen the certificate, and etcd checks the source address and its
// CRL after it.

// PeerDialer says how this host's etcd connects to its peers. What is not known is empty.
type PeerDialer struct {
	// Cert and Key are what it shows, and CA verifies the members.
	TLSFiles
	// AutoTLS is --peer-auto-tls: it has no certificate of any CA, and verifies nobody.
	AutoTLS bool
	// Unsigned reports that its certificate is yet to be signed, so a rejection means nothing.
	Unsigned bool
	// AllowedCNs and AllowedHostnames restrict the members that it dials, too.
	AllowedCNs, AllowedHostnames []string
	MinVersion, MaxVersion       uint16
	// CipherSuites are those of TLS 1.2 that it offers. nil means Go's defaults.
	CipherSuites []uint16
	// ServerCert and ServerKey are the pair with which it listens, if Cert and Key are another one.
	ServerCert, ServerKey string
	// From is the source address, if etcd does not leave that to the kernel.
	From net.IP
}

// In returns the dialer of an etcd of this release, which ignores the settings that it does not have.
func (d PeerDialer) In(etcd joiner.Release) PeerDialer {
	if etcd.Major != 3 {
		return d
	}
	if etcd.Minor == 4 && d.ServerCert != "" {
		d.Cert, d.Key = d.ServerCert, d.ServerKey
	}
	if (etcd.Minor == 4 && etcd.Patch < 25) || (etcd.Minor == 5 && etcd.Patch < 8) {
		d.MinVersion, d.MaxVersion = 0, 0
	}
	return d
}

// Knock asks the peer ports of the members as this host's etcd would. It leaves out a member
// if it does not know how that etcd would ask it.
func (a *API) Knock(ctx context.Context, as PeerDialer, members []joiner.Member) (answers []joiner.PeerAnswer) {
	k, err := newKnocker(as)
	if err != nil {
		return nil // package preflight reports files that cannot be used
	}
	unknown := func(c endpoint) bool {
		return a.refusesPlain(c) || https([]string{c.url}) && as.Cert == "" && !as.AutoTLS && !as.Unsigned
	}
	members = slices.DeleteFunc(slices.Clone(members), func(m joiner.Member) bool {
		ports := parseEndpoints(peerPort, m.PeerURLs)
		return len(ports) == 0 || slices.ContainsFunc(ports, func(c endpoint) bool { return unknown(c) || a.leadsHere(c, m) })
	})
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	answers = slices.Collect(askAll(ctx, members[:min(len(members), maxRemembered)], k.member))
	slices.SortFunc(answers, func(x, y joiner.PeerAnswer) int { return cmp.Compare(x.Member, y.Member) })
	return answers
}

// knocker is a PeerDialer whose files are read.
type knocker struct {
	PeerDialer
	pair  tls.Certificate // empty with AutoTLS
	roots *x509.CertPool  // nil if not known
}

func newKnocker(as PeerDialer) (k knocker, err error) {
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

// member returns the best answer of the peer URLs of a member: etcd needs only one of them.
func (k knocker) member(ctx context.Context, m joiner.Member) (best joiner.PeerAnswer) {
	for ans := range askAll(ctx, firstOf(parseEndpoints(peerPort, m.PeerURLs), maxRemembered), k.port) {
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

// port knocks twice if the first connection fails after the handshake. A member that was just
// stopping does not complete the second one.
func (k knocker) port(ctx context.Context, c endpoint) joiner.PeerAnswer {
	seen, err := k.request(ctx, c, 0)
	// A sandbox may forbid this process to choose its source address. Then only those failures
	// count that do not depend on it.
	otherSource := k.From != nil && errors.Is(err, os.ErrPermission)
	if otherSource {
		k.From = nil
		seen, err = k.request(ctx, c, 0)
	}
	hungUp := err != nil && seen.shaken && !isAlert(err)
	if hungUp {
		sleep.For(ctx, hangUpPause)
	}
	if hungUp && ctx.Err() == nil {
		seen, err = k.request(ctx, c, hangUpPause)
	}
	switch {
	case err == nil, otherSource && !isAlert(err) && !errors.As(err, new(distrust)):
		return joiner.PeerAnswer{URL: c.url}
	case ctx.Err() != nil:
		return joiner.PeerAnswer{URL: c.url, Error: context.Cause(ctx).Error()}
	case seen.member == nil && !isAlert(err), !seen.shaken && !isRefusal(err):
		return joiner.PeerAnswer{URL: c.url, Error: err.Error()}
	case k.Unsigned:
		return joiner.PeerAnswer{URL: c.url}
	}
	return joiner.PeerAnswer{URL: c.url, Rejects: true, Dated: certfile.OutOfDate(err), Certificate: k.Cert, Error: k.cause(ctx, seen, err)}
}

// meeting is what one connection has shown.
type meeting struct {
	from   net.Addr
	member *x509.Certificate           // nil without TLS
	asked  *tls.CertificateRequestInfo // nil if the member wants no certificate
	shaken bool                        // this side has completed the handshake
}

// request sends one request on a new connection. Before that it listens for a while, because a
// server that closes with an unread request resets the connection, and its alert is lost.
func (k knocker) request(ctx context.Context, c endpoint, listen time.Duration) (seen meeting, err error) {
	req, err := http.NewRequest(http.MethodGet, c.url+"/version", nil)
	if err != nil {
		return seen, err
	}
	var dialer net.Dialer
	if k.From != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: k.From}
	}
	raw, err := dialer.DialContext(ctx, "tcp", req.URL.Host)
	if err != nil {
		return seen, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn := raw
	if seen.from = raw.LocalAddr(); req.URL.Scheme == "https" {
		secure := tls.Client(raw, k.config(req.URL, &seen))
		if err := secure.HandshakeContext(ctx); err != nil {
			return seen, err
		}
		conn, seen.shaken = secure, true
	}
	return seen, exchange(conn, req, listen)
}

// exchange reports whether a request gets any response. Its content is not used.
func exchange(conn net.Conn, req *http.Request, listen time.Duration) error {
	in := bufio.NewReader(conn)
	if listen > 0 {
		_ = conn.SetReadDeadline(time.Now().Add(listen)) // if that fails, so does the read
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

// config returns the TLS configuration of etcd, which records what it sees.
func (k knocker) config(to *url.URL, seen *meeting) *tls.Config {
	return &tls.Config{
		ServerName:   to.Hostname(),
		MinVersion:   cmp.Or(k.MinVersion, tls.VersionTLS12),
		MaxVersion:   k.MaxVersion,
		CipherSuites: k.CipherSuites,
		// VerifyConnection verifies instead, since the CA of etcd may be unknown. A knock sends
		// no secret, and nothing is taken from its answer.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			seen.member = state.PeerCertificates[0]
			return k.verify(state.PeerCertificates, to.Hostname())
		},
		// Unlike other clients, etcd also shows a certificate of a CA that the server did not ask for.
		GetClientCertificate: func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			seen.asked = asked
			return &k.pair, nil
		},
	}
}

// distrust says why this host's etcd would not accept the certificate of a member.
type distrust struct{ error }

// verify checks the certificate of a member as etcd does when it dials.
func (k knocker) verify(chain []*x509.Certificate, host string) error {
	if k.roots == nil {
		return nil
	}
	if err := verifyServer(chain, host, k.roots); err != nil {
		return distrust{err}
	}
	leaf := chain[0]
	names := func(name string) bool { return leaf.VerifyHostname(name) == nil }
	switch {
	case len(k.AllowedCNs) > 0 && !slices.Contains(k.AllowedCNs, leaf.Subject.CommonName):
		return distrust{errors.New("its CN is not in this host's --peer-cert-allowed-cn=" + strings.Join(k.AllowedCNs, ","))}
	case len(k.AllowedHostnames) > 0 && !slices.ContainsFunc(k.AllowedHostnames, names):
		return distrust{errors.New("it has no name of this host's --peer-cert-allowed-hostname=" + strings.Join(k.AllowedHostnames, ","))}
	}
	return nil
}
