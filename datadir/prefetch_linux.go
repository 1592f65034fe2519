package datadir

import (
	"os"

	"golang.org/x/sys/unix"
)

// prefetch asks the kernel to read the first size bytes of a file sequentially into the page cache.
func prefetch(f *os.File, size int64) {
	const step = 128 << 10 // the kernel truncates each request to the disk's read-ahead size
	for at := int64(0); at < size; at += step {
		if unix.Fadvise(int(f.Fd()), at, step, unix.FADV_WILLNEED) != nil {
			return // prefetching is only an optimization
		}
	}
}
