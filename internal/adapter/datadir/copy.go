package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/room"
)

// The name of a copy contains the time of the recovery plan for which it was made.
const (
	copySuffix    = ".before-recovery-"
	partialSuffix = ".partial"
)

// Copy backs up the data of a member before a recovery changes it. It copies member/ to
// member.before-recovery-<UTC time>, and a separate WAL directory in the same way, and returns the paths
// of the copies. etcd must not be running. A complete copy is never deleted.
//
// Another call with the same time keeps a complete copy, and completes one that a killed call has left.
func Copy(dataDir, walDir string, at time.Time) ([]string, error) {
	if err := checkNotRunning(dataDir, walDir); err != nil {
		return nil, wrap("copy the data", err)
	}

	dirs, err := dirsToArchive(dataDir, walDir)
	if err != nil {
		return nil, err
	}

	var copies []string
	var missing []move
	for _, dir := range dirs {
		m := move{dir, dir + copySuffix + at.UTC().Format(stampFormat)}
		copies = append(copies, m.to)
		if is, err := hasDirEntry(m.to); err != nil {
			return nil, wrap("copy the data", err)
		} else if !is {
			missing = append(missing, m)
		}
	}

	if err := checkCopySpace(missing, filepath.Join(dataDir, "member")); err != nil {
		return nil, err
	}

	for _, m := range missing {
		if err := m.copy(filepath.Base(walDirOf(dataDir, walDir))); err != nil {
			return nil, fmt.Errorf("copy %q: %w", m.from, err)
		}
	}

	return copies, nil
}

// checkCopySpace checks that there is enough space for the copies, and for etcd to run afterwards. That
// includes a second copy of the database in the directory member/, which the recovery makes temporarily (see
// continuation).
func checkCopySpace(missing []move, member string) error {
	needed := map[uint64]uint64{} // by device
	for _, m := range missing {
		device, free, err := spaceAt(m.from)
		if err != nil {
			return wrap("copy the data", err)
		}
		free += diskUsage(m.to + partialSuffix)
		if m.from == member {
			needed[device] += diskUsage(filepath.Join(member, "snap")) + diskUsageOfLink(member, "snap") + diskUsageOfLink(member, "wal")
		}
		needed[device] += diskUsage(m.from) + room.WALFile
		if needed[device] > free {
			return fmt.Errorf("copy %q: the copy and the next start of etcd need %d MB, but %d MB are free beside it: %w",
				m.from, needed[device]>>20, free>>20, syscall.ENOSPC)
		}
	}

	return nil
}

// diskUsageOfLink returns the disk space used by the directory name in dir if name is a symlink, and 0
// otherwise. diskUsage(dir) does not follow symlinks.
func diskUsageOfLink(dir, name string) uint64 {
	if _, err := os.Readlink(filepath.Join(dir, name)); err != nil {
		return 0
	}
	return diskUsage(filepath.Join(dir, name))
}

// copy copies a directory to a temporary name, and then renames it. wal is the name of the WAL directory.
func (m move) copy(wal string) error {
	from, err := openDir(m.from)
	if err != nil {
		return err
	}
	defer from.Close()

	parent, err := openDir(filepath.Dir(m.to))
	if err != nil {
		return err
	}
	defer parent.Close()

	partial := filepath.Base(m.to) + partialSuffix
	if err := copyDir(from, parent, partial, wal); err != nil {
		// The original is whole, and the operator may give up the recovery, so give the space back to etcd.
		return errors.Join(err, parent.RemoveAll(partial))
	}

	return move{m.to + partialSuffix, m.to}.do()
}

// copyDir copies all regular files, and the targets of the symlinks that etcd follows. A recovery does not
// touch anything else.
func copyDir(from, parent *os.Root, into, wal string) error {
	return fs.WalkDir(from.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		if strings.Count(name, "/") >= maxLevels {
			return fmt.Errorf("%q is more than %d directories deep, which is a limit of elastic-etcd: etcd has no such files, so move them away", name, maxLevels)
		}

		to := path.Join(into, name)
		isEtcdDir := name == wal || name == "snap"
		switch {
		case e.IsDir():
			return mkdirIn(parent, to)
		case e.Type().IsRegular(), e.Type() == fs.ModeSymlink && isEtcdFile(e.Name()):
			return copyFile(from, name, parent, to)
		case e.Type() == fs.ModeSymlink && wal != "" && isEtcdDir:
			return copyLinkedDir(filepath.Join(from.Name(), name), parent, to)
		}

		return nil
	})
}

func isEtcdFile(name string) bool {
	return name == "db" || isSegment(name) || snapName.MatchString(name) || strings.HasSuffix(name, ".snap.db")
}

// copyLinkedDir copies the directory that a symlink points to. It follows no further symlinks to
// directories, so that it cannot get into a loop.
func copyLinkedDir(link string, parent *os.Root, into string) error {
	from, err := openDir(link)
	if err != nil {
		return err
	}
	defer from.Close()
	return copyDir(from, parent, into, "")
}

func copyFile(from *os.Root, name string, parent *os.Root, to string) error {
	in, _, err := openLinked(from, name)
	if err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	defer in.Close()

	if err := parent.Remove(to); err != nil && !errors.Is(err, fs.ErrNotExist) { // left over from a partial copy
		return err
	}

	out, err := parent.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}

	return errors.Join(copySparse(out, in), chownToParent(parent, path.Dir(to), out), out.Sync(), out.Close(), syncDir(parent, path.Dir(to)))
}

// copySparse copies a file, and leaves a hole for each block of zeros. etcd allocates its WAL in files of 64
// MB, which are mostly empty.
func copySparse(out, in *os.File) error {
	block := make([]byte, 1<<16)
	size := int64(0)
	for {
		n, err := io.ReadFull(in, block)
		if !isAllZeros(block[:n]) {
			if _, err := out.WriteAt(block[:n], size); err != nil {
				return err
			}
		}
		size += int64(n)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return out.Truncate(size)
		case err != nil:
			return err
		}
	}
}

func isAllZeros(b []byte) bool { return len(bytes.Trim(b, "\x00")) == 0 }
