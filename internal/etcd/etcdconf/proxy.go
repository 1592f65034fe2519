package etcdconf

import (
	"maps"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
)

// Proxy returns the HTTP proxy variables that etcd receives, and the place where the unit or its script sets the
// proxy. The parameter defaults holds the variables that systemd passes to every service, and the place is "" if the
// proxy comes from there. If noProxy is not empty, the unit is assumed to set NO_PROXY to it.
func (c Config) Proxy(defaults map[string]string, noProxy string) (vars proxyenv.Vars, place string) {
	if c.Launch == NoUnit {
		return vars, ""
	}
	environ := map[string]string{}
	maps.Copy(environ, defaults)
	maps.Copy(environ, c.process.Environ)
	if noProxy != "" {
		for _, name := range proxyenv.NoProxyNames {
			environ[name] = noProxy
		}
	}
	for _, name := range c.unit.Unset {
		delete(environ, name)
	}
	env := c.possibleStarts(environ, nil)[0].Env
	maps.DeleteFunc(env, func(_ string, v launch.Value) bool { return v.Text == "" || !launch.Known(v.Text) })
	for _, name := range proxyenv.ProxyNames {
		v, set := env[name]
		_, inUnit := c.process.Environ[name]
		switch {
		case !set, place != "":
		case !v.Inherited:
			place = v.At.String()
		case inUnit:
			place = c.placeInUnit(name)
		}
	}
	return proxyenv.Read(func(name string) string { return env[name].Text }), place
}

// SharesEnviron reports whether the variables of the unit also reach programs other than etcd and
// elastic-etcd.
func (c Config) SharesEnviron() bool { return c.Launch != Direct || c.unit.OtherCommands }
