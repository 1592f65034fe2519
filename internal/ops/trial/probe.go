package trial

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// probe lists the real paths and addresses that a trial replaces. A process in the sandbox of etcd's unit asks the
// kernel whether etcd could use them. It writes nothing, and neither makes nor accepts a connection.
type probe struct {
	User      account.Account
	Paths     []writtenPath
	Listeners []listener
	Member    uint32 // the main process of etcd's unit; 0 if ports that are in use are no fault
}

// writtenPath is a path that etcd must be able to write.
type writtenPath struct {
	Flag, Path    string
	Kind          pathKind
	MayBePrepared bool // its permissions may change, or its directory may be created, before etcd starts
}

type pathKind int

const (
	storage pathKind = iota // a directory of the member's data
	logFile
	unixSocket
)

type listener struct {
	Flag    string
	Address netip.AddrPort
}

func newProbe(s Start, p plan) probe {
	pr := probe{User: p.User}
	if !s.Unit.Execution.OwnNetwork {
		pr.Listeners = p.listeners
	}

	if !s.isOn("socket-reuse-port") {
		pr.Member = s.Unit.MainPID
	}

	for _, w := range s.writtenPaths() {
		dir := filepath.Dir(w.Path)
		if s.Settings.Next.WillCreate(dir) {
			continue
		}
		_, err := os.Stat(dir)
		changesOwner := err == nil && s.awaitsChown(w.Path, p.User)
		w.MayBePrepared = changesOwner || s.Settings.Next.MayPrepare(w.Path)
		pr.Paths = append(pr.Paths, w)
	}

	return pr
}

// writtenPaths returns what the real start writes.
func (s Start) writtenPaths() (paths []writtenPath) {
	add := func(flag, path string, kind pathKind) {
		if filepath.IsAbs(path) {
			paths = append(paths, writtenPath{Flag: flag, Path: path, Kind: kind})
		}
	}

	data := s.Settings.Policy.DataDir
	wal := s.Settings.Policy.WALDir
	for _, name := range []string{".", "member", "member/snap"} {
		add("data-dir", filepath.Join(data, name), storage)
	}

	if wal == "" {
		add("data-dir", filepath.Join(data, "member/wal"), storage)
	} else if entries, _ := os.ReadDir(wal); len(entries) > 0 { // etcd replaces an empty one
		add("wal-dir", wal, storage)
	}

	for _, o := range s.Settings.Next.Outputs(s.Program.Version) {
		if o.IsSocket {
			add(o.Flag, o.Path, unixSocket)
		} else {
			add(o.Flag, o.Path, logFile)
		}
	}

	return paths
}

// run returns why etcd would exit, or "". It turns this process into one of etcd's user.
func (p probe) run() (reason string, err error) {
	for _, l := range p.Listeners {
		if fault := l.fault(p.Member); fault != "" {
			return fmt.Sprintf("it cannot listen at %s (%s), because %s", l.Address, l.Flag, fault), nil
		}
	}

	if p.User.UID != os.Getuid() {
		err := errors.Join(syscall.Setgroups(p.User.Groups), syscall.Setgid(p.User.GID), syscall.Setuid(p.User.UID))
		if err != nil {
			return "", fmt.Errorf("become user %d: %w", p.User.UID, err)
		}
	}

	for _, w := range p.Paths {
		err := w.access()
		switch {
		case errors.Is(err, syscall.EROFS):
			return fmt.Sprintf("%s (%s) is read-only for its unit: add the directory to ReadWritePaths=", w.Path, w.Flag), nil
		case err != nil && !w.MayBePrepared:
			return fmt.Sprintf("it cannot write %s (%s) as the user and in the sandbox of its unit: %v", w.Path, w.Flag, err), nil
		}
	}

	return "", nil
}

// access returns the error that etcd would get.
func (w writtenPath) access() error {
	if w.Kind == unixSocket {
		return accessSocket(w.Path)
	}

	info, err := os.Stat(w.Path)
	isMissing := errors.Is(err, fs.ErrNotExist)
	switch {
	case isMissing && w.Kind == storage: // package startcheck checks that it can be created
		return nil
	case isMissing:
		return accessParent(followLinks(w.Path))
	case err != nil:
		return errors.Unwrap(err)
	case w.Kind == logFile && info.IsDir():
		return syscall.EISDIR
	case info.Mode().Type() == fs.ModeSocket, w.Path == "/dev/tty": // a service has no terminal
		return syscall.ENXIO
	}

	return unix.Access(w.Path, unix.W_OK)
}

// accessSocket checks that etcd can remove what is at a path, and create a socket there.
func accessSocket(path string) error {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)

	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		if entries, _ := os.ReadDir(path); len(entries) > 0 {
			return syscall.ENOTEMPTY
		}
	}
	return accessParent(path)
}

func accessParent(path string) error {
	dir, _ := filepath.Split(path) // not cleaned, because the meaning of ".." depends on symbolic links
	return unix.Access(dir, unix.W_OK|unix.X_OK)
}

// followLinks returns where a file is created if it is opened at a path that may be a dangling link.
func followLinks(path string) string {
	target, err := os.Readlink(path)
	if err != nil {
		return path
	}
	if dir, _ := filepath.Split(path); !filepath.IsAbs(target) {
		target = dir + target
	}
	return followLinks(target)
}
