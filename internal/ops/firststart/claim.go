package firststart

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/url"
	"strconv"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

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
