package conffile

import (
	"errors"
	"io/fs"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Host is one reading of a host's configuration. A command reads it once, and passes it down, so that all its parts
// see the same settings and the same mistakes.
type Host struct {
	Root string // the directory that contains /etc, or "" for /
	// Config is nil if there is none, or if the kernel command line switches it off.
	Config *Config
	// Err has the mistakes of Config, which then contains what could be read.
	Err error
	// Sources are there even if Config is not.
	Sources Sources
}

// Sources are what the generator reads.
type Sources struct {
	Files  generator.Config
	Kernel generator.Cmdline
	Err    error
}

// ReadHost reads the configuration below a root directory. If the configured unit may have a hook, it also asks systemd
// for the flags of that.
func ReadHost(root string) Host {
	h := Host{Root: root, Sources: readSources(root)}
	if h.Config, h.Err = h.Sources.config(root); h.Config != nil {
		h.Config.addHook()
	}
	return h
}

// Read is like ReadHost, but reads only files, and so knows no hook.
func Read(root string) (*Config, error) { return readSources(root).config(root) }

func readSources(root string) Sources {
	kernel, lineErr := generator.ReadCmdline(root)
	if errors.Is(lineErr, fs.ErrNotExist) {
		lineErr = nil
	}

	files, fileErr := generator.ReadConfig(root)
	return Sources{Files: files, Kernel: kernel, Err: errors.Join(lineErr, fileErr)}
}

func (s Sources) config(root string) (*Config, error) {
	unconfigured := s.Err == nil && !s.Files.Configured() && !s.Kernel.Configures()
	if s.Kernel.Off || unconfigured {
		return nil, nil
	}

	c := &Config{Root: root, files: s.Files, kernel: s.Kernel, installed: true}
	c.Unit, _ = generator.Host{Root: root}.UnitOf(c.files, c.kernel)
	c.Cluster = readCluster(root, c.Unit)
	return c, s.Err
}

// For returns the configuration of the unit that the operator has named, or of the host's only one if unit is "".
// Unless the files are about that unit, it asks systemd for a hook. If it finds none, or several (see HookedUnits), the
// result is h.
func (h Host) For(unit string) Host {
	if isAboutFiles := h.Config != nil && (unit == "" || unit == h.Config.Unit); isAboutFiles {
		return h
	}

	candidates := []string{unit}
	if unit == "" {
		candidates = candidatesForHook(h.Root)
	}

	if hooked := hookedAmong(h.Root, candidates); len(hooked) == 1 {
		if h.Config != nil { // the timers follow the files
			hooked[0].hook.otherOwner = h.Config.Unit
		}
		h.Config, h.Err = hooked[0], nil
	}
	return h
}

// Variables returns those of Config, if there is one.
func (h Host) Variables() environ.Vars {
	if h.Config == nil {
		return nil
	}
	return h.Config.Variables()
}
