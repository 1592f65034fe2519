package conffile

import (
	"context"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// mainFile is the one file of the configuration that the units of elastic-etcd name in
// EnvironmentFile=.
const mainFile = "/etc/elastic-etcd/" + generator.ConfigName

// CompleteEnv returns the environment that a process in an elastic-etcd unit would have if systemd had loaded the whole
// configuration instead of only the main file. Environment variables take precedence over the configuration, so the
// main file would otherwise override the other files and the kernel command line. Outside of such a unit, env is
// returned unchanged.
func CompleteEnv(ctx context.Context, root string, env environ.Vars) environ.Vars {
	name := generator.OwnUnit()
	if !strings.HasPrefix(name, "elastic-etcd") {
		return env
	}
	c, err := Read(root)
	if c == nil || err != nil { // the command reports the error
		return env
	}
	m, err := generator.Connect(ctx)
	if err != nil {
		return env
	}
	defer m.Close()
	u, err := m.Unit(ctx, name)
	if err != nil || len(u.Strangers()) > 0 { // a unit with untrusted files gets no further variables
		return env
	}
	return c.completeEnv(env, u)
}

// completeEnv leaves a variable alone if its value comes neither from the main file nor from Environment= (which the
// main file overrides). In that case another EnvironmentFile= or a script has set it on purpose.
func (c *Config) completeEnv(env environ.Vars, u generator.Unit) environ.Vars {
	if !slices.Contains(u.EnvironmentFiles, mainFile) || env.Get(environ.OfFlag("config")) == "no" {
		return env
	}
	unit := environ.OfFlag("unit")
	_, namesUnit := generator.UnitOf(c.files, c.kernel)
	configured, complete := c.Variables(), slices.Clone(env)
	for _, kv := range configured {
		name, _, _ := strings.Cut(kv, "=")
		value, set := env.Lookup(name)
		inMainFile := slices.ContainsFunc(c.files.Lines, func(l generator.Assignment) bool {
			return strings.HasSuffix(l.File, mainFile) && l.Name == name && l.Value == value
		})
		onPurpose := set && !inMainFile && value != u.Environment[name]
		isDefaultUnit := name == unit && !namesUnit
		if onPurpose || isDefaultUnit {
			continue
		}
		complete = slices.DeleteFunc(complete, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
		complete = append(complete, name+"="+configured.Get(name))
	}
	if other := complete.Get(unit); other != "" && other != c.Unit { // this unit is a copy that serves another etcd on the host
		return env
	}
	return complete
}
