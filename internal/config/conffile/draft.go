package conffile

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

// DraftText is like Draft, but takes the text of the main file at path. As in Read, the other files and the kernel
// command line also apply.
func DraftText(root, path, text string) (c *Config, err error) {
	c = &Config{Root: root}
	c.kernel, _ = generator.ReadCmdline(root) // Read reports its mistakes
	c.files, err = generator.DraftConfigBelow(root, path, text)
	c.Unit, _ = generator.UnitOf(c.files, c.kernel)
	return c, err
}

// Place returns the location ("file:line") of the assignment that sets a flag, or "" if no file sets it.
func (c *Config) Place(flag string) string { return c.location([]string{flag}) }
