package etcdapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// A peer port does not say which member it belongs to. If a host name or an IP address is reassigned, the
// address of a dead member may lead to another member, whose answers would make the dead one look alive.
// But a peer port rejects a raft stream that is addressed to another member. A poll uses that to check
// who answers at the address of a member that is not replicating the log.

// identifyPeerPorts finds the peer ports at which a member other than the listed one answers.
func (p *poll) identifyPeerPorts() {
	var asking sync.WaitGroup
	refusing := make([]joiner.ID, len(p.findings.answers))
	for i, ans := range p.findings.answers {
		if m, doubtful := p.findings.memberToIdentify(ans); doubtful {
			asking.Go(func() { refusing[i] = p.prober.idIfStreamRejected(p.ctx, ans, m) })
		}
	}
	asking.Wait()
	for i, id := range refusing {
		p.findings.answers[i].displacedMember = id
	}
}

// memberToIdentify returns the member that is listed at the address of an answer, if that member is not
// caught up and no client port has identified it. Other members are not tested, because each test causes a
// warning in etcd's log.
func (f *findings) memberToIdentify(ans answer) (joiner.Member, bool) {
	e, known := f.evidenceOn(ans.cluster)
	if ans.port != peerPort || !known || e.err != nil {
		return joiner.Member{}, false
	}
	for _, m := range f.acceptedLists[ans.cluster].Members {
		if f.targets.isFrom(ans, ans.cluster, m) && !e.caughtUp(m.ID) && !f.identifiesAs(ans.cluster, m) {
			return m, true
		}
	}
	return joiner.Member{}, false
}

// identifiesAs reports whether a client port identified itself as this member.
func (f *findings) identifiesAs(cluster joiner.ID, m joiner.Member) bool {
	return slices.ContainsFunc(f.answers, func(ans answer) bool { return ans.port == clientPort && f.targets.isFrom(ans, cluster, m) })
}

// idIfStreamRejected returns the member's ID if a different member answers at the peer port. Otherwise, or if the test
// fails, it returns 0.
func (p *prober) idIfStreamRejected(ctx context.Context, ans answer, m joiner.Member) joiner.ID {
	if p.requestStream(ctx, ans, m.ID) != isOtherMember {
		return 0
	}
	return m.ID
}

// runsElsewhere checks whether m still runs at one of its listed peer URLs, on a different host than its
// new peerURLs. It returns that URL, or "". It skips addresses that timed out in the last poll.
func (p *prober) runsElsewhere(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string) string {
	old := slices.DeleteFunc(parseEndpoints(peerPort, m.PeerURLs), func(c endpoint) bool {
		return c.sameHost(parseEndpoints(peerPort, peerURLs)) || p.addrs.refusesPlain(c) || p.cache.timeoutOf(c) != nil
	})

	runs := func(ctx context.Context, c endpoint) string {
		ans := p.ask(ctx, c)
		if ans.cluster != cluster || p.conns.isLocalAddress(ctx, c) || p.idIfStreamRejected(ctx, ans, m) != 0 {
			return ""
		}
		return c.url
	}

	for at := range askAll(ctx, old, runs) {
		if at != "" {
			return at
		}
	}

	return ""
}

// A server that denies access is normally taken to be the member that is listed at its address, with a problem that an
// operator can fix. strangerAt finds the evidence that it is an unrelated server instead: it answers for another
// cluster, its CA is unknown, or it does not use TLS as the URL says. An expired certificate from a known CA, a rejected
// client certificate and a wrong password are no such evidence.

// strangerAt describes the unrelated server at the addresses of a member that has not answered. It returns "" if there
// is none, or if any server that denies access at those addresses may be the member.
func (rb *resultBuilder) strangerAt(cluster joiner.ID, m joiner.Member) (found string) {
	answers := slices.DeleteFunc(slices.Concat(rb.findings.answers, rb.findings.lateAnswers), func(ans answer) bool { return !ans.belongsTo(m) })
	var peerPorts []endpoint // of the unrelated server
	var unexplained []endpoint
	for _, ans := range answers {
		switch why := rb.whyUnrelated(cluster, ans); {
		case why == "" && ans.accessDenied():
			unexplained = append(unexplained, ans.endpoint)
		case why != "" && ans.port == peerPort:
			found = ans.url + " " + why
			peerPorts = append(peerPorts, ans.endpoint)
		case why != "":
			found = cmp.Or(found, ans.url+" "+why)
		}
	}

	// The client port of another cluster may reject this host's password without naming its cluster.
	mayBeMember := func(c endpoint) bool { return c.port == peerPort || !c.sameHost(peerPorts) }
	if slices.ContainsFunc(unexplained, mayBeMember) {
		return ""
	}

	return found
}

// whyUnrelated says why a server is no member of the cluster, or returns "" if it may be one.
func (rb *resultBuilder) whyUnrelated(cluster joiner.ID, ans answer) string {
	failed, isUnverified := errors.AsType[*tls.CertificateVerificationError](ans.err)
	switch {
	case ans.isComplete() && ans.cluster != cluster:
		return "answers for cluster " + ans.cluster.String()
	case !ans.accessDenied() || !rb.reachesMemberLike(cluster, ans.endpoint):
		return ""
	case errors.Is(ans.err, http.ErrSchemeMismatch), errors.As(ans.err, new(tls.RecordHeaderError)):
		return "does not use TLS"
	case errors.Is(ans.err, errExpectsTLS):
		return "expects TLS"
	case isUnverified && rb.isForeignChain(cluster, ans.port, failed.UnverifiedCertificates):
		return "has a certificate from another CA"
	}

	return ""
}

// reachesMemberLike reports whether some member of the cluster has answered at the same kind of port, and with the same
// scheme. Otherwise the settings of this host may be what is wrong.
func (rb *resultBuilder) reachesMemberLike(cluster joiner.ID, c endpoint) bool {
	usesTLS := func(c endpoint) bool { return strings.HasPrefix(c.url, "https:") }
	return slices.ContainsFunc(rb.findings.answers, func(ans answer) bool {
		return ans.cluster == cluster && ans.port == c.port && usesTLS(ans.endpoint) == usesTLS(c)
	})
}

// isForeignChain reports whether a certificate comes from a CA that this host does not trust. It returns false if
// the certificate names a secret that the certificate of a member names too (see secretsIn), because the server may
// then be a member that is ahead or behind in a rotation of the secret. The chain is verified again, because
// crypto/tls stops at a wrong name or date before it looks for the CA.
func (rb *resultBuilder) isForeignChain(cluster joiner.ID, p port, chain []*x509.Certificate) bool {
	if len(chain) == 0 {
		return false
	}

	options := x509.VerifyOptions{
		Roots:         rb.conns.roots(p),
		Intermediates: intermediatesOf(chain),
		CurrentTime:   chain[0].NotBefore,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	_, err := chain[0].Verify(options)
	sharesSecret := func(ans answer) bool {
		return ans.cluster == cluster && slices.ContainsFunc(secretsIn(chain[0]), func(id string) bool { return slices.Contains(ans.secrets, id) })
	}

	return errors.As(err, new(x509.UnknownAuthorityError)) && !slices.ContainsFunc(rb.findings.answers, sharesSecret)
}
