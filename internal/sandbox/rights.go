// Package sandbox lets the kernel refuse the files and ports that a command does not need.
package sandbox

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/environ"
)

// Rights are what a command needs of the files and the network once it knows its settings.
// The kernel refuses the rest, see landlock.go. No command opens a port after that.
type Rights struct {
	Reads    []string // files, and directories with all that is below them
	Writes   []string // files to replace, and directories with all that is below them
	Connects bool     // by TCP
}

// Everywhere is the path of a command that needs all files.
const Everywhere = "/"

// AlsoWriting returns the rights with more paths to write; "" is none.
func (r Rights) AlsoWriting(paths ...string) Rights {
	r.Writes = Distinct(slices.Concat(r.Writes, paths)...)
	return r
}

// reachTimeout is how long the file systems of all paths may take to answer.
const reachTimeout = time.Second

// Reachable reports whether the file systems of all paths answer. Otherwise the kernel cannot be
// told about them, and a command that may never use them must not hang with them: snapshots
// may be on a network file system.
func (r Rights) Reachable() bool {
	answered := make(chan struct{})
	go func() {
		existing(slices.Concat(r.Reads, r.Writes))
		close(answered)
	}()
	select {
	case <-answered:
		return true
	case <-time.After(reachTimeout):
		return false
	}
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

// RenewalDirs returns the directories in which a file may be replaced: its own, and those that
// links on its path lead to.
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

// Distinct returns the paths that are set, each once.
func Distinct(paths ...string) []string {
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}
