package risk

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadProxy returns the proxy variables of this host's running etcd, and none if this user may not
// read them. Call it before Landlock is on, which hides the environment of other processes.
func ReadProxy(s settings.Settings, t *etcdunit.Target) proxyenv.Facts {
	f := s.ProxyFacts(joiner.Observation{}, joiner.EtcdConfig{})
	pid := datadir.Process(s.Policy.DataDir)
	if pid == 0 && t.Etcd.Launch == etcdconf.Direct { // not every file system shows who has the lock
		pid = int(t.Unit.MainPID)
	}
	text, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "environ"))
	f.Vars = proxyenv.Read(environ.Vars(strings.Split(string(text), "\x00")).Get)
	return f
}

// proxied is about this host only. A proxy between members may be wanted, but one between etcd and
// its own gateway is not.
func proxied(f Facts) []Risk {
	own, vars := f.Status.Own(), f.Proxy.Vars
	var peers []string
	for _, m := range f.Status.Cluster.Members {
		if m.ID != own.ID {
			peers = append(peers, vars.Proxied(m.PeerURLs)...)
		}
	}
	gateway := f.Proxy.Gateway
	if len(gateway) == 0 { // the listeners of a boot script are unknown
		gateway = proxyenv.Gateway(own.ClientURLs)
	}
	gateway = vars.Proxied(gateway)
	remedy := "Start etcd with NO_PROXY='*' in its environment."
	if f.Unit != "" {
		remedy = "If elastic-etcd check-config names the proxy, do as it says. Then run: " + render.RestartCommand(f.Status)
	}
	switch {
	case f.Status.Self == 0:
	case len(gateway) > 0:
		text := fmt.Sprintf("the JSON gateway of %s, which Patroni uses, dials its own member through %s", named(own), vars.Describe(gateway[0]))
		return []Risk{aboutMember(own, Proxied, Soon, text, remedy)}
	case len(peers) > 0 && f.Proxy.Mode != proxyenv.Yes:
		return []Risk{aboutMember(own, Proxied, Advice, fmt.Sprintf("%s dials its peers through %s", named(own), vars.Describe(peers[0])), remedy)}
	}
	return nil
}
