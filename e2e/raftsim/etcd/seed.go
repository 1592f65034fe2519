//go:build !etcd35

package etcd

import (
	"crypto/rand"
	"encoding/binary"
	mathrand "math/rand/v2"
)

// Seed seeds raft's random election timeouts, so that a history can be reproduced.
func Seed(seed uint64) {
	var s [32]byte
	binary.LittleEndian.PutUint64(s[:], seed)
	rand.Reader = mathrand.NewChaCha8(s)
}
