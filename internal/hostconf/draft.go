package hostconf

import "github.com/sttts/elastic-etcd/generator"

// Draft returns the configuration that this host would have with these lines, so that it can be
// checked before it is written.
func Draft(lines []generator.Assignment) *Config {
	c := &Config{files: generator.Config{Lines: lines, Vars: map[string]string{}}}
	for _, l := range lines {
		c.files.Vars[l.Name] = l.Value
	}
	c.Unit, _ = generator.UnitOf(c.files, c.kernel)
	return c
}

// Files returns the files of the configuration, in the order in which they are read.
func (c *Config) Files() []string { return c.files.Files }
