package slots

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// lockedFile is a file on which this process holds a flock(2).
type lockedFile struct {
	file *os.File
	path string
}

func lock(path string, how int) (*lockedFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return &lockedFile{file, path}, nil
}

// unlock does not rely on closing the file, because a child process shares the lock between its fork and its exec.
func (f *lockedFile) unlock() {
	_ = syscall.Flock(int(f.file.Fd()), syscall.LOCK_UN)
	f.file.Close()
}

func (f *lockedFile) remove() {
	os.Remove(f.path)
	f.unlock()
}

// createTicket locks the file before it moves it into dir, where an unlocked one would count as abandoned.
func createTicket(dir, prefix string) (*lockedFile, error) {
	file, err := os.CreateTemp(filepath.Dir(dir), prefix)
	if err != nil {
		return nil, err
	}
	file.Close()

	ticket, err := lock(file.Name(), syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}

	ticket.path = filepath.Join(dir, filepath.Base(file.Name()))
	return ticket, os.Rename(file.Name(), ticket.path)
}

// ticketsIn returns sorted paths.
func ticketsIn(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		paths = append(paths, dir+"/"+entry.Name())
	}
	return paths, err
}

// removeIfReleased removes the ticket of another test once it can lock it, because a crash leaves the file behind.
func removeIfReleased(path string, how int) (isGone bool) {
	ticket, err := lock(path, how)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	ticket.remove()
	return true
}
