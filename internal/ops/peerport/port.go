package peerport

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/url"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// A request begins with one of these questions, which have the same length, and its answer is JSON. Any other request gets
// no answer, not even an error of TLS or HTTP, which a probe would take for a server that denies access.
const (
	claimQuestion = "elastic-etcd claim 1\r\n\r\n"
	proofQuestion = "elastic-etcd empty 2\r\n\r\n" // followed by a proofRequest
)

const (
	exchangeTimeout = 2 * time.Second
	maxAnswer       = 16 << 10 // bytes
)

// handler answers a question, or leaves it unanswered.
type handler func(question string, conn io.ReadWriter)

// listeners are etcd's peer ports while this process has them open.
type listeners []net.Listener

// open serves at the peer URLs of this host. It fails if it can open none of their ports.
func (ls *listeners) open(peerURLs []string, h handler) (failures error) {
	for _, u := range peerURLs {
		l, err := listen(u)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		*ls = append(*ls, l)
		go h.serve(l)
	}

	if len(*ls) > 0 {
		return nil
	}

	return failures
}

func (ls *listeners) close() {
	for _, l := range *ls {
		_ = l.Close()
	}
	*ls = nil
}

// Ports returns the ports on which a host with these peer URLs publishes its claim or its proof.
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
func (h handler) serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go h.answer(conn)
	}
}

func (h handler) answer(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(exchangeTimeout))

	question := make([]byte, len(claimQuestion))
	if _, err := io.ReadFull(conn, question); err == nil {
		h(string(question), conn)
	}
}

// request sends a text to a peer URL, and returns the answer.
func request(ctx context.Context, peerURL, text string) (answer json.RawMessage, err error) {
	conn, err := (&net.Dialer{Timeout: exchangeTimeout}).DialContext(ctx, "tcp", addressOf(peerURL))
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	_ = conn.SetDeadline(time.Now().Add(exchangeTimeout))

	if _, err := io.WriteString(conn, text); err != nil {
		return nil, err
	}

	err = json.NewDecoder(io.LimitReader(conn, maxAnswer)).Decode(&answer)
	return answer, err
}

// requestAll sends a text to all peer URLs at once, and returns their answers in the same order, with nil for a failure.
func requestAll(ctx context.Context, peerURLs []string, text string) []json.RawMessage {
	answers := make([]json.RawMessage, len(peerURLs))
	var requests sync.WaitGroup
	for i, u := range peerURLs {
		requests.Go(func() { answers[i], _ = request(ctx, u, text) })
	}
	requests.Wait()
	return answers
}
