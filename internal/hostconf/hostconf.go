// Package hostconf reads the configuration of this host, from /etc/elastic-etcd and the kernel
// command line, and finds its mistakes.
package hostconf

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
)

// Config is the configuration of this host, as the generator reads it: the default
// of the flags that an admin does not type.
type Config struct {
	Root      string // "" = /
	files     generator.Config
	kernel    generator.Cmdline
	Unit      string
	UnitGiven bool // the command line names the unit, too
	ForChange bool // the command may change the membership, or data
	// Overridden lists the flags that the command line or the environment sets.
	Overridden []string
}

// Read reads the configuration below a root directory. It returns nil if there
// is none, or if the kernel command line switches it off.
func Read(root string) (*Config, error) {
	h := &Config{Root: root}
	var lineErr, fileErr error
	h.kernel, lineErr = generator.ReadCmdline(root)
	if errors.Is(lineErr, fs.ErrNotExist) {
		lineErr = nil
	}
	h.files, fileErr = generator.ReadConfig(root)
	h.Unit, _ = generator.UnitOf(h.files, h.kernel)
	err := errors.Join(lineErr, fileErr)
	if h.kernel.Off || err == nil && !h.files.Configured() && !h.kernel.Configures() {
		return nil, nil
	}
	return h, err
}

// Variables returns the configuration as variables of elastic-etcd, the most important
// first. Those of etcd come with the unit.
func (h *Config) Variables() environ.Vars {
	all := environ.Vars{environ.Prefix + "UNIT=" + h.Unit}
	for _, flag := range slices.Backward(h.kernel.Flags) {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		all = append(all, environ.OfFlag(name)+"="+value)
	}
	for _, l := range slices.Backward(h.files.Lines) {
		if strings.HasPrefix(l.Name, environ.Prefix) {
			all = append(all, l.Name+"="+l.Value)
		}
	}
	return all
}

// AddTo returns the unit as it is once systemd has read the configuration.
func (h *Config) AddTo(u generator.Unit) generator.Unit {
	for _, file := range h.files.Files {
		if file = filepath.Join("/", h.Root, file); !slices.Contains(u.EnvironmentFiles, file) {
			u.EnvironmentFiles = append(slices.Clip(u.EnvironmentFiles), file)
		}
	}
	return u
}

// OnlyUnreadable reports whether all errors are files that this user cannot read.
func OnlyUnreadable(err error) bool {
	return !slices.ContainsFunc(unjoin(err), func(err error) bool { return !errors.Is(err, fs.ErrPermission) })
}

// unjoin returns the errors that errors.Join joined.
func unjoin(err error) []error {
	joined, is := err.(interface{ Unwrap() []error })
	switch {
	case err == nil:
		return nil
	case !is:
		return []error{err}
	}
	var all []error
	for _, err := range joined.Unwrap() {
		all = append(all, unjoin(err)...)
	}
	return all
}
