package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Proxy describes how the etcd that is about to start handles the proxy variables of its unit.
type Proxy struct {
	NoProxy string // the value of NO_PROXY for the unit, "" to leave it alone
	Warning string // why etcd uses a proxy that may not be meant for it, or bypasses that of its unit

	vars   proxyenv.Vars // the variables that etcd finally gets
	dials  []string
	source string
	fix    string
}

// PlanProxy decides how etcd reaches its peers and itself. It uses the network only if a proxy is
// set that etcd would use, and --peer-proxy is auto.
func (st *Start) PlanProxy(ctx context.Context, s settings.Settings, o joiner.Observation, c joiner.EtcdConfig) Proxy {
	p := st.planProxy(s.ProxyFacts(o, c), func(f proxyenv.Facts) proxyenv.Verdict { return f.Probe(ctx) }, st.defaultEnvironment())
	p.dials = slices.DeleteFunc(p.dials, func(url string) bool { return slices.Contains(s.Policy.PeerURLs, url) }) // etcd never dials them
	return p
}

// CheckProxyTo returns an error if etcd would dial these peer URLs of running members through a proxy that does not reach
// them.
func (st *Start) CheckProxyTo(ctx context.Context, mode proxyenv.Mode, peerURLs []string) error {
	probe := func(f proxyenv.Facts) proxyenv.Verdict { return f.Probe(ctx) }
	return st.planProxy(proxyenv.Facts{Mode: mode, Peers: peerURLs}, probe, st.defaultEnvironment()).Check(ctx)
}

// defaultEnvironment returns the variables that systemd passes to every service, or nil if they are unknown.
func (t *Target) defaultEnvironment() map[string]string {
	if t.Manager == nil {
		return nil
	}
	defaults, _ := t.Manager.DefaultEnvironment() // an error here is no reason to keep etcd down
	return defaults
}

func (st *Start) planProxy(f proxyenv.Facts, probe func(proxyenv.Facts) proxyenv.Verdict, defaults map[string]string) Proxy {
	vars, place := st.Etcd.Proxy(defaults, "")
	if vars.HTTP == "" && vars.HTTPS == "" {
		return Proxy{}
	}

	isOurs := strings.Contains(place, "/elastic-etcd/"+generator.ConfigName) // meant for the bucket or the discovery service
	f.Vars = vars
	f.OfUnit = place != "" && !isOurs
	f.Shared = st.Etcd.SharesEnviron()
	f.Verdict = probe(f)
	p := Proxy{NoProxy: f.NoProxy(), dials: slices.Concat(f.Peers, f.Gateway), source: cmp.Or(place, "systemd's DefaultEnvironment=")}
	p.fix = "if the proxy is not meant for etcd, set ELASTIC_ETCD_PEER_PROXY=no"
	p.vars, _ = st.Etcd.Proxy(defaults, p.NoProxy)
	proxied := p.vars.Proxied(p.dials)
	switch {
	case p.NoProxy != "" && p.vars.NoProxy != p.NoProxy && len(proxied) > 0:
		p.fix = "the command of " + st.Name + " does not pass the NO_PROXY of elastic-etcd on to etcd, so set NO_PROXY='*' for etcd in that command"
		p.Warning = p.describeUse(proxied[0]) + ": " + p.fix
	case f.Mode.IsExplicit():
	case len(proxied) > 0:
		p.Warning = p.describeUse(proxied[0]) + ": " + p.fix + ", and otherwise ELASTIC_ETCD_PEER_PROXY=yes"
	case f.Verdict == proxyenv.Broken:
		p.Warning = "etcd bypasses the proxy from " + p.source + ", because the proxy cannot reach the members: " + p.fix
	}

	return p
}

func (p Proxy) describeUse(target string) string {
	return fmt.Sprintf("etcd would dial %s through %s from %s", target, p.vars.Describe(target), p.source)
}

// Check returns an error if etcd would use a proxy that does not reach the running members.
func (p Proxy) Check(ctx context.Context) error {
	if proxyenv.Probe(ctx, p.vars, p.dials, true) != proxyenv.Broken {
		return nil
	}
	return fmt.Errorf("%s, but that proxy cannot connect to it: %s", p.describeUse(p.vars.Proxied(p.dials)[0]), p.fix)
}

// checkProxy warns if the next etcd would use a proxy. It does not use the network.
func (st *Start) checkProxy(s settings.Settings) []conffile.Finding {
	offline := func(proxyenv.Facts) proxyenv.Verdict { return proxyenv.Unknown }
	if p := st.planProxy(s.ProxyFacts(joiner.Observation{}, s.BootstrapConfig()), offline, st.defaultEnvironment()); p.Warning != "" {
		return []conffile.Finding{{Text: p.Warning, Warning: true}}
	}
	return nil
}

// proxyDropIn sorts after the drop-ins of administrators, so that systemd reads its file last.
const proxyDropIn = "zz-elastic-etcd-proxy.conf"

// writeNoProxy writes or removes the drop-in that sets NO_PROXY, and reports whether systemd has already loaded it in this
// form. The value is in an environment file, because only that can override the unit's other environment files.
func (st *Start) writeNoProxy() (loaded bool, err error) {
	path := filepath.Join(filepath.Dir(st.DropIn), proxyDropIn)
	listed := slices.Contains(st.Unit.DropIns, path)
	if st.NoProxy == "" {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		return !listed, nil
	}

	env, err := unitfile.RenderNoProxy(unitfile.Env, st.NoProxy, unitfile.Options{})
	if err != nil {
		return false, err
	}

	if _, err := atomicfile.Write(st.Files.NoProxy, env, 0o644); err != nil {
		return false, err
	}

	file := strings.NewReplacer("%", "%%", `\`, `\\`).Replace(st.Files.NoProxy) // systemd expands specifiers and patterns in it
	changed, err := atomicfile.Write(path, []byte("[Service]\nEnvironmentFile=-"+file+"\n"), 0o644)
	return listed && !changed, err
}

// restoreNoProxy gives this process the NO_PROXY that its unit would have without writeNoProxy. systemd
// passes that file to every command of the unit, and we need the proxy for the discovery service.
func restoreNoProxy(ctx context.Context, env environ.Vars, u generator.Unit) environ.Vars {
	i := slices.IndexFunc(u.EnvironmentFiles, etcdconf.IsNoProxyFile)
	if i < 0 {
		return env
	}

	original := map[string]string{}
	if m, err := generator.Connect(ctx); err == nil {
		defer m.Close()
		maps.Copy(original, (&Target{Manager: m}).defaultEnvironment())
	}

	maps.Copy(original, u.OnlyRoots().Process(u.EnvironmentFiles[i]).Environ)
	for _, name := range proxyenv.NoProxyNames {
		env = filter.Drop(env, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
		_ = os.Unsetenv(name) // net/http reads the environment of the process
		if value, set := original[name]; set {
			env = append(env, name+"="+value)
			_ = os.Setenv(name, value)
		}
	}

	return env
}
