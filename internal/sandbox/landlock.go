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
	// reading leaves out lists of directories: secrets are in files.
	reading = kernel.AccessFSReadFile | kernel.AccessFSExecute

	writing = kernel.AccessFSWriteFile | kernel.AccessFSTruncate
	// writingBelow has links, because a WAL dir that is one can be archived.
	writingBelow = writing | kernel.AccessFSMakeDir | kernel.AccessFSMakeReg | kernel.AccessFSMakeSym | kernel.AccessFSRemoveDir | kernel.AccessFSRemoveFile

	// neverNeeded is what no command does.
	neverNeeded = kernel.AccessFSMakeChar | kernel.AccessFSMakeBlock | kernel.AccessFSMakeFifo | kernel.AccessFSMakeSock
)

// Restrict takes all other rights from this process and what it starts, for good. Kernels
// before 5.13 take none, those before 6.7 none of the network. A right to write in / would be
// one to write everywhere, so then none of those is taken.
func Restrict(r Rights) error {
	config := landlock.Config{HandledAccessNet: kernel.AccessNetBindTCP}
	if !r.Connects {
		config.HandledAccessNet |= kernel.AccessNetConnectTCP
	}
	var rules []landlock.Rule
	if !slices.Contains(r.Reads, Everywhere) {
		config.HandledAccessFS |= reading
		rules = append(rules, landlock.PathAccess(kernel.AccessFSReadFile, existing(r.Reads)...))
	}
	if dirs := directories(r.Writes); !slices.Contains(dirs, Everywhere) {
		config.HandledAccessFS |= writingBelow | neverNeeded
		dirs = append(dirs, "/dev/shm") // for long messages to the journal
		rules = append(rules, landlock.PathAccess(writingBelow, existing(dirs)...), landlock.PathAccess(writing, existing([]string{os.DevNull})...))
	}
	return config.BestEffort().Restrict(rules...)
}

// existing returns the paths that exist, and that this user reaches.
func existing(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		_, err := os.Stat(path)
		return !isDir(path) && err != nil
	})
}

// directories returns the directories in which these paths are written. What is missing is
// made in the nearest one that exists.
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

// isDir reports whether a path is a directory. The slash mounts a file system that is mounted
// on first use. The kernel would refuse one that is mounted there later.
func isDir(path string) bool {
	info, err := os.Stat(path + "/")
	return err == nil && info.IsDir()
}

// SeccompFiltered reports whether system calls of this process are filtered, as in containers and
// hardened units. Such a filter may kill a process for a call that it does not know. systemd's
// @system-service does not have those of Landlock.
func SeccompFiltered() bool {
	status, err := boundedfile.Read("/proc/self/status")
	return err != nil || strings.Contains(string(status), "\nSeccomp:\t2\n")
}
