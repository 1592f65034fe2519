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

// With --auto-tls and --peer-auto-tls, each etcd signs its own certificate, and there is no CA. Client
// ports are then verified by pinning those certificates. Peer ports cannot be verified, not even by etcd,
// so their answers are trusted no more than answers over plain http.

// isAutoTLS reports whether a certificate looks like one that etcd has generated for itself. This proves
// nothing, because anyone can create such a certificate.
func isAutoTLS(cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawSubject, cert.RawIssuer) && cert.Subject.String() == "O=etcd"
}

// presentsAutoTLS reports whether the server of a connection presents an auto-TLS certificate.
func presentsAutoTLS(state *tls.ConnectionState) bool {
	return state != nil && len(state.PeerCertificates) > 0 && isAutoTLS(state.PeerCertificates[0])
}

// failedOnAutoTLS reports whether a request failed because the server presents an auto-TLS certificate.
func failedOnAutoTLS(err error) bool {
	failed := (*tls.CertificateVerificationError)(nil)
	return errors.As(err, &failed) && presentsAutoTLS(&tls.ConnectionState{PeerCertificates: failed.UnverifiedCertificates})
}

// pinAutoTLS makes a client accept exactly the certificates in a CA file, if all of them are auto-TLS
// certificates. Normal verification would reject many of them, because they name the addresses on which
// etcd listens, such as 0.0.0.0, and because etcd never renews them.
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

// autoTLSCertificates returns the certificates in a file, or nil unless all of them are auto-TLS server
// certificates.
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

// acceptAutoTLS makes a client without a CA accept any --peer-auto-tls certificate, in addition to
// certificates that the system's CAs have signed. Neither kind counts as verified.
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
			if presentsAutoTLS(&state) {
				return nil
			}
			return verifyServer(state.PeerCertificates, c.ServerName, nil)
		}
		return tls.Client(conn, c), nil // the transport does the handshake
	}
}

// acceptsAutoTLSPeers reports whether auto-TLS certificates are accepted on peer ports. They are accepted
// if Config.PeerAutoTLS is set, or if the operator gives only plain http endpoints and no TLS file, because
// an unverified certificate is no less trustworthy than plain http.
func (cfg Config) acceptsAutoTLSPeers() bool {
	secure := func(u string) bool { return !strings.HasPrefix(u, "http://") && strings.Contains(u, "://") }
	plain := len(cfg.Endpoints) > 0 && !slices.ContainsFunc(cfg.Endpoints, secure)
	withoutTLS := plain && cfg.peerFiles() == TLSFiles{}
	return cfg.PeerAutoTLS || withoutTLS
}
