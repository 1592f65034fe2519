// Package isolated keeps unit tests from reaching the etcd, Patroni or systemd of the machine on which they run. It
// covers environment variables, PATH, etcd's default ports, and the paths of package sysroot. For all other files, each
// test passes its own root directory.
package isolated

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

var (
	// hiddenPrograms are those that elastic-etcd searches in PATH to learn about its host, or to change it.
	hiddenPrograms = regexp.MustCompile(`^((elastic-)?etcd.*|patroni.*|systemctl|journalctl|firewall-(offline-)?cmd|ufw)$`)
	// hiddenVariables configure elastic-etcd, etcd and proxies, or lead to systemd.
	hiddenVariables = regexp.MustCompile(`^((ELASTIC_)?ETCD(CTL)?_.*|PATRONI.*|(?i:(https?|all|no)_proxy)|` +
		`NOTIFY_SOCKET|JOURNAL_STREAM|INVOCATION_ID|CREDENTIALS_DIRECTORY)$`)
)

// Run runs the tests of a package, and returns the exit code for its TestMain.
func Run(m *testing.M) int {
	logging.JournalEnabled = func() bool { return false }
	etcdconn.Guard = refuseEtcdPorts
	dir, err := os.MkdirTemp("", "path")
	if err == nil {
		defer os.RemoveAll(dir)
		sysroot.Dir = filepath.Join(dir, "root")
		err = isolate(dir)
	}

	if err != nil {
		fmt.Fprintln(os.Stderr, "isolate the tests:", err)
		return 1
	}

	return m.Run()
}

// refuseEtcdPorts makes etcd's default ports look closed. The sample data directories list members with these ports,
// and a real etcd on this machine may listen on all addresses. The servers that tests start use other ports.
func refuseEtcdPorts(address string) error {
	if _, port, _ := net.SplitHostPort(address); port != "2379" && port != "2380" {
		return nil
	}
	return &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}

// isolate changes the environment of this process. dir is an empty directory for the new PATH.
func isolate(dir string) error {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); hiddenVariables.MatchString(name) {
			os.Unsetenv(name)
		}
	}

	if err := os.Chmod(dir, 0o755); err != nil { // some tests run programs as another user
		return err
	}

	path := filepath.SplitList(os.Getenv("PATH"))
	for i, from := range path {
		visible, hides := visiblePrograms(from)
		if !hides {
			continue
		}
		path[i] = filepath.Join(dir, fmt.Sprint(i))
		if err := linkAll(from, path[i], visible); err != nil {
			return err
		}
	}

	return os.Setenv("PATH", strings.Join(path, string(filepath.ListSeparator)))
}

// visiblePrograms returns the names in a directory that tests may find, and whether it has others.
func visiblePrograms(dir string) (names []string, hides bool) {
	entries, _ := os.ReadDir(dir) // PATH may name directories that do not exist
	for _, e := range entries {
		if !hiddenPrograms.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, len(names) < len(entries)
}

func linkAll(from, to string, names []string) error {
	if err := os.Mkdir(to, 0o755); err != nil {
		return err
	}
	for _, name := range names {
		if err := os.Symlink(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}
