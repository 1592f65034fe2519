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

// CompleteEnv returns the environment of a process in a unit of elastic-etcd, as if systemd had
// loaded the whole configuration in place of the main file. Variables beat the configuration, so the
// main file would otherwise beat the other files and the kernel command line. Any other environment
// is returned as it is.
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
	if err != nil || len(u.Strangers()) > 0 { // such a unit may have only the variables that it names
		return env
	}
	return c.completeEnv(env, u)
}

// completeEnv keeps a value that comes neither from the main file nor from Environment=, which that
// file beats, too. Another EnvironmentFile= or a script has set it on purpose.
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
		if onPurpose || (name == unit && !namesUnit) {
			continue
		}
		complete = slices.DeleteFunc(complete, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
		complete = append(complete, name+"="+configured.Get(name))
	}
	if other := complete.Get(unit); other != "" && other != c.Unit { // a copy of the unit for another etcd
		return env
	}
	return complete
}
