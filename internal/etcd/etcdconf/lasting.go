package etcdconf

import (
	"fmt"
	"slices"
	"strings"
)

// Lasting returns what etcd gets at each start, by the names of its flags and of other variables. It
// leaves out the settings that a decision replaces, which may differ from one start to the next.
func (c Config) Lasting() map[string]string {
	all := map[string]string{}
	for flag, v := range c.values {
		if !slices.Contains(decided, flag) {
			all[flag] = v.Text
		}
	}
	for name, text := range c.process.Environ { // such as GOMAXPROCS
		if !strings.HasPrefix(name, "ETCD_") && !strings.HasPrefix(name, "ELASTIC_ETCD_") {
			all[name] = text
		}
	}
	if !c.Followed() { // etcd may get anything of the command
		all["ExecStart="] = fmt.Sprintf("%q", c.unit.Command)
	}
	all["User="] = c.User.Name
	return all
}
