package patroni

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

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

// readConfig reads a configuration file. If name is a directory, it reads the YAML files in it in sorted order, as
// Patroni does.
func readConfig(root, name string) (c Config, ok bool) {
	files := []string{name}
	if info, err := os.Stat(filepath.Join(root, name)); err == nil && info.IsDir() {
		files = yamlFiles(root, name)
	}
	var stored struct {
		Name, Namespace, Scope string
		Citus                  struct{ Group string }
		Etcd3                  struct {
			Username, Password, URL, Proxy string
			Cert, CACert                   string
			UseProxies                     string `json:"use_proxies"`
		}
	}
	for _, file := range files {
		text := readText(root, file)
		if err := yaml.Unmarshal([]byte(text), &stored); err != nil || text == "" {
			return Config{}, false
		}
	}
	etcd := stored.Etcd3
	hasCredentials := etcd.Username != "" && etcd.Password != ""
	return Config{
		Name: stored.Name, Namespace: stored.Namespace, Scope: stored.Scope, CitusGroup: stored.Citus.Group,
		HasLogin:    hasCredentials || strings.Contains(etcd.URL+etcd.Proxy, "@"),
		UsesProxies: isTrue(etcd.UseProxies) || etcd.Proxy != "",
		Cert:        etcd.Cert, CA: etcd.CACert,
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
