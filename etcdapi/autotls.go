package etcdapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// With --auto-tls and --peer-auto-tls, each etcd signs its own certificate, and there is no CA.
// Client ports are then verified by the certificates themselves. Peer ports cannot be verified,
// not even by etcd, so their answers count like those over plain http.

// isAutoTLS reports whether a certificate looks as etcd makes them. Anybody can make such a one.
func isAutoTLS(cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawSubject, cert.RawIssuer) && cert.Subject.String() == "O=etcd"
}

// showsAutoTLS reports whether the server of a connection has such a certificate.
func showsAutoTLS(state *tls.ConnectionState) bool {
	return state != nil && len(state.PeerCertificates) > 0 && isAutoTLS(state.PeerCertificates[0])
}

// failsByAutoTLS reports whether a request failed because the server has such a certificate.
func failsByAutoTLS(err error) bool {
	failed := (*tls.CertificateVerificationError)(nil)
	return errors.As(err, &failed) && showsAutoTLS(&tls.ConnectionState{PeerCertificates: failed.UnverifiedCertificates})
}

// pinAutoTLS makes a client accept exactly the certificates in a CA file, if etcd made all of them.
// The usual checks would reject many that work: they name the addresses at which etcd listens, such
// as 0.0.0.0, and etcd never renews them.
func pinAutoTLS(c *tls.Config, file string) {
	pinned := autoTLSCertificates(file)
	if len(pinned) == 0 {
		return
	}
	c.InsecureSkipVerify = true // VerifyConnection verifies instead
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if slices.ContainsFunc(pinned, state.PeerCertificates[0].Equal) {
			return nil
		}
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: errors.New("it is not one of the certificates in " + file)}
	}
}

// autoTLSCertificates returns the certificates in a file, or nil if it has any other.
func autoTLSCertificates(file string) (all []*x509.Certificate) {
	text, err := boundedfile.Read(file)
	if err != nil {
		return nil
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil || !isAutoTLS(cert) || !slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
			return nil
		}
		all = append(all, cert)
	}
	return all
}

// acceptAutoTLS makes a client without a CA accept any certificate of --peer-auto-tls, besides those
// of the system's CAs. Neither counts as verified.
func acceptAutoTLS(t *http.Transport) {
	t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := t.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c := t.TLSClientConfig.Clone()
		c.ServerName, _, _ = net.SplitHostPort(address)
		c.InsecureSkipVerify = true // VerifyConnection verifies instead
		c.VerifyConnection = func(state tls.ConnectionState) error {
			if showsAutoTLS(&state) {
				return nil
			}
			return verifyServer(state.PeerCertificates, c.ServerName, nil)
		}
		return tls.Client(conn, c), nil // the transport does the handshake
	}
}

// takesAutoTLSPeers reports whether peer ports may show such certificates. That is so if the
// operator says it, or gives no TLS file and only plain endpoints, which prove no more.
func (cfg Config) takesAutoTLSPeers() bool {
	secure := func(u string) bool { return !strings.HasPrefix(u, "http://") && strings.Contains(u, "://") }
	plain := len(cfg.Endpoints) > 0 && !slices.ContainsFunc(cfg.Endpoints, secure)
	return cfg.PeerAutoTLS || plain && cfg.peerFiles() == TLSFiles{}
}
