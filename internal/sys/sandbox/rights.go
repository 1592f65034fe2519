// Package sandbox uses the kernel's Landlock feature to deny a command access to the files and ports that it does not
// need.
package sandbox

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Rights lists the access to files and the network that a command needs once it has read its
// settings. After Restrict, the kernel denies the rest. There is no right to listen on a port,
// because no command starts to listen after Restrict.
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
