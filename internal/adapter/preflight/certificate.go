// Package preflight checks, before a host joins a cluster, that the other members will be able to connect
// to it: that its peer certificate is valid, and that the host names in its peer URLs resolve. It only
// reports the faults that it finds, and package joiner decides what follows from them.
//
// Whether this host's etcd can start at all is a separate question, which internal/etcd/startcheck answers.
package preflight

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/certfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Files are the PEM files that this host's etcd uses for its peers. "" means unknown.
type Files struct {
	CA, Cert, Key string
}

// Peer describes the certificates that an etcd uses for its peer connections.
type Peer struct {
	Files
	// ClientCert and ClientKey are the certificate for outgoing connections to peers, if it differs from Cert
	// and Key.
	ClientCert, ClientKey string
	// Anonymous reports that the peers do not request a client certificate, as when etcd has neither a peer CA nor
	// peer-client-cert-auth. The certificates then need not be valid for client use.
	Anonymous bool
}

// Check returns the faults of the peer certificates for these URLs at this time, and the earliest time at
// which one of the certificates expires. It checks nothing if no URL is https or no file is known.
func (p Peer) Check(urls []string, now time.Time) (faults []joiner.Fault, ends time.Time) {
	hosts := httpsHosts(urls)
	if len(hosts) == 0 || p.Files == (Files{}) {
		return nil, ends
	}

	roots, faults := p.readRoots()
	caller := Files{Cert: p.ClientCert, Key: p.ClientKey}
	uses := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if caller == (Files{}) && !p.Anonymous {
		uses = append(uses, x509.ExtKeyUsageClientAuth)
	}

	more, ends := p.checkPair(roots, hosts, uses, now)
	faults = append(faults, more...)
	if p.Anonymous {
		return faults, ends
	}

	more, callerEnds := caller.checkPair(roots, nil, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, now)
	// The peer-port probe before a join presents only the client certificate. A certificate from another CA is normally
	// only a doubtful fault, because the probe shows whether the members accept it. But if only the server certificate
	// is from another CA, the probe cannot show that, so the fault is treated as definite.
	if caller != (Files{}) && len(more) == 0 {
		for i, f := range faults {
			faults[i].Doubtful = f.Doubtful && !strings.HasPrefix(f.Wrong, notSignedText)
		}
	}

	if !callerEnds.IsZero() && callerEnds.Before(ends) {
		ends = callerEnds
	}

	return append(faults, more...), ends
}

// checkPair checks one certificate and its key.
func (f Files) checkPair(roots *x509.CertPool, hosts []string, uses []x509.ExtKeyUsage, now time.Time) (faults []joiner.Fault, ends time.Time) {
	if f.Cert == "" && f.Key == "" {
		return nil, ends
	}

	chain, faults := f.readChain()
	if len(chain) == 0 {
		return faults, ends
	}

	if err := certfile.InDate(chain[0], now); err != nil {
		faults = append(faults, joiner.Fault{What: f.Cert, Wrong: err.Error(), Dated: true})
	}

	addFault := func(err error, doubtful bool) {
		if err != nil {
			faults = append(faults, joiner.Fault{What: f.Cert, Wrong: err.Error(), Dated: certfile.OutOfDate(err), Doubtful: doubtful})
		}
	}

	coversOneHost := slices.ContainsFunc(hosts, func(host string) bool { return chain[0].VerifyHostname(host) == nil })
	addFault(checkHostNames(chain[0], hosts), coversOneHost) // a member tries all peer URLs
	addFault(checkUsage(chain[0], uses), false)
	addFault(checkSignature(chain, roots, now), true) // the members may trust other CAs than this host does
	return faults, certfile.Ends(chain)
}

func httpsHosts(urls []string) []string {
	var hosts []string
	for _, s := range urls {
		if u, err := url.Parse(s); err == nil && u.Scheme == "https" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// readRoots reads the peer CA. It returns nil if the CA is not known.
func (f Files) readRoots() (*x509.CertPool, []joiner.Fault) {
	if f.CA == "" {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if err := certfile.AddCAs(pool, f.CA); err != nil {
		return nil, []joiner.Fault{{What: f.CA, Wrong: withoutPath(err).Error()}}
	}
	return pool, nil
}

// readChain reads the certificate with its intermediates, and checks that the key matches.
func (f Files) readChain() ([]*x509.Certificate, []joiner.Fault) {
	switch {
	case f.Key == "":
		return nil, []joiner.Fault{{What: f.Cert, Wrong: "is given without a key"}}
	case f.Cert == "":
		return nil, []joiner.Fault{{What: f.Key, Wrong: "is given without a certificate"}}
	}

	cert, err := read(f.Cert)
	if err != nil {
		return nil, []joiner.Fault{{What: f.Cert, Wrong: err.Error()}}
	}

	chain, err := parse(cert)
	if err != nil {
		return nil, []joiner.Fault{{What: f.Cert, Wrong: err.Error()}}
	}

	key, err := read(f.Key)
	if err == nil {
		_, err = tls.X509KeyPair(cert, key)
	}

	if err != nil {
		return chain, []joiner.Fault{{What: f.Key, Wrong: err.Error()}}
	}

	return chain, nil
}

func parse(text []byte) ([]*x509.Certificate, error) {
	var chain []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		chain = append(chain, cert)
	}

	if len(chain) == 0 {
		return nil, certfile.ErrNoCertificate
	}

	return chain, nil
}

// checkHostNames checks that the certificate is valid for every host in the peer URLs.
func checkHostNames(cert *x509.Certificate, hosts []string) error {
	for _, host := range hosts {
		if err := cert.VerifyHostname(host); err != nil {
			return fmt.Errorf("does not name %s: %w", host, err)
		}
	}
	return nil
}

// checkUsage checks that the certificate allows these uses.
func checkUsage(cert *x509.Certificate, uses []x509.ExtKeyUsage) error {
	has := func(u x509.ExtKeyUsage) bool { return slices.Contains(cert.ExtKeyUsage, u) }
	lacks := func(u x509.ExtKeyUsage) bool { return slices.Contains(uses, u) && !has(u) }
	limited := len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) > 0
	switch {
	case !limited, has(x509.ExtKeyUsageAny):
		return nil
	case lacks(x509.ExtKeyUsageServerAuth):
		return errors.New("does not allow server use (extended key usage serverAuth)")
	case lacks(x509.ExtKeyUsageClientAuth):
		return errors.New("does not allow client use (extended key usage clientAuth), which etcd peers need")
	}
	return nil
}

const notSignedText = "is not signed by the peer CA"

// checkSignature checks that the peer CA signed the certificate. It skips a certificate that is expired or
// not yet valid, because checkPair reports that separately.
func checkSignature(chain []*x509.Certificate, roots *x509.CertPool, now time.Time) error {
	if roots == nil || certfile.InDate(chain[0], now) != nil {
		return nil
	}

	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}

	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots:         roots,
		Intermediates: between,
		CurrentTime:   now,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return fmt.Errorf("%s: %w", notSignedText, err)
	}

	return nil
}

// read reads a file. Its error does not name the file, because Fault.What does.
func read(path string) ([]byte, error) {
	b, err := boundedfile.Read(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	return b, nil
}

// withoutPath removes the path from an error of boundedfile.
func withoutPath(err error) error {
	switch where := (*os.PathError)(nil); {
	case errors.Is(err, certfile.ErrNoCertificate):
		return certfile.ErrNoCertificate
	case errors.As(err, &where):
		err = where.Err
	}
	return fmt.Errorf("cannot be read: %w", err)
}
