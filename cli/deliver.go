package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// answerSize is an upper bound for the configuration, in bytes.
const answerSize = 64 << 10

// deliverable checks that the unit can be configured, before the cluster is changed.
func (t *target) deliverable(c joiner.EtcdConfig) error {
	if err := errors.Join(t.reloadable(), t.unit.CheckShell(c), t.unit.CheckContainer(c)); err != nil {
		return err
	}
	if t.manager != nil && t.reload {
		if err := hasRoom(filepath.Dir(generator.RuntimeDir), reloadRoom); err != nil {
			return err
		}
	}
	if err := generator.CanWrite(t.dropIn, answerSize); err != nil {
		return err
	}
	if t.forced || t.unit.Outranked() || t.unit.Beats(c, t.envFile) {
		return generator.CanWrite(t.envFile, answerSize)
	}
	return nil
}

// reloadRoom is what must be free in /run/systemd, in bytes. With less, systemd refuses every
// reload, and etcd could not start.
const reloadRoom = 16 << 20

// hasRoom returns an error if systemd finds too little room in a directory for a reload.
func hasRoom(dir string, need uint64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return nil // the reload itself will tell
	}
	free := fs.Bfree * uint64(fs.Bsize)
	if free >= need {
		return nil
	}
	return fmt.Errorf("%s has %d MB free, and systemd reloads its units only with %d MB: %w", dir, free>>20, need>>20, syscall.ENOSPC)
}

// errClosed means that nothing reads standard output.
var errClosed = fmt.Errorf("standard output is closed: %w", syscall.EPIPE)

// readable reports why standard output has no reader.
func readable(stdout io.Writer) error {
	f, isFile := stdout.(*os.File)
	if !isFile {
		return nil
	}
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLOUT}}
	if _, err := unix.Poll(fds, 0); err != nil {
		return nil // the write itself will tell
	}
	if fds[0].Revents&(unix.POLLERR|unix.POLLHUP|unix.POLLNVAL) != 0 || wasClosed(f) {
		return errClosed
	}
	return nil
}

// wasClosed reports whether standard output was closed when the program started. Go's
// runtime then opens /dev/null to read and write. A shell that discards output opens it
// only to write.
func wasClosed(f *os.File) bool {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_ACCMODE != unix.O_RDWR {
		return err != nil || flags&unix.O_ACCMODE == unix.O_RDONLY
	}
	there, err := f.Stat()
	if err != nil {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err == nil && os.SameFile(there, null)
}

// deliver writes the result and waits until it is on disk.
func (a *app) deliver(what string, b []byte) error {
	err := readable(a.stdout)
	if err == nil {
		_, err = a.stdout.Write(b)
	}
	if f, isFile := a.stdout.(*os.File); isFile && err == nil {
		if err = f.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) || errors.Is(err, syscall.EROFS) {
			err = nil // pipes, terminals and sockets cannot be synced
		}
	}
	if err == nil {
		return nil
	}
	return exit.WriteFailed(fmt.Errorf("write %s: %w", what, err))
}
