package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// srvTimeout limits the time for all DNS lookups together.
const srvTimeout = 5 * time.Second

// SRVConfig names the DNS records of a cluster, and identifies this host among them.
type SRVConfig struct {
	Domain  string
	Service string // suffix of the service names, as etcd's --discovery-srv-name
	Server  string // host:port of the DNS server, or "" for the system's servers
	Token   string // the cluster token to bootstrap with

	Name     string // this host's member name, or "" to take it from the record
	PeerURLs []string
}

// SRV is a discovery source that reads DNS SRV records, such as _etcd-server-ssl._tcp.DOMAIN, in
// the same way as etcd (client/pkg/srv/srv.go).
type SRV struct {
	c        SRVConfig
	name     string // for messages
	resolver srvResolver
	timeout  time.Duration // for all lookups of one call to Look or Hint
}

// srvResolver is the part of a net.Resolver that SRV needs.
type srvResolver interface {
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, list []*net.SRV, err error)
}

// Lengths are checked separately, because a regular expression with a large repeat count takes
// milliseconds to compile.
var (
	domainName  = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?\.?$`)
	serviceName = regexp.MustCompile(`^[A-Za-z0-9-]*$`)
)

const (
	maxDomainLen  = 254 // with a dot at the end
	maxServiceLen = 40
)

// NewSRV validates the configuration. It sends no request.
func NewSRV(c SRVConfig) (*SRV, error) {
	if len(c.Domain) > maxDomainLen || !domainName.MatchString(c.Domain) {
		return nil, fmt.Errorf("%s is not a domain", quote(c.Domain))
	}

	if len(c.Service) > maxServiceLen || !serviceName.MatchString(c.Service) {
		return nil, fmt.Errorf("%s is not a valid suffix for an SRV service name", quote(c.Service))
	}

	s := &SRV{c: c, name: "DNS SRV records of " + c.Domain, resolver: net.DefaultResolver, timeout: srvTimeout}
	if c.Service != "" {
		s.name += " for " + c.Service
	}

	if c.Server == "" {
		return s, nil
	}

	if _, _, err := net.SplitHostPort(c.Server); err != nil {
		return nil, fmt.Errorf("the DNS server %s is not host:port", quote(c.Server))
	}

	s.resolver = &net.Resolver{
		PreferGo: true,
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, c.Server)
		},
	}

	return s, nil
}

// Look returns all hosts in the records as the initial members. It assumes that the records are
// right, because it cannot verify them. Every lookup must succeed, and every record must be valid.
//
// All initial members must pass the same list to etcd. The list is therefore in lower case and
// sorted by URL, and each member is named after the host in its record. Only this host appears
// under its configured name. That difference is harmless, because etcd computes member IDs from the
// URLs and not from the names.
func (s *SRV) Look(ctx context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindSRV, Source: s.name, Token: s.c.Token}
	urls, err := s.servers(ctx)
	switch {
	case errors.As(err, new(*invalidRecordError)): // the number of initial members is unknown
		d.Invalid = err.Error()
		return d
	case err != nil:
		d.Error = s.name + ": " + err.Error()
		return d
	}

	if both := listedWithBothSchemes(urls); both != "" {
		d.Invalid = fmt.Sprintf("both %s and %s list %s", s.record("etcd-server-ssl"), s.record("etcd-server"), both)
	}

	for _, p := range s.peers(urls) {
		d.Entries = append(d.Entries, joiner.Registration(p.Name, p.URLs, s.c.Token))
	}

	d.Size = len(d.Entries)
	return d
}

// listedWithBothSchemes returns a host:port that is listed both with and without TLS, or "" if
// there is none. The two records describe one member, whose scheme is ambiguous.
func listedWithBothSchemes(urls []string) string {
	for _, u := range urls {
		if address, plain := strings.CutPrefix(u, "http://"); plain && slices.Contains(urls, "https://"+address) {
			return address
		}
	}
	return ""
}

// peers returns one peer for each URL, except that all URLs of this host form a single peer.
func (s *SRV) peers(urls []string) []joiner.Peer {
	var peers []joiner.Peer
	self := -1
	for _, u := range urls {
		switch own := slices.Contains(s.c.PeerURLs, u); {
		case own && self >= 0:
			peers[self].URLs = append(peers[self].URLs, u)
			continue
		case own:
			self = len(peers)
			peers = append(peers, joiner.Peer{Name: cmp.Or(s.c.Name, nameOf(u, urls)), URLs: []string{u}})
		default:
			peers = append(peers, joiner.Peer{Name: nameOf(u, urls), URLs: []string{u}})
		}
	}

	return peers
}

// nameOf returns the member name for u: its host, or its host:port if several URLs share that host.
func nameOf(u string, urls []string) string {
	_, address, _ := strings.Cut(u, "://")
	host, _, _ := net.SplitHostPort(address)
	for _, other := range urls {
		if other != u && strings.Contains(other, "://"+host+":") {
			return address
		}
	}
	return host
}

// Register always returns an error, because a host cannot register in DNS.
func (s *SRV) Register(context.Context, joiner.Entry) error {
	return errors.New(s.name + " do not accept registrations")
}

// Hint returns the peer and client URLs from all lookups that succeeded. The Error field of the
// result reports those that failed.
func (s *SRV) Hint(ctx context.Context) joiner.Hint {
	h := joiner.Hint{Source: s.name}
	var wg sync.WaitGroup
	var serverErr, clientErr error
	wg.Go(func() { h.ClientURLs, clientErr = s.records(ctx, "etcd-client") })
	wg.Go(func() { h.PeerURLs, serverErr = s.records(ctx, "etcd-server") })
	wg.Wait()
	if serverErr == nil && len(h.PeerURLs)+len(h.ClientURLs) == 0 {
		serverErr = s.noServersError()
	}

	if err := cmp.Or(serverErr, clientErr); err != nil {
		h.Error = err.Error()
	}

	if serverErr != nil && clientErr != nil {
		h.Error += "; " + clientErr.Error()
	}

	return h
}

// servers returns the peer URLs, or an error if there are none.
func (s *SRV) servers(ctx context.Context) ([]string, error) {
	urls, err := s.records(ctx, "etcd-server")
	if err == nil && len(urls) == 0 {
		err = s.noServersError()
	}
	return urls, err
}

func (s *SRV) noServersError() error {
	return fmt.Errorf("there is neither %s nor %s", s.record("etcd-server-ssl"), s.record("etcd-server"))
}

func (s *SRV) record(service string) string {
	return "_" + s.service(service) + "._tcp." + s.c.Domain
}

func (s *SRV) service(service string) string {
	if s.c.Service != "" {
		return service + "-" + s.c.Service
	}
	return service
}

// records looks up the TLS and the plain variant of a service, and returns the URLs of both,
// sorted.
func (s *SRV) records(ctx context.Context, service string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var secure, plain []string
	var secureErr, plainErr error
	var wg sync.WaitGroup
	wg.Go(func() { secure, secureErr = s.lookup(ctx, service+"-ssl", "https") })
	wg.Go(func() { plain, plainErr = s.lookup(ctx, service, "http") })
	wg.Wait()
	urls := slices.Concat(secure, plain)
	slices.Sort(urls)
	return slices.Compact(urls), errorToReport(secureErr, plainErr)
}

// invalidRecordError is the error for an invalid record, which the administrator must correct. A
// failed lookup, in contrast, may succeed later.
type invalidRecordError struct{ error }

// errorToReport chooses between two errors. A failed lookup takes precedence over an invalid
// record, because it may hide further records.
func errorToReport(a, b error) error {
	if b != nil && errors.As(a, new(*invalidRecordError)) {
		return b
	}
	return cmp.Or(a, b)
}

// lookup returns the URLs of one service. It is not an error if the service has no records.
func (s *SRV) lookup(ctx context.Context, service, scheme string) ([]string, error) {
	_, records, err := s.resolver.LookupSRV(ctx, s.service(service), "tcp", fullyQualified(s.c.Domain))
	urls, bad := srvURLs(records, scheme)
	if err != nil && records != nil { // the resolver drops targets that are not host names
		err = nil
		bad = cmp.Or(bad, errors.New("the target of a record is not a host name"))
	}

	switch {
	case err != nil:
		return nil, s.lookupError(service, err)
	case bad != nil:
		return urls, &invalidRecordError{fmt.Errorf("%s: %w", s.record(service), bad)}
	}

	return urls, nil
}

// fullyQualified appends a dot to the domain, so that no search list applies. With a search list,
// the resolver reports only the result for the last name that it tried, and a failed lookup of the
// real name would look like a missing record.
func fullyQualified(domain string) string { return strings.TrimSuffix(domain, ".") + "." }

// lookupError describes why a lookup failed. It returns nil if a DNS server has confirmed that this
// exact name has no records.
func (s *SRV) lookupError(service string, err error) error {
	var dns *net.DNSError
	switch {
	case !errors.As(err, &dns):
	case dns.IsNotFound && !dns.IsTemporary && !dns.IsTimeout:
		return nil
	case dns.IsTimeout:
		err = errors.New("no answer in time")
	case strings.HasSuffix(dns.Err, "connection refused"):
		err = errors.New("the DNS server refuses connections") // the original text contains the local port, which changes each time
	default:
		err = errors.New(dns.Err)
	}

	return fmt.Errorf("%s: %s", s.record(service), sanitize(err))
}

// srvURLs returns the URLs of the valid records. An invalid record is reported as an error and not
// just skipped, because it may belong to an initial member.
func srvURLs(records []*net.SRV, scheme string) (urls []string, err error) {
	for _, r := range records {
		host := strings.ToLower(strings.TrimSuffix(r.Target, "."))
		switch {
		case host == "":
			err = fmt.Errorf("the record %q with port %d has no host", r.Target, r.Port)
		case r.Port == 0:
			err = fmt.Errorf("the record %q has no port", r.Target)
		default:
			urls = append(urls, scheme+"://"+net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
		}
	}
	return urls, err
}
