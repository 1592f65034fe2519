// Package firststart lets only one of several hosts start etcd on data that they have each restored.
//
// There is no cluster yet that could hold a lock, so the hosts use the one-bit algorithm for mutual exclusion of Burns and
// Lamport. A host publishes a claim on etcd's peer port, which is free, and open in every firewall. It withdraws the claim
// when it sees a better one, and starts etcd only if it sees no other claim while its own is published.
//
// The winner has to close the port before its etcd can open it. So a host must see no rival for QuietPeriod, which is much
// longer than that gap. etcd opens its ports before it loads the database, so the size of that does not matter.
package firststart

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuietPeriod is how long a host must see no rival.
const QuietPeriod = 5 * time.Second

const pollInterval = 250 * time.Millisecond

// Rival is a server that is, or may be, about to serve restored data.
type Rival struct {
	URL   string
	Claim Claim // zero if it does not answer, like an etcd that is loading its database
}

// IsUnidentified reports whether a server accepts connections, but neither answers as an etcd nor denies access.
func IsUnidentified(s joiner.Sighting) bool { return s.Cluster == 0 && !s.Unreached && s.Denied == "" }

// Contest is the part of one host in the algorithm.
type Contest struct {
	Own Claim
	// Publish publishes Own, and Withdraw ends that.
	Publish, Withdraw func()
	// Look returns the current rivals, or reports that the host no longer wants to start on its data.
	Look func(context.Context) (rivals []Rival, givesUp bool)
}

// Win reports whether this host may start etcd. Its claim is then still published.
func (c Contest) Win(ctx context.Context) bool {
	c.Publish()
	isPublished, quietSince := true, time.Now()
	for {
		wasQuiet := time.Since(quietSince) >= QuietPeriod // before Look, whose answers may date from its beginning
		rivals, givesUp := c.Look(ctx)
		switch {
		case givesUp || ctx.Err() != nil:
			c.Withdraw()
			return false
		case slices.ContainsFunc(rivals, func(r Rival) bool { return r.Claim.outranks(c.Own) }):
			c.Withdraw()
			isPublished, quietSince = false, time.Now()
		case len(rivals) > 0:
			quietSince = time.Now()
		case wasQuiet && isPublished:
			return true
		case wasQuiet: // the better host has not started
			c.Publish()
			isPublished, quietSince = true, time.Now()
		}
		sleep.For(ctx, pollInterval)
	}
}

// AwaitStart waits until isStarting has been false for QuietPeriod, or until ctx is done.
func AwaitStart(ctx context.Context, isStarting func() bool) {
	for quietSince := time.Now(); ctx.Err() == nil && time.Since(quietSince) < QuietPeriod; {
		sleep.For(ctx, pollInterval)
		if isStarting() {
			quietSince = time.Now()
		}
	}
}

// Publisher serves a claim. The zero value serves none.
type Publisher struct{ listeners []net.Listener }

// Publish serves a claim at the peer URLs of this host. It fails if it can open none of their ports.
func (p *Publisher) Publish(c Claim, peerURLs []string) (failures error) {
	for _, u := range peerURLs {
		l, err := listen(u)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		p.listeners = append(p.listeners, l)
		go c.serve(l)
	}
	if len(p.listeners) > 0 {
		return nil
	}
	return failures
}

// Withdraw frees the ports.
func (p *Publisher) Withdraw() {
	for _, l := range p.listeners {
		_ = l.Close()
	}
	p.listeners = nil
}

// Claim announces that a host is about to start etcd on restored data. It is not signed, because it can only make another
// host wait, and so can any server at that address that does not answer.
type Claim struct {
	Cluster  joiner.ID `json:"cluster"`  // the restored cluster
	Revision int64     `json:"revision"` // of the snapshot
}

// outranks prefers the newer snapshot. The cluster ID is random, and breaks a tie.
func (c Claim) outranks(other Claim) bool {
	return cmp.Or(cmp.Compare(c.Revision, other.Revision), cmp.Compare(c.Cluster, other.Cluster)) > 0
}

// question asks for a Claim, and the answer is its JSON. Any other request gets no answer, not even an error of TLS or HTTP,
// which a probe would take for a server that denies access.
const question = "elastic-etcd claim 1\r\n\r\n"

const (
	exchangeTimeout = 2 * time.Second
	maxAnswer       = 1 << 10 // bytes
)

// Ports returns the ports on which a host with these peer URLs publishes its claim.
func Ports(peerURLs []string) (ports []uint16) {
	for _, u := range peerURLs {
		_, text, _ := net.SplitHostPort(addressOf(u))
		if port, err := strconv.ParseUint(text, 10, 16); err == nil {
			ports = append(ports, uint16(port))
		}
	}
	return ports
}

func addressOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	return u.Host
}

// listen opens the port of a peer URL. It uses all addresses if the URL has a name, which may resolve to loopback here, or
// an address behind NAT.
func listen(peerURL string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addressOf(peerURL))
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) != nil {
		if l, err := net.Listen("tcp", addressOf(peerURL)); !errors.Is(err, syscall.EADDRNOTAVAIL) {
			return l, err
		}
	}
	return net.Listen("tcp", ":"+port)
}

// serve answers until l is closed.
func (c Claim) serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go c.answer(conn)
	}
}

func (c Claim) answer(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(exchangeTimeout))
	asked := make([]byte, len(question))
	if _, err := io.ReadFull(conn, asked); err == nil && string(asked) == question {
		_ = json.NewEncoder(conn).Encode(c) // the other host asks again
	}
}

// Ask returns the claim at a peer URL, if there is one.
func Ask(ctx context.Context, peerURL string) (c Claim, found bool) {
	conn, err := (&net.Dialer{Timeout: exchangeTimeout}).DialContext(ctx, "tcp", addressOf(peerURL))
	if err != nil {
		return c, false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(exchangeTimeout))
	if _, err = io.WriteString(conn, question); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxAnswer)).Decode(&c)
	}
	return c, err == nil && c.Cluster != 0
}
