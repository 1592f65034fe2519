// Package trustprobe connects to the peer and client ports of the members, and finds out from the TLS handshakes
// which secrets each member trusts and signs with. Package rotation decides the next step of a secret rotation from
// the result.
//
// A secret is what the hosts of a cluster share to derive a CA from it, and a rotation replaces it. A member signs with
// a secret if its own certificate is from that CA. It trusts the CAs that it lists when it asks for a client
// certificate, and it accepts a secret if it has answered a request with a certificate from that CA.
package trustprobe

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	timeout = 2 * time.Second
	// These limits bound the number of requests, because a member list may be forged.
	maxMembers, maxURLs = 64, 4
)

// Members probes all members in parallel. It sends them no secret, and takes a few seconds at most. If an unrelated
// server has the address of a member, that member counts as not answering.
func Members(ctx context.Context, d etcdconn.Dialer, cas secret.CAs, members []joiner.Member) rotation.Members {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	seen := make(rotation.Members, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		seen[i] = rotation.Member{ID: m.ID, Name: m.Name}
		if i < maxMembers && !m.Health.IsDisplaced() {
			all.Go(func() { seen[i] = probeMember(ctx, d, cas, m) })
		}
	}
	all.Wait()
	return seen
}

func probeMember(ctx context.Context, d etcdconn.Dialer, cas secret.CAs, m joiner.Member) rotation.Member {
	var client port
	var both sync.WaitGroup
	both.Go(func() { client = probeURLs(ctx, d, cas, secret.Admin(), m.ClientURLs) })
	peer := probeURLs(ctx, d, cas, secret.Member(), m.PeerURLs)
	both.Wait()
	seen := rotation.Member{ID: m.ID, Name: m.Name}
	seen.Answers = peer.cert != nil || peer.plain
	if !seen.Answers {
		return seen
	}

	seen.PlainPeers = peer.plain
	seen.PlainClients = client.plain
	for _, p := range []port{peer, client} {
		if p.cert != nil {
			seen.Signs = append(seen.Signs, nameOf(secret.IssuerOf(p.cert)))
			seen.Trusts = append(seen.Trusts, p.trusts...)
		}
	}

	seen.Signs, seen.Trusts = slices.Compact(seen.Signs), slices.Compact(slices.Sorted(slices.Values(seen.Trusts)))
	if peer.cert == nil { // a plain http peer port reveals no CAs, so use the client port's: both get the secret's CA at the same start
		peer = client
	} else {
		seen.FormerSecret = secret.FormerOf(peer.cert)
	}

	for _, id := range peer.accepts {
		// A port that does not ask for a client certificate answers everybody, so also require that the member lists
		// the CA. The list matters even then, because etcd uses it to verify the members that it connects to.
		clientPortAccepts := client.cert == nil || slices.Contains(client.accepts, id)
		if slices.Contains(peer.trusts, id) && clientPortAccepts {
			seen.Accepts = append(seen.Accepts, id)
		}
	}

	return seen
}

// port is the result of probing one port.
type port struct {
	plain           bool              // it answers over http
	cert            *x509.Certificate // nil if it does not speak TLS
	trusts, accepts []string
}

// probeURLs probes the URLs in parallel, and returns the result of the first that answers.
func probeURLs(ctx context.Context, d etcdconn.Dialer, cas secret.CAs, as secret.Subject, urls []string) port {
	urls = urls[:min(len(urls), maxURLs)]
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ports := make(chan port, len(urls))
	for _, raw := range urls {
		go func() { ports <- probePort(ctx, d, cas, as, raw) }()
	}

	for range urls {
		if p := <-ports; p.plain || p.cert != nil {
			return p
		}
	}

	return port{}
}

// probePort probes one URL. It tries TLS even for an http URL, because etcd can serve both on one port, and because
// the member list may be out of date.
func probePort(ctx context.Context, d etcdconn.Dialer, cas secret.CAs, as secret.Subject, raw string) (p port) {
	u, err := url.Parse(raw)
	if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		return p
	}

	if u.Scheme == "http" {
		p.plain = request(ctx, d, u.Host, nil) == nil
	}

	for _, ca := range cas {
		if err := request(ctx, d, u.Host, p.recordingConfig(cas, ca, as)); err == nil {
			p.accepts = append(p.accepts, ca.ID)
		}
	}

	return p
}

// recordingConfig returns a TLS configuration that presents a certificate from ca, whichever CAs the server asks for.
// During the handshake, it records the server's certificate and trusted CAs in p.
func (p *port) recordingConfig(cas secret.CAs, ca *secret.CA, as secret.Subject) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true, // the purpose is to discover CAs that this host does not know
		VerifyConnection: func(state tls.ConnectionState) error {
			cert := state.PeerCertificates[0]
			if claims := secret.IssuerOf(cert); cas.ByID(claims) != nil && cas.SignerOf(cert) == nil {
				return errors.New("the certificate is forged")
			}
			p.cert = cert
			return nil
		},
		GetClientCertificate: func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			p.trusts = namesOf(asked.AcceptableCAs)
			return secret.CAs{ca}.ClientTLS(as).GetClientCertificate(asked)
		},
	}
}

// request returns nil if the server answers an HTTP request. A successful handshake would prove nothing, because with
// TLS 1.3 the client completes it before the server has checked the client's certificate.
func request(ctx context.Context, d etcdconn.Dialer, address string, config *tls.Config) error {
	raw, err := d.Dial(ctx, address)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()

	conn := raw
	if config != nil {
		conn = tls.Client(raw, config)
	}

	req := &http.Request{Method: http.MethodGet, URL: &url.URL{Host: address, Path: "/version"}, Close: true}
	if err := req.Write(conn); err != nil {
		return err
	}

	status, err := bufio.NewReader(conn).Peek(len("HTTP/1.1 200"))
	if err != nil {
		return err
	}

	isHTTP := string(status[:5]) == "HTTP/"
	expectsTLS := string(status[9:]) == "400" // the answer to plain http at a TLS port
	if !isHTTP || expectsTLS {
		return errors.New("the response is not from etcd")
	}

	return nil
}

// namesOf returns the names of the CAs with these subjects.
func namesOf(subjects [][]byte) (names []string) {
	for _, der := range subjects {
		var sequence pkix.RDNSequence
		var subject pkix.Name
		if _, err := asn1.Unmarshal(der, &sequence); err == nil {
			subject.FillFromRDNSequence(&sequence)
		}
		names = append(names, nameOf(secret.IssuerOf(&x509.Certificate{Issuer: subject})))
	}
	return names
}

func nameOf(id string) string {
	if id == "" {
		return rotation.OwnCA
	}
	return id
}
