package datadir

import (
	"os"

	"golang.org/x/sys/unix"
)

// prefetch lets the kernel read the first bytes of a file into its cache, in order.
func prefetch(f *os.File, size int64) {
	const step = 128 << 10 // the kernel cuts a request down to the read-ahead of the disk
	for at := int64(0); at < size; at += step {
		if unix.Fadvise(int(f.Fd()), at, step, unix.FADV_WILLNEED) != nil {
			return // it only saves time
		}
	}
}
