package atomicfile

import (
	"os"
	"syscall"
	"time"
)

// A disk that writes or discards many blocks at once delays the fdatasync of an etcd on it for as long. So a large file is
// written and deleted in small steps, between which etcd gets its turn.
const (
	localStep  = 1 << 20
	remoteStep = 32 << 20 // an fsync there may upload the whole file
	// maxFreeTime keeps a slow disk from delaying a command. The rest of the file is then freed at once.
	maxFreeTime = 10 * time.Second
)

// StepWriter writes a large file in steps.
type StepWriter struct {
	File           *os.File
	step, unsynced int // bytes
}

func (w *StepWriter) Write(b []byte) (int, error) {
	if w.step == 0 { // only once, because statfs is a round trip on a network file system
		w.step = remoteStep
		if isOnLocalDisk(w.File) {
			w.step = localStep
		}
	}

	n, err := w.File.Write(b)
	w.unsynced += n
	if err != nil || w.unsynced < w.step {
		return n, err
	}

	w.unsynced = 0
	return n, w.File.Sync()
}

// Rename is like os.Rename, but frees a large file that it replaces in steps.
func Rename(from, to string) error {
	return unlinkInSteps(to, func() error {
		if err := os.Rename(from, to); err != nil {
			return err
		}
		return SyncNames(to, from)
	})
}

// unlinkInSteps keeps a large file open during unlink, so that the kernel does not free it. unlink must sync the
// directory, because a crash could otherwise bring back a truncated file.
func unlinkInSteps(path string, unlink func() error) error {
	if err := Guard(path); err != nil {
		return err
	}

	if info, err := os.Lstat(path); err != nil || info.Size() <= localStep {
		return unlink()
	}

	f, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return unlink()
	}
	defer f.Close()

	if err := unlink(); err != nil {
		return err
	}

	Free(f)
	return nil
}

// Free truncates a deleted file in steps, unless it has another name or a reader. Closing it frees whatever is left.
func Free(f *os.File) {
	info, err := f.Stat()
	isDeleted := err == nil && info.Sys().(*syscall.Stat_t).Nlink == 0
	if !isDeleted || !isOnLocalDisk(f) || mayBeOpenElsewhere(f) {
		return
	}
	deadline := time.Now().Add(maxFreeTime)
	for size := info.Size() - localStep; size > 0 && time.Now().Before(deadline); size -= localStep {
		_ = f.Truncate(size)
		_ = f.Sync() // a journal would collect the steps, and discard them together
	}
}
