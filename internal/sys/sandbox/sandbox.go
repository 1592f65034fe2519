// Package sandbox uses the kernel's Landlock feature to deny a command access to the files and ports that it does not
// need.
package sandbox

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/landlock-lsm/go-landlock/landlock"
	kernel "github.com/landlock-lsm/go-landlock/landlock/syscall"

	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Rights lists the access to files and the network that a command needs once it has read its settings. After Restrict,
// the kernel denies the rest.
type Rights struct {
	Reads    []string // files, and directories with all that is below them
	Writes   []string // files to replace, and directories with all that is below them
	Connects bool     // whether it opens TCP connections
	Binds    []uint16 // the TCP ports on which it may listen
}

// Everywhere is the entry in Reads or Writes for a command that needs access to all files.
const Everywhere = "/"

// AlsoWriting returns r with more paths to write. Empty paths are ignored.
func (r Rights) AlsoWriting(paths ...string) Rights {
	r.Writes = Distinct(slices.Concat(r.Writes, paths)...)
	return r
}

// reachTimeout is how long the file systems of all paths may take to answer.
const reachTimeout = time.Second

// Reachable reports whether the file systems of all paths answer in time. Restrict has to open each
// path, and would hang on a dead network file system, such as one for snapshots, although the
// command may never use it.
func (r Rights) Reachable() bool {
	ctx, cancel := context.WithTimeout(context.Background(), reachTimeout)
	defer cancel()
	_, finished := background.Start(func() []string { return existingPaths(slices.Concat(r.Reads, r.Writes)) }).Await(ctx)
	return finished
}

// SystemFiles returns what Go's library reads to resolve names, to verify servers and to show
// the local time.
func SystemFiles(env environ.Vars) []string {
	file, _ := env.Lookup("SSL_CERT_FILE")
	dirs, _ := env.Lookup("SSL_CERT_DIR")
	return append([]string{
		"/proc", "/usr", "/etc/localtime", "/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf", "/etc/services",
		"/etc/ssl/certs", "/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
		"/etc/pki/tls/certs", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
		file,
	}, strings.Split(dirs, ":")...)
}

// RenewalDirs returns the directories in which a new version of a file, such as a renewed certificate, may appear: the
// file's own directory, and those of the targets of symbolic links in its path.
func RenewalDirs(file string) []string {
	file = absolute(file)
	dirs := []string{filepath.Dir(file)}
	for path := file; path != Everywhere; path = filepath.Dir(path) {
		if target, err := filepath.EvalSymlinks(path); err == nil && target != path {
			dirs = append(dirs, filepath.Dir(target))
		}
	}
	return dirs
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return Everywhere
}

// Distinct returns the paths sorted, without duplicates and empty strings. It reuses their slice.
func Distinct(paths ...string) []string {
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}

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
	return filter.Keep(paths, func(path string) bool {
		_, err := os.Stat(path)
		return isDir(path) || err == nil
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
