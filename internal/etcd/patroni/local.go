package patroni

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/yamlsize"
)

// Local describes the files, units and node of a cluster on this host. A field is empty if it cannot be determined
// here.
type Local struct {
	File  string   // the configuration with which patronictl finds the cluster
	Units []string // the units of the cluster's nodes on this host
	Node  *Config  // the configuration of a node that runs on this host
}

// instance is a configuration of Patroni on this host.
type instance struct {
	Config
	file, unit string
	isRunning  bool
}

// The usual places of Patroni's configuration.
const (
	ConfigDir  = "/etc/patroni"
	ConfigFile = "/etc/patroni.yml"
)

// LocalPaths returns the files and directories in which Locate looks for configurations and units.
func LocalPaths() []string {
	return []string{ConfigDir, ConfigFile, "/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}
}

// Locate returns a copy of the clusters in which Local is filled in. The host's files are below root.
func Locate(root string, clusters []Cluster) []Cluster {
	if len(clusters) == 0 {
		return nil
	}
	located, all := slices.Clone(clusters), instances(root)
	for i := range located {
		located[i].locate(filter.Keep(all, func(in instance) bool { return in.dir() == located[i].Dir }))
	}
	return located
}

// LocalDirs returns the directory in etcd, with a trailing slash, of each cluster that is configured on this host.
func LocalDirs(root string) (dirs []string) {
	for _, in := range instances(root) {
		dirs = append(dirs, in.dir()+"/")
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// LocalConfigs returns the configurations of the nodes that run on this host or, if none is known to run, all that it has.
func LocalConfigs(root string) (configs []Config) {
	all := instances(root)
	for _, in := range all {
		if in.isRunning == all[0].isRunning {
			configs = append(configs, in.Config)
		}
	}
	return configs
}

// locate sets c.Local from the cluster's instances on this host. It prefers running nodes, and then the file that
// is named after the scope, because other files may be copies.
func (c *Cluster) locate(own []instance) {
	if len(own) == 0 {
		return
	}

	named := slices.IndexFunc(own, func(in instance) bool { return stem(in.file) == in.Scope })
	switch {
	case own[0].isRunning:
		own = slices.DeleteFunc(own, func(in instance) bool { return !in.isRunning })
		c.Local.Node = &own[0].Config
	case named >= 0:
		own = own[named : named+1]
	case len(own) > 1:
		own = []instance{{Config: own[0].Config, file: own[0].file}} // any of the files works for patronictl, but the unit is unknown
	}

	c.Scope, c.Group, c.Local.File = own[0].Scope, own[0].CitusGroup, own[0].file // the keys do not show where the namespace ends and the scope begins
	for _, in := range own {
		if in.unit != "" && !slices.Contains(c.Local.Units, in.unit) {
			c.Local.Units = append(c.Local.Units, in.unit)
		}
	}
}

// instances returns the running instances, followed by the configurations in the locations that Debian, PGDG and
// Patroni's own unit use.
func instances(root string) (all []instance) {
	root = cmp.Or(root, "/")
	for _, p := range proc.All(root) {
		if in, ok := runningInstance(root, p); ok {
			all = append(all, in)
		}
	}
	for _, file := range append(yamlFiles(root, ConfigDir), ConfigFile) {
		if config, ok := readConfig(root, file); ok && config.Scope != "" {
			all = append(all, instance{Config: config, file: file, unit: unitFor(root, file)})
		}
	}
	return all
}

// runningInstance returns the Patroni instance that a process is running. It accepts only a process that the system's
// service manager has started, because any user can run a program named patroni, and the paths of a process in a
// container are not valid on the host.
func runningInstance(root string, p proc.Process) (in instance, ok bool) {
	args, _ := p.Args()
	program := slices.IndexFunc(args, func(arg string) bool { return stem(arg) == "patroni" })
	if program < 0 || program+1 == len(args) || args[program+1] == "" {
		return in, false
	}

	env, _ := p.Environ()
	in.unit = systemUnit(p)
	if in.unit == "" || env.Get("INVOCATION_ID") == "" { // a child of cron or sshd is in a service's cgroup too, but lacks INVOCATION_ID
		return in, false
	}

	if in.file = args[program+1]; !path.IsAbs(in.file) {
		dir, _ := os.Readlink(p.Path("cwd"))
		in.file = path.Join("/", dir, in.file)
	}

	stored, ok := readConfig(root, in.file)
	in.Config = stored.withEnviron(env)
	in.isRunning = true
	if in.Namespace != stored.Namespace { // with this file, patronictl would look in the wrong namespace
		in.file = ""
	}

	return in, ok && in.Scope != ""
}

// systemUnit returns the system service of a process, without its suffix, or "".
func systemUnit(p proc.Process) string {
	for _, group := range p.Cgroups() {
		slice, last := path.Split(group.Path)
		if unit, isService := strings.CutSuffix(last, ".service"); isService && !strings.Contains(slice, "/user.slice/") {
			return unit
		}
	}
	return ""
}

// unitFor returns the installed unit that uses a configuration file, or "". On Debian, that is patroni for
// config.yml, and patroni@NAME for NAME.yml. Restarting the wrong one of these units does nothing, although
// systemctl reports success.
func unitFor(root, file string) string {
	text := func(unit string) string {
		var versions []string
		for _, dir := range []string{"/etc", "/usr/lib", "/lib"} {
			versions = append(versions, readText(root, dir+"/systemd/system/"+unit+".service"))
		}
		return cmp.Or(versions...)
	}

	switch name := stem(file); {
	case strings.Contains(text("patroni"), file):
		return "patroni"
	case name != "patroni" && strings.Contains(strings.ReplaceAll(text("patroni@"), "%i", name), file):
		return "patroni@" + name
	}

	return ""
}

func stem(file string) string { return strings.TrimSuffix(path.Base(file), path.Ext(file)) }

// readText returns "" for a file that cannot be read.
func readText(root, file string) string {
	text, _ := boundedfile.Read(filepath.Join(root, file))
	return string(text)
}

// names returns the sorted entries of a directory.
func names(root, dir string) (all []string) {
	entries, _ := os.ReadDir(filepath.Join(root, dir))
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all
}

// Config is the relevant part of a node's local configuration. It does not store the password.
type Config struct {
	Name, Namespace, Scope string
	CitusGroup             string
	HasLogin, UsesProxies  bool
	Cert, CA               string // the files for TLS to etcd
}

// dir returns the directory of the node's cluster in etcd.
func (c Config) dir() string {
	return path.Join("/", cmp.Or(c.Namespace, defaultNamespace), c.Scope, c.CitusGroup)
}

// Prefix returns the prefix of the keys that the node needs. That is its namespace, unless that would cover the keys of
// all other applications.
func (c Config) Prefix() string {
	if namespace := path.Join("/", cmp.Or(c.Namespace, defaultNamespace)); namespace != "/" {
		return namespace + "/"
	}
	return path.Join("/", c.Scope) + "/"
}

// readConfig reads a configuration file. If name is a directory, it reads the YAML files in it in sorted order, as
// Patroni does.
func readConfig(root, name string) (c Config, ok bool) {
	files := []string{name}
	if info, err := os.Stat(filepath.Join(root, name)); err == nil && info.IsDir() {
		files = yamlFiles(root, name)
	}

	var stored struct {
		Name, Scope string
		Namespace   *string
		Citus       struct{ Group string }
		Etcd3       struct {
			Username, Password, URL, Proxy string
			Cert, CACert                   string
			UseProxies                     string `json:"use_proxies"`
		}
	}
	for _, file := range files {
		text := []byte(readText(root, file))
		if len(text) == 0 || yamlsize.Check(text) != nil || yaml.Unmarshal(text, &stored) != nil {
			return Config{}, false
		}
	}

	namespace := ""
	if stored.Namespace != nil {
		namespace = cmp.Or(*stored.Namespace, "/") // Patroni uses its default only if the setting is missing
	}

	etcd := stored.Etcd3
	hasCredentials := etcd.Username != "" && etcd.Password != ""
	return Config{
		Name:        stored.Name,
		Namespace:   namespace,
		Scope:       stored.Scope,
		CitusGroup:  stored.Citus.Group,
		HasLogin:    hasCredentials || strings.Contains(etcd.URL+etcd.Proxy, "@"),
		UsesProxies: isTrue(etcd.UseProxies) || etcd.Proxy != "",
		Cert:        etcd.Cert,
		CA:          etcd.CACert,
	}, true
}

// withEnviron applies the environment variables of a process, which override its configuration files.
func (c Config) withEnviron(env environ.Vars) Config {
	get := func(name string) string { return env.Get("PATRONI_" + name) }
	c.Name = cmp.Or(get("NAME"), c.Name)
	c.Namespace = cmp.Or(get("NAMESPACE"), c.Namespace)
	c.Scope = cmp.Or(get("SCOPE"), c.Scope)
	c.CitusGroup = cmp.Or(get("CITUS_GROUP"), c.CitusGroup)
	c.HasLogin = c.HasLogin || get("ETCD3_PASSWORD") != ""
	c.Cert, c.CA = cmp.Or(get("ETCD3_CERT"), c.Cert), cmp.Or(get("ETCD3_CACERT"), c.CA)
	c.UsesProxies = c.UsesProxies || isTrue(get("ETCD3_USE_PROXIES")) || get("ETCD3_PROXY") != ""
	return c
}

func isTrue(text string) bool {
	return slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(text))
}

func yamlFiles(root, dir string) (files []string) {
	for _, name := range names(root, dir) {
		if ext := path.Ext(name); ext == ".yml" || ext == ".yaml" {
			files = append(files, path.Join(dir, name))
		}
	}
	return files
}
