package etcdconf

import "github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"

// IsFullyAnalyzed reports whether every step from the unit to etcd could be analyzed, so that these are the settings that
// etcd really receives.
func (c Config) IsFullyAnalyzed() bool { return !c.start.Opaque && c.start.Uncertainty == "" }

// IsComplete reports whether the settings are complete, which means that etcd receives no setting other than those that
// Flags lists.
func (c Config) IsComplete() bool {
	if c.File != "" {
		return true
	}
	for flag := range c.settingsOf(c.start) {
		if _, known := c.values[flag]; !known {
			return false
		}
	}
	unitStartsEtcd := c.Launch == Direct || c.Launch == Shell
	return c.IsFullyAnalyzed() && unitStartsEtcd
}

// OnHost is like Path, but only for a file that is known to be on the host. It returns "" for a file that exists
// only in a container.
func (c Config) OnHost(flag string) string {
	if path, known := c.onHost(c.start, c.Get(flag)); known {
		return path
	}
	return ""
}

// Dir returns the working directory of etcd, "" if it is unknown.
func (c Config) Dir() string {
	if !launch.Known(c.start.Dir) {
		return ""
	}
	return c.start.Dir
}

// Overrides reports whether the value that etcd receives differs from the value of the unit's variable. The cause
// can be a flag, a configuration file, or a script that reads the same environment file with the rules of a shell.
func (c Config) Overrides(variable string) bool {
	flag, _ := flagOf(variable)
	v, set := c.values[flag]
	return set && v.From != Derived && v.Text != c.process.Environ[variable]
}
