package cli

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
)

// hostConfig is the configuration of this host, as the generator reads it: the default
// of the flags that an admin does not type.
type hostConfig struct {
	root    string // "" = /
	files   generator.Config
	kernel  generator.Cmdline
	unit    string
	named   bool // the command line names the unit, too
	changes bool // the command may change the membership, or data
	// overridden lists the flags that the command line or the environment sets.
	overridden []string
}

// readHostConfig reads the configuration below a root directory. It returns nil if there
// is none, or if the kernel command line switches it off.
func readHostConfig(root string) (*hostConfig, error) {
	h := &hostConfig{root: root}
	var lineErr, fileErr error
	h.kernel, lineErr = generator.ReadCmdline(root)
	if errors.Is(lineErr, fs.ErrNotExist) {
		lineErr = nil
	}
	h.files, fileErr = generator.ReadConfig(root)
	h.unit, _ = generator.UnitOf(h.files, h.kernel)
	err := errors.Join(lineErr, fileErr)
	if h.kernel.Off || err == nil && !h.files.Configured() && !h.kernel.Configures() {
		return nil, nil
	}
	return h, err
}

// variables returns the configuration as variables of elastic-etcd, the most important
// first. Those of etcd come with the unit.
func (h *hostConfig) variables() environ.Vars {
	all := environ.Vars{environ.Prefix + "UNIT=" + h.unit}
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

// wired returns the unit as it is once systemd has read the configuration.
func (h *hostConfig) wired(u generator.Unit) generator.Unit {
	for _, file := range h.files.Files {
		if file = filepath.Join("/", h.root, file); !slices.Contains(u.EnvironmentFiles, file) {
			u.EnvironmentFiles = append(slices.Clip(u.EnvironmentFiles), file)
		}
	}
	return u
}

// onlyUnreadable reports whether all errors are files that this user cannot read.
func onlyUnreadable(err error) bool {
	return !slices.ContainsFunc(each(err), func(err error) bool { return !errors.Is(err, fs.ErrPermission) })
}

// each returns the errors that errors.Join joined.
func each(err error) []error {
	joined, is := err.(interface{ Unwrap() []error })
	switch {
	case err == nil:
		return nil
	case !is:
		return []error{err}
	}
	var all []error
	for _, err := range joined.Unwrap() {
		all = append(all, each(err)...)
	}
	return all
}
