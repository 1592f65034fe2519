//go:build !linux

package datadir

import "os"

func prefetch(*os.File, int64) {}
