package confwrite

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Flags holds the values of global flags, by their names.
type Flags map[string]string

// pathFlags are the flags that name files. In the configuration, their values must not depend on the working directory.
var pathFlags = []string{
	"data-dir", "wal-dir", "config-file", "etcd-binary", "history-dir", "secret-file", "signing-secret-file", "tls-dir", "metrics-dir",
	"cacert", "cert", "key", "peer-trusted-ca-file", "peer-cert-file", "peer-key-file", "password-file",
	"discovery-cacert", "discovery-cert", "discovery-key", "discovery-password-file",
}

// listFlags are the flags that take a list. A list may be given with one entry per line, but the configuration stores it
// on a single line.
var listFlags = []string{
	"hosts", "endpoints", "initial-cluster", "initial-advertise-peer-urls", "discovery-endpoints", "cert-names", "unrelated",
}

// ForStorage returns the flags in the form in which the configuration stores them, or an error if one contains a password.
func (f Flags) ForStorage() (Flags, error) {
	if err := f.checkLogin(); err != nil {
		return nil, err
	}

	if f["discovery-password"] != "" || strings.Contains(f["discovery-user"], ":") {
		return nil, exit.Usagef("every user can read the configuration: " +
			"put the password for discovery into a file of mode 0600, and give --discovery-password-file=FILE")
	}

	kept := maps.Clone(f)
	for _, flag := range listFlags {
		if list, given := kept[flag]; given {
			kept[flag] = format.OneLineList(list)
		}
	}

	for _, flag := range pathFlags {
		path := kept[flag]
		switchedOff := flag == "history-dir" && path == "no"
		if path != "" && !switchedOff {
			var err error
			if kept[flag], err = filepath.Abs(path); err != nil {
				return nil, exit.Unexpected(err)
			}
		}
	}

	return kept, nil
}

func (f Flags) checkLogin() error {
	user, _, inline := strings.Cut(f["user"], ":")
	file := f["password-file"]
	lacksFile := user != "" && file == ""
	if inline || lacksFile {
		return exit.Usagef("each start of etcd needs the password, and every user can read the configuration: "+
			"put the password into a file of mode 0600, and give --user=%s --password-file=FILE", user)
	}

	ofThisProcess := strings.HasPrefix(file, "/dev/") || strings.HasPrefix(file, "/proc/")
	info, err := os.Stat(file)
	isTransient := func() bool { return !info.Mode().IsRegular() || ofThisProcess }
	if err == nil && isTransient() {
		return exit.Usagef("--password-file=%s will be gone when this command exits, but each start of etcd needs the password: give a regular file", file)
	}

	return nil
}

// Variables returns the lines of the configuration: first how to reach the cluster, then the others
// by name.
func (f Flags) Variables() []Variable {
	first := []string{"unit", "secret-file", "signing-secret-file", "hosts", "endpoints", "cluster-size", "cacert", "cert", "key", "user", "password-file"}
	others := slices.DeleteFunc(f.Names(), func(flag string) bool { return slices.Contains(first, flag) })
	var all []Variable
	for _, flag := range append(first, others...) {
		value := f[flag]
		isDefaultUnit := flag == "unit" && value == generator.DefaultUnit
		if value != "" && !isDefaultUnit {
			all = append(all, Variable{Name: environ.OfFlag(flag), Value: value})
		}
	}
	return all
}

// Names returns the names of the flags, sorted.
func (f Flags) Names() []string { return slices.Sorted(maps.Keys(f)) }

// Args returns the flags as arguments.
func (f Flags) Args() (args []string) {
	for _, flag := range f.Names() {
		args = append(args, "--"+flag+"="+f[flag])
	}
	return args
}
