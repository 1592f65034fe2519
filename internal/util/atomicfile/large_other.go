//go:build !linux

package atomicfile

import "os"

func isOnLocalDisk(*os.File) bool      { return false }
func mayBeOpenElsewhere(*os.File) bool { return true }
