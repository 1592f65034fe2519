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

// stock are the values that packages and sample files write down, and that no operator has chosen.
var stock = map[string]string{
	"name":                        "default",
	"initial-advertise-peer-urls": "http://localhost:2380", "listen-peer-urls": "http://localhost:2380",
	"advertise-client-urls": "http://localhost:2379", "listen-client-urls": "http://localhost:2379",
}

// Explicit returns the value that the operator has chosen for a setting, "" for none.
func (c Config) Explicit(flag string) string {
	v := c.values[flag]
	host, _ := os.Hostname()
	isHostName := v.Text == host || v.Text == "localhost"
	switch {
	case v.From == Flag:
	case v.From == Derived, v.Text == stock[flag], c.files != nil && v.Place == c.files.own:
		return ""
	case flag == "name" && strings.HasPrefix(v.Place, "Environment=") && isHostName: // ETCD_NAME=%H of a package
		return ""
	case v.From == YAML && strings.HasSuffix(flag, "client-cert-auth") && v.Text == "false": // etcd's sample file
		return ""
	case v.From == YAML && flag == allowedCN && v.Text == secret.MemberName: // the release may need another spelling
		return ""
	}
	return v.Text
}

// With returns the settings together with derived ones, and those of them that no explicit one beats.
func (c Config) With(derived []joiner.Setting) (_ Config, used []joiner.Setting) {
	values := map[string]Value{}
	maps.Copy(values, c.values)
	for _, s := range derived {
		if c.Explicit(s.Flag) == "" {
			values[s.Flag], used = Value{Text: s.Value, From: Derived}, append(used, s)
		}
	}
	c.values = values
	return c, used
}
