package etcdconf

import "github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"

// Followed reports whether the way from the unit to etcd is understood, so that the settings are
// those that etcd gets.
func (c Config) Followed() bool { return !c.start.Opaque && c.start.Doubt == "" }

// Whole reports whether etcd gets no setting beyond those of Flags.
func (c Config) Whole() bool {
	if c.File != "" {
		return true
	}
	for flag := range c.settingsOf(c.start) {
		if _, known := c.values[flag]; !known {
			return false
		}
	}
	return c.Followed() && (c.Launch == Direct || c.Launch == Shell)
}

// OnHost is Path for a file that is known to be on the host. It returns "" for one that only a
// container has.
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

// Overrides reports whether etcd gets another value than the unit has in a variable, as by a flag, a
// configuration file, or a script that reads the same file as a shell does.
func (c Config) Overrides(variable string) bool {
	flag, _ := flagOf(variable)
	v, set := c.values[flag]
	return set && v.From != Derived && v.Text != c.process.Environ[variable]
}
