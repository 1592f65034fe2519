package snapfile

import (
	"bytes"
	"io"

	"golang.org/x/sys/unix"
)

// maxInMemory is the size of the largest database that is read without a temporary file.
const maxInMemory = 64 << 20

// spareMemory lets a command that reads many snapshots use the same pages for all of them.
var spareMemory = make(chan []byte, 1)

// takeMemory returns room for a stream up to its limit. It is outside of the heap, where it would let as much garbage
// accumulate. Only the pages that are written cost anything.
func takeMemory() ([]byte, error) {
	select {
	case memory := <-spareMemory:
		return memory, nil
	default:
		size := int(limitOfStream(maxInMemory)) + 2*bufferSize
		return unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	}
}

func releaseMemory(memory []byte) {
	select {
	case spareMemory <- memory:
	default:
		_ = unix.Munmap(memory) // fails only for what Mmap has not returned
	}
}

// spoolSmall is like spool, for a database that states a size of at most maxInMemory.
func (in *input) spoolSmall(s stream, size int64) error {
	memory, err := takeMemory()
	if err != nil {
		return in.spool(s, size)
	}

	database := bytes.NewBuffer(memory[:0])
	// A stream checks its limit after each read, so the reads have to be small.
	_, err = io.CopyBuffer(struct{ io.Writer }{database}, struct{ io.Reader }{s}, make([]byte, bufferSize))
	if err != nil { // it names the snapshot
		releaseMemory(memory)
		return err
	}

	in.close()
	in.file, in.memory, in.isCopy = nil, memory, true
	in.content = io.NewSectionReader(bytes.NewReader(database.Bytes()), 0, int64(database.Len()))
	return nil
}
