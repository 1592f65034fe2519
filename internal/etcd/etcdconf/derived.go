package etcdconf

import (
	"maps"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// OfEnviron returns the settings of an etcd that inherits these variables, as NAME=value.
func OfEnviron(environ []string) Config {
	u := generator.Unit{Environment: map[string]string{}}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		u.Environment[name] = value
	}
	return OfUnit(u, "")
}

// stockValues are the values that distribution packages and sample files contain, and that no operator has chosen.
var stockValues = map[string]string{
	"name":                        "default",
	"initial-advertise-peer-urls": "http://localhost:2380", "listen-peer-urls": "http://localhost:2380",
	"advertise-client-urls": "http://localhost:2379", "listen-client-urls": "http://localhost:2379",
}

// ExplicitValue returns the value that the operator has chosen for a setting, "" for none.
func (c Config) ExplicitValue(flag string) string {
	v := c.values[flag]
	host, _ := os.Hostname()
	isHostName := v.Text == host || v.Text == "localhost"
	switch {
	case v.From == Flag:
	case v.From == Derived, v.Text == stockValues[flag], c.files != nil && v.Place == c.files.decisionFile:
		return ""
	case flag == "name" && strings.HasPrefix(v.Place, "Environment=") && isHostName: // ETCD_NAME=%H in the unit of a package
		return ""
	case v.From == YAML && strings.HasSuffix(flag, "client-cert-auth") && v.Text == "false": // etcd's sample file
		return ""
	case v.From == YAML && flag == allowedCN && v.Text == secret.MemberName: // this release of etcd may need a different spelling
		return ""
	}
	return v.Text
}

// With returns the settings with the derived ones added. A derived setting is skipped if the operator has chosen a
// value for it, and the second result lists those that were added.
func (c Config) With(derived []joiner.Setting) (_ Config, used []joiner.Setting) {
	values := map[string]Value{}
	maps.Copy(values, c.values)
	for _, s := range derived {
		if c.ExplicitValue(s.Flag) == "" {
			values[s.Flag], used = Value{Text: s.Value, From: Derived}, append(used, s)
		}
	}
	c.values = values
	return c, used
}
