package sandbox

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/landlock-lsm/go-landlock/landlock"
	kernel "github.com/landlock-lsm/go-landlock/landlock/syscall"

	"github.com/sttts/elastic-etcd/boundedfile"
)

const (
	// readAccess does not include listing directories, which stays allowed everywhere: secrets are
	// in files.
	readAccess = kernel.AccessFSReadFile | kernel.AccessFSExecute

	writeAccess = kernel.AccessFSWriteFile | kernel.AccessFSTruncate
	// writeDirAccess includes symbolic links, because a WAL directory that is a link can be archived.
	writeDirAccess = writeAccess | kernel.AccessFSMakeDir | kernel.AccessFSMakeReg | kernel.AccessFSMakeSym | kernel.AccessFSRemoveDir | kernel.AccessFSRemoveFile

	// neverNeeded covers creating devices, pipes and sockets, which no command does.
	neverNeeded = kernel.AccessFSMakeChar | kernel.AccessFSMakeBlock | kernel.AccessFSMakeFifo | kernel.AccessFSMakeSock
)

// Restrict uses Landlock to limit this process and its children to r, irrevocably. It does as much
// as the kernel supports: nothing before Linux 5.13, and nothing about the network before 6.7. If r
// needs to write in /, which means everywhere, writing is not restricted at all.
func Restrict(r Rights) error {
	config := landlock.Config{HandledAccessNet: kernel.AccessNetBindTCP}
	if !r.Connects {
		config.HandledAccessNet |= kernel.AccessNetConnectTCP
	}
	var rules []landlock.Rule
	for _, port := range r.Binds {
		rules = append(rules, landlock.BindTCP(port))
	}
	if !slices.Contains(r.Reads, Everywhere) {
		config.HandledAccessFS |= readAccess
		rules = append(rules, landlock.PathAccess(kernel.AccessFSReadFile, existingPaths(r.Reads)...))
	}
	if dirs := directories(r.Writes); !slices.Contains(dirs, Everywhere) {
		config.HandledAccessFS |= writeDirAccess | neverNeeded
		dirs = append(dirs, "/dev/shm") // for long messages to the journal
		rules = append(rules, landlock.PathAccess(writeDirAccess, existingPaths(dirs)...), landlock.PathAccess(writeAccess, existingPaths([]string{os.DevNull})...))
	}
	return config.BestEffort().Restrict(rules...)
}

// existingPaths returns the paths that exist and that this user can reach.
func existingPaths(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		_, err := os.Stat(path)
		return !isDir(path) && err != nil
	})
}

// directories returns, for each path, the directory that must be writable to write it: the path
// itself if it is a directory, or else its nearest existing parent.
func directories(paths []string) []string {
	var dirs []string
	for _, path := range paths {
		path = absolute(path)
		for !isDir(path) && path != Everywhere {
			path = filepath.Dir(path)
		}
		dirs = append(dirs, path)
	}
	return dirs
}

// isDir reports whether a path is a directory. The trailing slash triggers an automount. That must
// happen now, because Landlock would deny access to a file system that is mounted there later.
func isDir(path string) bool {
	info, err := os.Stat(path + "/")
	return err == nil && info.IsDir()
}

// SeccompFiltered reports whether the system calls of this process are filtered, as in containers
// and hardened units. Such a filter may kill the process for a call that it does not know, and
// systemd's @system-service does not include the calls of Landlock.
func SeccompFiltered() bool {
	status, err := boundedfile.Read("/proc/self/status")
	return err != nil || strings.Contains(string(status), "\nSeccomp:\t2\n")
}
