// Package liar is the adversary of the end-to-end tests: a server that answers on the
// ports of an etcd member with false information. A Story defines the answers. The liar accepts and
// records all changes, so that a host that trusts it continues, and the test sees what the host did.
package liar

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// Story defines the answers of a liar. The answers omit fields that have their zero value.
type Story struct {
	Version string // of the server: 2.3.8 serves the v2 API, all others gRPC

	Cluster, Self, Leader uint64
	Term                  uint64
	Members               []cluster.Member
	// Still is the ID of a member whose log makes no progress in /debug/vars, while the logs of the others do.
	Still  uint64
	Alarms []Alarm
	Wants  Wants // whether a user and password are required

	// Keys are in the store from the start. A lease may last longer than any test.
	Keys map[string]Key

	Delay time.Duration // before each answer
	Drip  time.Duration // before each byte of an answer
	// Endless makes HTTP answers continue until the client closes the connection.
	Endless bool

	TLS *tls.Config // nil means plain HTTP
}

// Alarm is a raised alarm, NOSPACE or CORRUPT. Of is 0 if it names no member.
type Alarm struct {
	Kind string
	Of   uint64
}

// Key is the value of a key, with its lease.
type Key struct {
	Value string
	Lease int64 // 0 means no lease
	Left  time.Duration

	revision int64
}

// Wants selects the requests that need a user.
type Wants string

// The zero value needs no user. UserForKeys covers the keys and their leases.
const (
	UserForKeys Wants = "keys"
	UserForAll  Wants = "all"
)

// Ports are the listeners of an etcd.
type Ports struct{ Client, Peer net.Listener }

// Listen listens on the standard ports of an address, each increased by higher.
func Listen(addr string, higher int) (Ports, error) {
	client, err := net.Listen("tcp", net.JoinHostPort(addr, strconv.Itoa(2379+higher)))
	if err != nil {
		return Ports{}, fmt.Errorf("start a liar: %w", err)
	}
	peer, err := net.Listen("tcp", net.JoinHostPort(addr, strconv.Itoa(2380+higher)))
	if err != nil {
		client.Close()
		return Ports{}, fmt.Errorf("start a liar: %w", err)
	}
	return Ports{client, peer}, nil
}

// Liar is a running server that lies.
type Liar struct {
	Record
	store   *store
	servers []*http.Server
}

// Serve answers on these ports as the story says, until Close.
func Serve(at Ports, s Story) *Liar {
	l := &Liar{store: newStore(s)}
	handler := l.delayed(s.Delay, l.handler(s))
	for _, port := range []net.Listener{at.Client, at.Peer} {
		server := &http.Server{Handler: handler, Protocols: protocols(), ErrorLog: log.New(io.Discard, "", 0)}
		l.servers = append(l.servers, server)
		go func() { _ = server.Serve(speaking{port, s}) }() // runs until Close
	}
	return l
}

// Close stops the server and its pending answers.
func (l *Liar) Close() error {
	var errs []error
	for _, s := range l.servers {
		errs = append(errs, s.Close())
	}
	return errors.Join(errs...)
}

// protocols returns the protocols of both ports. They include gRPC without TLS.
func protocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetHTTP2(true)
	p.SetUnencryptedHTTP2(true)
	return p
}

func (l *Liar) delayed(by time.Duration, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(by):
			h.ServeHTTP(w, r)
		case <-r.Context().Done(): // the client has given up
		}
	})
}
