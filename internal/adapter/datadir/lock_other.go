//go:build !linux

package datadir

import (
	"io/fs"
	"os"
)

// locked works only on Linux.
func locked(*os.File, fs.FileInfo) bool { return false }

func dbLocked(*os.File) bool { return false }

func lockSegment(*os.File) error { return nil }
