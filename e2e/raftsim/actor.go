package raftsim

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/joiner/simulator"
)

// actor is a host, an operator or a client.
type actor struct {
	c    *Cluster
	stop context.Context
}

var errTimeout = simulator.ErrTimeout

// pause lets others act for d.
func (a *actor) pause(d time.Duration) { a.c.await(d, nil) }

// until waits until a condition holds, and reports whether it does in time.
func (a *actor) until(limit time.Duration, holds func() bool) (done bool) {
	a.c.await(limit, func() bool {
		done = holds()
		return done || a.stop.Err() != nil
	})
	return done
}

// result is that of a proposal, once its server has applied it.
type result struct {
	known bool
	err   error
}

// wait waits for the result of a proposal.
func (a *actor) wait(limit time.Duration, r *result) error {
	if !a.until(limit, func() bool { return r.known }) {
		return errTimeout
	}
	return r.err
}

// errCorrupt is the error of a write while the alarm CORRUPT is raised.
var errCorrupt = errors.New("etcdserver: corrupt cluster")

// apply writes to the keys of the cluster through a server.
func (a *actor) apply(s *server, limit time.Duration, do func(k *keys) error) error {
	return a.order(s, limit, func(k *keys) error {
		if k.alarm {
			return errCorrupt
		}
		return do(k)
	})
}

// order is apply for a request that an alarm does not stop.
func (a *actor) order(s *server, limit time.Duration, do func(k *keys) error) error {
	if !s.answers() {
		return errTimeout
	}
	n := a.c.propose(func(at *server) error { return do(&at.disk.keys) })
	result := s.expect(n)
	if err := s.node.Propose(number(n)); err != nil {
		return err
	}
	s.work()
	return a.wait(limit, result)
}

func (s *server) expect(n uint64) *result {
	r := new(result)
	s.results[n] = r
	return r
}

// read is a linearizable read of a server.
type read struct {
	of       *server
	started  time.Time // the server
	number   uint64    // zero until raft is asked
	answered bool      // without a message
}

// read starts a read. In a brisk history it arrives a tick later, when it may need no message.
func (s *server) read() read {
	r := read{of: s, started: s.since}
	if !s.c.brisk && !s.upToDate() {
		r.ask()
	}
	return r
}

func (r *read) ask() {
	r.of.c.reads++
	r.number = r.of.c.reads
	r.of.node.ReadIndex(number(r.number))
	r.of.work()
}

// ended reports whether the server has answered.
func (r *read) ended() bool {
	s := r.of
	switch {
	case !s.answers() || !s.since.Equal(r.started):
		return false
	case r.answered, s.upToDate():
		r.answered = true
		return true
	case r.number == 0 && s.c.brisk && !s.c.awaitsMail():
		r.ask()
	}
	index, confirmed := s.reads[r.number]
	return confirmed && s.disk.applied >= index
}

// reads reports whether a server answers a read in time.
func (a *actor) reads(s *server, limit time.Duration) bool {
	r := s.read()
	return a.until(limit, r.ended)
}

// upToDate reports whether a read of a server needs no message.
func (s *server) upToDate() bool { return s.c.settled() && s.c.hears(s) }
