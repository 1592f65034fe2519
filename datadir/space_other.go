//go:build !linux

package datadir

import (
	"io/fs"
	"math"
)

// spaceAt works only on Linux. Elsewhere it reports unlimited space.
func spaceAt(string) (device, free uint64, err error) { return 0, math.MaxUint64, nil }

func freeAt(string) (free uint64, err error) { return math.MaxUint64, nil }

func spaceShortage(string) string { return "" }

func allocated(info fs.FileInfo) uint64 { return uint64(info.Size()) }
