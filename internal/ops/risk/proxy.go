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

// ReadProxy returns the proxy variables of the etcd that runs on this host. It returns none if this user is not allowed
// to read them. Call it before Landlock is enabled, because Landlock hides the environment of other processes.
func ReadProxy(s settings.Settings, t *etcdunit.Target) proxyenv.Facts {
	f := s.ProxyFacts(joiner.Observation{}, joiner.EtcdConfig{})
	pid := datadir.Process(s.Policy.DataDir)
	if pid == 0 && t.Etcd.Launch == etcdconf.Direct { // on some file systems, the process that holds the lock cannot be determined
		pid = int(t.Unit.MainPID)
	}
	text, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "environ"))
	f.Vars = proxyenv.Read(environ.Vars(strings.Split(string(text), "\x00")).Get)
	return f
}

// proxied reports that this host's etcd connects through a proxy. A proxy between members may be intended, but one
// between etcd and its own JSON gateway never is.
func proxied(f Facts) []Risk {
	own, vars := f.Status.Own(), f.Proxy.Vars
	var peers []string
	for _, m := range f.Status.Cluster.Members {
		if m.ID != own.ID {
			peers = append(peers, vars.Proxied(m.PeerURLs)...)
		}
	}
	gateway := f.Proxy.Gateway
	if len(gateway) == 0 { // the listen URLs are unknown if a script starts etcd
		gateway = proxyenv.Gateway(own.ClientURLs)
	}
	gateway = vars.Proxied(gateway)
	remedy := "Start etcd with NO_PROXY='*' in its environment."
	if f.Unit != "" {
		remedy = "If elastic-etcd check-config reports the proxy, follow its advice. Then run: " + render.RestartCommand(f.Status)
	}
	switch {
	case f.Status.Self == 0:
	case len(gateway) > 0:
		text := fmt.Sprintf("the JSON gateway of %s, which Patroni uses, dials its own member through %s", incidentMember(own), vars.Describe(gateway[0]))
		return []Risk{aboutMember(own, Proxied, Soon, text, remedy)}
	case len(peers) > 0 && f.Proxy.Mode != proxyenv.Yes:
		return []Risk{aboutMember(own, Proxied, Advice, fmt.Sprintf("%s dials its peers through %s", incidentMember(own), vars.Describe(peers[0])), remedy)}
	}
	return nil
}
