package backup

import (
	"cmp"
	"math"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// BeforeUpgrade returns the Store for the snapshot before an upgrade. It is configured by the same variables as the
// command snapshot save. The Store deletes nothing, so that repeated attempts do not evict the snapshot from before the
// first attempt.
func BeforeUpgrade(env environ.Vars) Store {
	s := BeforeRemoval(env, "")
	s.Dir, s.Keep, s.maxSize, s.freeSpaceFactor = cmp.Or(s.Dir, DefaultDir), math.MaxInt32, 0, 0
	return s
}
