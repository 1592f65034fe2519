//go:build !linux

package datadir

import (
	"io/fs"
	"math"
	"os"

	"github.com/sttts/elastic-etcd/internal/util/diskspace"
)

// spaceAt works only on Linux. Elsewhere it reports unlimited space.
func spaceAt(string) (device, free uint64, err error) { return 0, math.MaxUint64, nil }

func diskOf(string) (diskspace.Space, error) { return diskspace.Space{Free: math.MaxInt64}, nil }

func IsSameDisk(_, _ string) bool { return true }

func allocated(info fs.FileInfo) uint64 { return uint64(info.Size()) }

// readOnly works only on Linux.
func readOnly(...string) string { return "" }

// checkMovable always returns nil: the rename itself fails if it is impossible.
func checkMovable(string) error { return nil }

func prefetch(*os.File, int64) {}
