package etcdapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
)

// TLSFiles are the paths of PEM files. CA verifies servers. If it is empty, the system's CAs are used. Cert
// and Key identify this host. Set both of them or neither.
type TLSFiles struct {
	CA, Cert, Key string
}

// Load reads the files. Servers are always verified. A renewed certificate is used
// within a minute. A changed CA needs a restart.
func (f TLSFiles) Load() (*tls.Config, error) {
	c, _, err := f.load()
	return c, err
}

// load is like Load, and also returns the validity tracker of the certificate, or nil if there is no
// certificate.
func (f TLSFiles) load() (*tls.Config, *certfile.Dates, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		c.RootCAs = x509.NewCertPool()
		if err := certfile.AddCAs(c.RootCAs, f.CA); err != nil {
			return nil, nil, fmt.Errorf("read CA: %w", err)
		}
		pinAutoTLS(c, f.CA)
	}
	dates, err := f.loadCert(c)
	return c, dates, err
}

func (f TLSFiles) loadCert(c *tls.Config) (*certfile.Dates, error) {
	switch {
	case f.Cert == "" && f.Key == "":
		return nil, nil
	case f.Key == "":
		return nil, fmt.Errorf("certificate %s is given without a key", f.Cert)
	case f.Cert == "":
		return nil, fmt.Errorf("key %s is given without a certificate", f.Key)
	}

	pair, err := certfile.ReadRenewed(f.Cert, f.Key)
	if _, ok := errors.AsType[*os.PathError](err); ok {
		return nil, fmt.Errorf("read certificate and key: %w", err)
	}

	if err != nil {
		return nil, fmt.Errorf("read certificate %s and key %s: %w", f.Cert, f.Key, err)
	}

	c.GetClientCertificate = pair.ForClient
	return &pair.Dates, nil
}

// Check returns an error if the files cannot be used.
func (f TLSFiles) Check() error {
	_, err := f.Load()
	return err
}

// verifyServer does the standard verification of crypto/tls, for a client that has disabled it in order to
// make exceptions. If roots is nil, it uses the system's CAs.
func verifyServer(chain []*x509.Certificate, host string, roots *x509.CertPool) error {
	_, err := chain[0].Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: intermediatesOf(chain)})
	return err
}

func intermediatesOf(chain []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range chain[1:] {
		pool.AddCert(cert)
	}
	return pool
}

func (f TLSFiles) cloneOrLoad(given *tls.Config) (*tls.Config, *certfile.Dates, error) {
	if given != nil {
		return given.Clone(), nil, nil
	}
	return f.load()
}

// withDefaultSuites adds the cipher suites that Go offers by default. They are needed while an operator is
// changing --cipher-suites, because the members then accept different suites.
func withDefaultSuites(suites []uint16) []uint16 {
	all := slices.Clone(suites)
	for _, s := range tls.CipherSuites() {
		if !slices.Contains(all, s.ID) {
			all = append(all, s.ID)
		}
	}
	return all
}

// certificateExpiry returns when a server's certificate, or a CA in its chain, expires. If there are
// several valid chains, it uses the one that lasts longest. It returns zero for plain http.
func certificateExpiry(state *tls.ConnectionState) (ends time.Time) {
	if state == nil {
		return ends
	}
	for _, chain := range state.VerifiedChains {
		if end := certfile.Ends(chain); end.After(ends) {
			ends = end
		}
	}
	return ends
}

// earliest returns the earlier of two times. A zero time means unknown, and is ignored.
func earliest(a, b time.Time) time.Time {
	bIsEarlier := !b.IsZero() && b.Before(a)
	if a.IsZero() || bIsEarlier {
		return b
	}
	return a
}

// foreignSecret checks whether a request failed because the server's certificate was issued from a secret
// that this host does not have. It returns the ID of that secret, or "".
func foreignSecret(err error) string {
	failed, is := errors.AsType[*tls.CertificateVerificationError](err)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); !is || !unknown || len(failed.UnverifiedCertificates) == 0 {
		return ""
	}
	return secret.IssuerOf(failed.UnverifiedCertificates[0])
}

// secretsIn returns the IDs of up to two secrets that a member's certificate names: the one from which its CA is
// derived, and the former one, which that secret has replaced in a rotation.
func secretsIn(cert *x509.Certificate) []string {
	return slices.DeleteFunc([]string{secret.IssuerOf(cert), secret.FormerOf(cert)}, func(id string) bool { return id == "" })
}

// secretsOf is like secretsIn, but for the server of a connection. It returns nil for plain http.
func secretsOf(state *tls.ConnectionState) []string {
	if state == nil || len(state.PeerCertificates) == 0 {
		return nil
	}
	return secretsIn(state.PeerCertificates[0])
}

// With --auto-tls and --peer-auto-tls, each etcd signs its own certificate, and there is no CA. Client
// ports are then verified by pinning those certificates. Peer ports cannot be verified, not even by etcd,
// so their answers are trusted no more than answers over plain http.

// isAutoTLS reports whether a certificate looks like one that etcd has generated for itself. This proves
// nothing, because anyone can create such a certificate.
func isAutoTLS(cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawSubject, cert.RawIssuer) && cert.Subject.String() == "O=etcd"
}

func presentsAutoTLS(state *tls.ConnectionState) bool {
	return state != nil && len(state.PeerCertificates) > 0 && isAutoTLS(state.PeerCertificates[0])
}

// failedOnAutoTLS reports whether a request failed because the server presents an auto-TLS certificate.
func failedOnAutoTLS(err error) bool {
	failed, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok && presentsAutoTLS(&tls.ConnectionState{PeerCertificates: failed.UnverifiedCertificates})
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
