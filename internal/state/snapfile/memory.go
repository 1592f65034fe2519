package snapfile

import (
	"bytes"
	"io"
	"sync"
)

// maxInMemory is the size of the largest database that is read without a temporary file.
const maxInMemory = 64 << 20

// buffers lets a command that reads many snapshots use the same pages for all of them.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// spoolSmall is like spool, for a database that states a size of at most maxInMemory.
func (in *input) spoolSmall(s stream, size int64) error {
	buffer := buffers.Get().(*bytes.Buffer)
	buffer.Reset()
	buffer.Grow(int(size) + bufferSize)
	if _, err := buffer.ReadFrom(s); err != nil { // the stream has a limit, and its errors name the snapshot
		return err
	}

	in.close()
	in.file, in.buffer, in.isCopy = nil, buffer, true
	in.content = io.NewSectionReader(bytes.NewReader(buffer.Bytes()), 0, int64(buffer.Len()))
	return nil
}
