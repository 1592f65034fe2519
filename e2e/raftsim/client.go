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
	lastRead     []int
	operations   int
}

const clientTimeout = 2 * time.Second

func (w *client) run() {
	for ; w.stop.Err() == nil; w.rests() {
		s := w.c.any()
		if s != nil && s.answers() && !w.c.isCut(s.url) && !s.isLearner() {
			w.write(s)
			w.check(s)
		}
	}
}

// rests pauses between two writes. In a brisk history, the next one comes soon after news.
func (w *client) rests() {
	if w.c.brisk {
		w.awaitNews(time.Minute, w.c.news())
	}
	w.pause(time.Duration(w.c.random.IntN(2000)) * time.Millisecond)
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

// check reads all numbers linearizably, and reports whether the server answered.
func (w *client) check(s *server) bool {
	if !s.answers() || !w.reads(s, clientTimeout) || s.disk.keys.alarm {
		return false
	}
	w.judge(s)
	return true
}

// judge judges a read of a server that is up to date. The client does one operation at a time. So
// a read must begin with the previous one, and have all acknowledged writes in their order.
func (w *client) judge(s *server) {
	w.operations++
	got := s.disk.keys.writes
	if n, missing := firstMissing(w.acknowledged, got); missing {
		w.c.fault("the acknowledged write %d is missing on member %x", n, s.id)
	} else if len(got) < len(w.lastRead) || !slices.Equal(got[:len(w.lastRead)], w.lastRead) {
		w.c.fault("a read goes back: member %x has %v after %v", s.id, got, w.lastRead)
	}
	w.lastRead = got
}

// firstMissing returns the first wanted number that a list does not have after the previous one.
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
