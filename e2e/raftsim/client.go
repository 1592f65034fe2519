package raftsim

import (
	"slices"
	"time"
)

// client writes one number after the other through any server, and reads what is there.
type client struct {
	actor
	written      int
	acknowledged []int
	operations   int
}

const clientTimeout = 2 * time.Second

func (w *client) run() {
	for ; w.stop.Err() == nil; w.pause(time.Duration(w.c.random.IntN(2000)) * time.Millisecond) {
		s := w.c.any()
		if s != nil && s.answers() && !w.c.isCut(s.url) && !s.isLearner() {
			w.write(s)
			w.check(s)
		}
	}
}

func (w *client) write(s *server) {
	w.written++
	n := w.written
	w.c.clientWrites[uint64(len(w.c.proposals))] = n
	err := w.apply(s, clientTimeout, func(k *keys) error {
		k.writes = append(k.writes, n)
		return nil
	})
	if err == nil {
		w.acknowledged = append(w.acknowledged, n)
	}
	w.operations++
}

// check reads linearizably: what was acknowledged before the read must be there.
func (w *client) check(s *server) bool {
	if !s.answers() || !w.until(clientTimeout, w.read(s)) || s.disk.keys.alarm {
		return false
	}
	w.operations++
	for _, n := range w.acknowledged {
		if !slices.Contains(s.disk.keys.writes, n) {
			w.c.fault("the acknowledged write %d is missing on member %x", n, s.id)
			return true
		}
	}
	return true
}
