package raftsim

import (
	"context"
	"encoding/binary"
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

// read starts a linearizable read of a server, and returns whether it has ended.
func (a *actor) read(s *server) func() bool {
	started := s.since
	a.c.reads++
	n := a.c.reads
	if !a.c.settled() {
		s.node.ReadIndex(binary.BigEndian.AppendUint64(nil, n))
		s.work()
	}
	return func() bool {
		index, confirmed := s.reads[n]
		return s.answers() && s.since.Equal(started) && (confirmed && s.disk.applied >= index || a.c.settled())
	}
}
