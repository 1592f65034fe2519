package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

// setSize is resize. Mostly the cluster grows, and the files keep their size. Or its size stays, and the
// files get a larger one, which must let no spare in. Or the size is forged.
func (h *history) setSize(s *server) {
	if h.token || h.listed() || h.operates || h.inFiles > h.size {
		return
	}
	operator := h.host(s.url)
	switch kind := h.event.at / 7 % 4; {
	case kind == 3 && !h.misled:
		h.misled = true
		h.c.Go(func() { operator.writeSize(rollout.Keys{"5e1c07aa": []byte("a guess")}, 9) })
		h.spare(s)
	case kind == 2 && h.tls && !h.misled: // without TLS, a liar could hide the size
		h.resized, h.misled = true, true
		size, disturbed := h.size, h.c.lastEvent
		h.c.Go(func() {
			if operator.writeSize(signingKeys, size) && h.c.lastEvent == disturbed && !h.ended {
				h.inFiles = size + 2
				h.spare(s)
			}
		})
	case h.mayGrow():
		if h.inFiles == 0 {
			h.inFiles = h.size
		}
		h.size++
		h.c.size, h.resized = h.size, true
		size := h.size
		h.spare(s) // it may find the cluster full, and wait
		h.c.Go(func() {
			h.pause(time.Duration(h.c.random.IntN(3000)) * time.Millisecond)
			operator.writeSize(signingKeys, size)
		})
	}
}

// writeSize reports whether the size is certainly written.
func (h *host) writeSize(with rollout.Keys, size int) bool {
	s := h.anyWithQuorum()
	if s == nil {
		return false
	}
	sealed := rollout.SignSize(with, s.cluster, size)
	return h.writeKeys(s, probeTimeout, func(k *keys) error { k.size = sealed; return nil }) == nil
}

// resizeAgain is the operator's answer to a size that was lost, forged or restored.
func (h *history) resizeAgain() {
	if s := h.c.leader(); h.resized && s != nil && s.storedSize().Size != h.size {
		h.host(s.url).writeSize(signingKeys, h.size)
	}
}
