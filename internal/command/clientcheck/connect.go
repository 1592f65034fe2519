package clientcheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

func (o Options) unreadable(place string, err error) *Finding {
	if errors.Is(err, boundedfile.ErrTooLong) {
		return &Finding{unreadableFile, place, fmt.Sprintf("a file is too large to be checked: %v", err),
			advice.Of("make sure that this is the right file, and shorten it")}
	}
	return &Finding{unreadableFile, place, fmt.Sprintf("the user %s cannot read a file: %v", o.User, err),
		advice.Of("correct the path, or give that user access to the file and its directories. " +
			"If Patroni runs as another user, pass --run-as")}
}

// identity is Patroni's side of a TLS connection.
type identity struct {
	cas       []*x509.Certificate // nil for those of the system
	cert      tls.Certificate
	renewHint advice.Advice // nil unless client add has issued cert
	// problem matters only at an https URL, because Patroni does not open the files otherwise.
	problem *Finding
}

func (t *target) readIdentity(o Options) (id identity) {
	read := func(key string) []byte {
		text, err := o.read(o.resolve(t.get(key).Value))
		if err != nil {
			id.problem = cmp.Or(id.problem, o.unreadable(t.place(key), err))
		}
		return text
	}

	if t.get("cacert").Value != "" && !t.isOff("verify") {
		if id.cas = parseCertificates(read("cacert")); id.cas == nil {
			id.problem = cmp.Or(id.problem, &Finding{wrongCA, t.place("cacert"), "the file has no certificate in PEM format",
				advice.Of("set cacert to the CA that signed etcd's certificate")})
		}
	}

	if t.get("cert").Value == "" {
		return id
	}

	cert := read("cert")
	key := cert
	if t.get("key").Value != "" {
		key = read("key")
	}

	var err error
	if id.cert, err = tls.X509KeyPair(cert, key); err != nil {
		id.problem = cmp.Or(id.problem, &Finding{clientCert, t.place("key"), "cert and key are not a pair: " + err.Error(),
			advice.Of("set key to the certificate's unencrypted private key")})
	}

	id.renewHint = t.renewHint(o, id.cert.Leaf)
	return id
}

// renewHint returns how to replace the files of client add, or nil for a certificate from elsewhere.
func (t *target) renewHint(o Options, cert *x509.Certificate) advice.Advice {
	if cert == nil || secret.IssuerOf(cert) == "" || len(cert.Subject.Organization) != 1 {
		return nil
	}

	name := cert.Subject.Organization[0]
	renew := func(dir string) advice.Advice { return advice.Of("`elastic-etcd client renew %s --out %s`", name, dir) }
	dir, err := filepath.Abs(filepath.Dir(o.resolve(t.get("cert").Value)))
	uses := func(key, file string) bool {
		return fspath.IsSameFile(o.resolve(t.get(key).Value), filepath.Join(dir, file))
	}
	isUsedInPlace := uses("cacert", "ca.pem") && uses("cert", "client.pem") && uses("key", "client-key.pem")
	if err != nil || !isUsedInPlace {
		return advice.Of("renew the client's files, install them as cacert, cert and key, and reload Patroni. "+
			"As root on a member, run: %s", renew("etcd-"+name))
	}

	return advice.Of("renew the client's files, and reload Patroni. If this host is no member, renew them on one, "+
		"and copy them here. As root, run: %s", renew(dir))
}

// tlsConfig presents the certificate even if the server does not list its CA, as OpenSSL does.
func (p *probe) tlsConfig() *tls.Config {
	return &tls.Config{
		InsecureSkipVerify: true, // VerifyConnection applies Python's rules instead of Go's
		VerifyConnection:   p.verifyConnection,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			p.askedForCert.Store(true)
			return &p.id.cert, nil
		},
	}
}

func (p *probe) verifyConnection(state tls.ConnectionState) error {
	address, err := url.Parse(p.URL)
	if err != nil {
		return err
	}

	risk, err := p.verifyServer(address.Hostname(), state.PeerCertificates)
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	p.handshakeRisk.Store(risk)
	return nil
}

// explainConnection returns the cause of a request that got no response from etcd.
func (p *probe) explainConnection(ctx context.Context, err error) *Finding {
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return p.explainServerCert(invalid)
	}

	op, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case ctx.Err() != nil && p.answered:
		return p.noQuorum("did not finish a request in time")
	case ctx.Err() != nil:
		err = errors.New("timeout")
	case isNetwork && op.Op == "dial":
	case p.askedForCert.Load() && !p.answered:
		return p.explainClientCert()
	case p.speaksOtherProtocol(ctx):
		other := map[bool]string{true: "http", false: "https"}[p.isTLS()]
		return &Finding{wrongProtocol, p.protocolPlace, p.URL + " speaks " + other,
			advice.Of("change the protocol to %s", other)}
	}

	return &Finding{unreachable, p.hostsPlace, fmt.Sprintf("%s does not answer: %v", p.URL, err),
		advice.Of("check that etcd runs there, listens at this address and is not behind a firewall. " +
			"elastic-etcd endpoints on a member prints the current addresses")}
}

func (p *probe) isTLS() bool { return strings.HasPrefix(p.URL, "https:") }

func (p *probe) speaksOtherProtocol(ctx context.Context) bool {
	_, address, _ := strings.Cut(p.URL, "://")
	if p.isTLS() {
		r, err := p.send(ctx, "http://"+address+"/version", "")
		return err == nil && r.status == http.StatusOK
	}
	_, err := p.send(ctx, "https://"+address+"/version", "")
	_, hasCert := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || hasCert || p.askedForCert.Load()
}

func (p *probe) explainServerCert(err *tls.CertificateVerificationError) *Finding {
	text := fmt.Sprintf("Patroni rejects the certificate of %s: %v", p.URL, err.Err)
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Finding{certName, p.hostsPlace, text, advice.Of("use a name or address that the certificate has, " +
			"or reissue it with this one")}
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return &Finding{certDate, p.hostsPlace, text, advice.Of("check this host's clock, " +
			"and renew etcd's certificate or its CA")}
	}
	if id := secret.IssuerOf(err.UnverifiedCertificates[0]); id != "" && p.id.renewHint != nil {
		return &Finding{wrongCA, p.place("cacert"), text + ". It is signed with the secret " + id + ", so the secret may have been rotated", p.id.renewHint}
	}
	return &Finding{wrongCA, p.place("cacert"), text, advice.Of("set cacert to the CA that signed it, which is %q", err.UnverifiedCertificates[0].Issuer)}
}

func (p *probe) explainClientCert() *Finding {
	hint := p.id.renewHint.Or(advice.Of("set cert and key to a valid client certificate from a CA that etcd " +
		"trusts. With a secret, elastic-etcd client renew writes one"))
	switch leaf, now := p.id.cert.Leaf, time.Now(); {
	case leaf == nil:
		return &Finding{clientCert, p.place("cert"), p.URL + " requires a client certificate", hint}
	case now.Before(leaf.NotBefore), now.After(leaf.NotAfter):
		return &Finding{certDate, p.place("cert"), fmt.Sprintf("the client certificate is valid only from %s to %s", leaf.NotBefore, leaf.NotAfter), hint}
	default:
		return &Finding{clientCert, p.place("cert"), fmt.Sprintf("%s rejects the client certificate, which %q has signed", p.URL, leaf.Issuer), hint}
	}
}
