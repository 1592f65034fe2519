package etcdconf

import (
	"fmt"
	"slices"
	"strings"
)

// PersistentSettings returns the configuration that etcd receives unchanged at every start, keyed by flag name or, for other
// variables, by variable name. It omits the settings that a decision replaces, because they may differ from one
// start to the next.
func (c Config) PersistentSettings() map[string]string {
	all := map[string]string{}
	for flag, v := range c.values {
		if !slices.Contains(decisionFlags, flag) {
			all[flag] = v.Text
		}
	}
	for name, text := range c.process.Environ { // such as GOMAXPROCS
		if !strings.HasPrefix(name, "ETCD_") && !strings.HasPrefix(name, "ELASTIC_ETCD_") {
			all[name] = text
		}
	}
	if !c.IsFullyAnalyzed() { // any part of the command may affect etcd
		all["ExecStart="] = fmt.Sprintf("%q", c.unit.Command)
	}
	all["User="] = c.User.Name
	return all
}
