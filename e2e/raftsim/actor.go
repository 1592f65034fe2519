package raftsim

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
)

// actor is what hosts, operators and clients have in common: they wait in virtual time and send requests to servers.
type actor struct {
	c   *Cluster
	ctx context.Context
}

var errTimeout = simulator.ErrTimeout

// pause waits for d of virtual time, during which the other tasks run.
func (a *actor) pause(d time.Duration) { a.c.await(d, nil) }

// waitUntil waits until the condition holds, the limit has passed, or the actor's context is canceled. It reports
// whether the condition holds.
func (a *actor) waitUntil(limit time.Duration, holds func() bool) (done bool) {
	a.c.await(limit, func() bool {
		done = holds()
		return done || a.ctx.Err() != nil
	})
	return done
}

// result is the outcome of a proposal. It is filled in when the server that proposed it has applied it.
type result struct {
	applied bool
	err     error
}

// awaitResult waits for the result of a proposal.
func (a *actor) awaitResult(limit time.Duration, r *result) error {
	if !a.waitUntil(limit, func() bool { return r.applied }) {
		return errTimeout
	}
	return r.err
}

// errCorrupt is the error of a write while the CORRUPT alarm is raised.
var errCorrupt = errors.New("etcdserver: corrupt cluster")

// writeKeys changes the keys of the cluster through server s, and waits for the result. It fails while the alarm is
// raised.
func (a *actor) writeKeys(s *server, limit time.Duration, do func(k *keys) error) error {
	return a.writeDespiteAlarm(s, limit, func(k *keys) error {
		if k.alarm {
			return errCorrupt
		}
		return do(k)
	})
}

// writeDespiteAlarm is like writeKeys, for a request that an alarm does not block.
func (a *actor) writeDespiteAlarm(s *server, limit time.Duration, do func(k *keys) error) error {
	if !s.isAnswering() {
		return errTimeout
	}
	n := a.c.newProposal(func(at *server) error { return do(&at.disk.keys) })
	result := s.expectResult(n)
	if err := s.node.Propose(encodeNumber(n)); err != nil {
		return err
	}
	s.work()
	return a.awaitResult(limit, result)
}

// expectResult returns the result that the server fills in when it applies proposal n.
func (s *server) expectResult(n uint64) *result {
	r := new(result)
	s.results[n] = r
	return r
}

// linearizableRead is a read that is in progress on a server.
type linearizableRead struct {
	server          *server
	serverStarted   time.Time // the read fails if the server restarts
	number          uint64    // zero until the request has been passed to raft
	answeredLocally bool      // no raft message was needed
}

// startRead starts a linearizable read. In a brisk history, the request reaches raft a tick later, because by then
// the server can often answer without any message.
func (s *server) startRead() linearizableRead {
	r := linearizableRead{server: s, serverStarted: s.startedAt}
	if !s.c.brisk && !s.canReadLocally() {
		r.requestReadIndex()
	}
	return r
}

func (r *linearizableRead) requestReadIndex() {
	r.server.c.lastRead++
	r.number = r.server.c.lastRead
	r.server.node.ReadIndex(encodeNumber(r.number))
	r.server.work()
}

// poll reports whether the server has answered the read. In a brisk history, it also passes the request to raft if
// the read needs messages after all.
func (r *linearizableRead) poll() bool {
	s := r.server
	switch {
	case !s.isAnswering() || !s.startedAt.Equal(r.serverStarted):
		return false
	case r.answeredLocally, s.canReadLocally():
		r.answeredLocally = true
		return true
	case r.number == 0 && s.c.brisk && !s.c.hasDelayedMessages():
		r.requestReadIndex()
	}
	index, confirmed := s.reads[r.number]
	return confirmed && s.disk.applied >= index
}

// answersRead reports whether a server answers a linearizable read within the limit.
func (a *actor) answersRead(s *server, limit time.Duration) bool {
	r := s.startRead()
	return a.waitUntil(limit, r.poll)
}

// canReadLocally reports whether the simulation can skip the messages of a linearizable read, because the server is
// known to be up to date.
func (s *server) canReadLocally() bool { return s.c.isSettled() && s.c.reachesLeader(s) }
