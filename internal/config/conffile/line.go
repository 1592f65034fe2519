package conffile

import "strings"

// LineAt adds the line number to the location of an etcd setting, if that location is a file of this configuration.
func (c *Config) LineAt(place, flag string) string {
	if line := c.location([]string{flag}); strings.HasPrefix(line, place+":") {
		return line
	}
	return place
}
