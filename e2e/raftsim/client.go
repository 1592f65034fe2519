package raftsim

import (
	"slices"
	"time"
)

// client writes increasing numbers through random servers, and reads them back after each write.
type client struct {
	actor
	written      int
	acknowledged []int
	lastRead     []int
	operations   int
}

const clientTimeout = 2 * time.Second

func (w *client) run() {
	for ; w.ctx.Err() == nil; w.pauseBetweenWrites() {
		s := w.c.randomServer()
		if s != nil && s.isAnswering() && !w.c.isIsolated(s.url) && !s.isLearner() {
			w.write(s)
			w.check(s)
		}
	}
}

// pauseBetweenWrites waits for a random time. In a brisk history, it first waits for up to a minute for a change in
// the cluster, so that the next write comes soon after one.
func (w *client) pauseBetweenWrites() {
	if w.c.brisk {
		w.awaitChange(time.Minute, w.c.wakeState())
	}
	w.pause(time.Duration(w.c.random.IntN(2000)) * time.Millisecond)
}

func (w *client) write(s *server) {
	w.written++
	n := w.written
	w.c.clientWrites[uint64(len(w.c.proposals))] = n
	err := w.writeKeys(s, clientTimeout, func(k *keys) error {
		k.writes = append(k.writes, n)
		return nil
	})
	if err == nil {
		w.acknowledged = append(w.acknowledged, n)
	}
	w.operations++
}

// check reads all numbers linearizably, and reports whether the server answered.
func (w *client) check(s *server) bool {
	if !s.isAnswering() || !w.answersRead(s, clientTimeout) || s.disk.keys.alarm {
		return false
	}
	w.verifyRead(s)
	return true
}

// verifyRead checks a read from a server that is up to date. The client makes one request at a time, so the list that
// it reads must start with the list that it read before, and must contain all acknowledged writes in order.
func (w *client) verifyRead(s *server) {
	w.operations++
	if w.c.lostWrite != 0 { // checkSelfRepair protects the disk that still has it
		return
	}

	got := s.disk.keys.writes
	if n, missing := firstMissing(w.acknowledged, got); missing {
		w.c.violation("the acknowledged write %d is missing on member %x", n, s.id)
	} else if len(got) < len(w.lastRead) || !slices.Equal(got[:len(w.lastRead)], w.lastRead) {
		w.c.violation("a read goes back in time: member %x has %v after %v", s.id, got, w.lastRead)
	}
	w.lastRead = got
}

// firstMissing checks that list contains the wanted numbers in order. It returns the first number that is missing or
// out of order.
func firstMissing(wanted, list []int) (n int, missing bool) {
	for _, n := range wanted {
		i := slices.Index(list, n)
		if i < 0 {
			return n, true
		}
		list = list[i+1:]
	}
	return 0, false
}
