package adopt

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/configure"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Flags holds the values of global flags, by their names.
type Flags map[string]string

// pathFlags name files. In the configuration they must not depend on the working directory.
var pathFlags = []string{"data-dir", "wal-dir", "etcd-binary", "cacert", "cert", "key", "peer-trusted-ca-file", "peer-cert-file", "peer-key-file", "password-file", "history-dir"}

// Keep returns the flags that were given to adopt as the configuration keeps them, or an error if
// one of them must not be there.
func Keep(given Flags) (Flags, error) {
	if err := given.checkFounding(); err != nil {
		return nil, err
	}
	if err := given.checkLogin(); err != nil {
		return nil, err
	}
	kept := maps.Clone(given)
	for _, flag := range pathFlags {
		if path := kept[flag]; path != "" && (flag != "history-dir" || path != "no") {
			var err error
			if kept[flag], err = filepath.Abs(path); err != nil {
				return nil, exit.Unexpected(err)
			}
		}
	}
	return kept, nil
}

func (f Flags) checkFounding() error {
	const why = "could found a second cluster after the loss of a disk, and a cluster that runs does not need it: leave it out"
	if f["initial-cluster-state"] == joiner.StateNew {
		return exit.Usagef("-initial-cluster-state=new %s", why)
	}
	for _, flag := range []string{"discovery", "discovery-token", "discovery-endpoints", "discovery-user", "discovery-password"} {
		if f[flag] != "" {
			return exit.Usagef("-%s belongs to a token, which %s", flag, why)
		}
	}
	return nil
}

func (f Flags) checkLogin() error {
	user, _, inline := strings.Cut(f["user"], ":")
	file := f["password-file"]
	if inline || user != "" && file == "" {
		return exit.Usagef("each start of etcd needs the password, and every user can read the configuration: put the password into a file of mode 0600, and give -user=%s -password-file=FILE", user)
	}
	if info, err := os.Stat(file); err == nil && (!info.Mode().IsRegular() || strings.HasPrefix(file, "/dev/") || strings.HasPrefix(file, "/proc/")) {
		return exit.Usagef("-password-file=%s is gone when this command ends, and each start of etcd needs the password: give a regular file", file)
	}
	return nil
}

// variables returns the lines of the configuration: first how to reach the cluster, then the others
// by name.
func (f Flags) variables() []configure.Variable {
	first := []string{"unit", "endpoints", "cluster-size", "cacert", "cert", "key", "user", "password-file"}
	others := slices.DeleteFunc(f.names(), func(flag string) bool { return slices.Contains(first, flag) })
	var all []configure.Variable
	for _, flag := range append(first, others...) {
		if value := f[flag]; value != "" && (flag != "unit" || value != generator.DefaultUnit) {
			all = append(all, configure.Variable{Name: environ.OfFlag(flag), Value: value})
		}
	}
	return all
}

func (f Flags) names() []string { return slices.Sorted(maps.Keys(f)) }
