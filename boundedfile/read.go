// Package boundedfile safely reads small files whose paths come from a command line or a systemd unit, such
// as certificates, keys, passwords and configuration. It limits the duration and the size of each read, so
// that a wrong path, such as a FIFO or a device, cannot hang the program or exhaust its memory. It also
// checks whether users other than root can change a file. Package certfile builds on it.
package boundedfile

import (
	"fmt"
	"io"
	"os"
	"time"
)

// Limit is the size of the largest file that is read, in bytes.
const Limit = 1 << 20

// pipeTimeout limits the time for reading from a pipe, such as the <(command) of a shell.
const pipeTimeout = 5 * time.Second

// Read reads a whole file or pipe. A pipe without a writer is empty. A pipe that is not
// closed in time is an error (os.ErrDeadlineExceeded), and so is more than Limit bytes.
// Errors name the path.
func Read(path string) ([]byte, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	_ = f.SetReadDeadline(time.Now().Add(pipeTimeout)) // only pipes support deadlines
	b, err := io.ReadAll(io.LimitReader(f, Limit+1))
	if err == nil && len(b) > Limit {
		err = &os.PathError{Op: "read", Path: path, Err: fmt.Errorf("longer than %d bytes", Limit)}
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}
