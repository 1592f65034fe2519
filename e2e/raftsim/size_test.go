package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
)

// setSize simulates the command resize, in one of three ways. Usually the cluster grows, while the hosts' configuration
// keeps the old size. Or the stored size stays the same, and the configuration gets a larger one, which must not let a
// spare host join. Or the stored size is forged.
func (h *history) setSize(s *server) {
	if h.token || h.hasStaticList() || h.recovering || h.configuredSize > h.size {
		return
	}

	operator := h.host(s.url)
	switch kind := h.event.at / 7 % 4; {
	case kind == 3 && !h.wrongSize:
		h.wrongSize = true
		h.c.Go(func() { operator.writeSize(signed.Keys{"5e1c07aa": []byte("a guess")}, 9) })
		h.spare(s)
	case kind == 2 && h.tls && !h.wrongSize: // without TLS, a liar could hide the size
		h.resized, h.wrongSize = true, true
		size, disturbed := h.size, h.c.lastEvent
		h.c.Go(func() {
			if operator.writeSize(signingKeys, size) && h.c.lastEvent == disturbed && !h.faultsEnded {
				h.configuredSize = size + 2
				h.spare(s)
			}
		})
	case h.mayGrow():
		if h.configuredSize == 0 {
			h.configuredSize = h.size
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

// writeSize stores a signed size in the cluster, and reports whether the write was acknowledged.
func (h *host) writeSize(with signed.Keys, size int) bool {
	s := h.anyWithQuorum()
	if s == nil {
		return false
	}
	sealed := rollout.SignSize(with, s.cluster, size)
	return h.writeKeys(s, probeTimeout, func(k *keys) error { k.size = sealed; return nil }) == nil
}

// resizeAgain makes the operator store the size again if it was lost, forged or reverted by a restore.
func (h *history) resizeAgain() {
	if s := h.c.leader(); h.resized && s != nil && s.storedSize().Size != h.size {
		h.host(s.url).writeSize(signingKeys, h.size)
	}
}
