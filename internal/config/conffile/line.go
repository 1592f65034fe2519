package conffile

import "strings"

// LineAt adds the line to the place of a setting of etcd, if that is a file of this configuration.
func (c *Config) LineAt(place, flag string) string {
	if line := c.place([]string{flag}); strings.HasPrefix(line, place+":") {
		return line
	}
	return place
}
