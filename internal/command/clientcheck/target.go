package clientcheck

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// target is what Patroni derives from its configuration.
type target struct {
	config
	section            string // etcd3, or etcd for the v2 API
	urls               []string
	hostsPlace         string
	protocolPlace      string
	username, password string
	usesProxies        bool
	dir, watchedDir    string // the node writes below dir, and reads watchedDir; both end with a slash
}

func (t *target) get(key string) setting { return t.config[t.section+"."+key] }

// isOff reports whether a setting that is on by default is switched off.
func (t *target) isOff(key string) bool {
	s := t.get(key)
	return s.nullPlace != "" || (s.isSet() && !s.isTrue())
}

// place returns where a setting is, or where its section begins if it is absent.
func (t *target) place(key string) string { return cmp.Or(t.get(key).place, t.config[t.section].place) }

func (t *target) isV2() bool { return t.section == "etcd" }

func (t *target) hasLogin() bool { return t.username != "" && t.password != "" }

func newTarget(ctx context.Context, file string, c config) (*target, *Finding) {
	t := &target{config: c, section: "etcd3"}
	if c["etcd"].isSet() { // Patroni takes the first store in alphabetical order
		t.section = "etcd"
	}

	hasSection := c[t.section].Kind == yaml.MappingNode
	unindented := cmp.Or(c["hosts"].place, c["host"].place)
	switch {
	case !hasSection && unindented != "":
		return nil, &Finding{badConfig, unindented, "this setting is outside of the section etcd3",
			advice.Of("indent the settings below etcd3:")}
	case !hasSection:
		return nil, &Finding{badConfig, cmp.Or(c[t.section].place, file), "there is no etcd3 section with settings",
			advice.Of("add one, with etcd's client addresses in hosts")}
	case !c["scope"].isSet(), !c["name"].isSet() && !c["postgresql.name"].isSet():
		return nil, &Finding{badConfig, file, "scope or name is missing", advice.Of("set both, or run this command " +
			"with Patroni's PATRONI_* variables")}
	}

	for _, name := range []string{"scope", "namespace", t.section + ".username", t.section + ".password"} {
		if s := c[name]; s.isSet() && !s.isText() {
			return nil, &Finding{badConfig, s.place, "YAML does not read the value of " + name + " as a string",
				advice.Of("put it in quotes")}
		}
	}

	namespace := "service"
	if s := c["namespace"]; s.isSet() { // even if it is empty
		namespace = s.Value
	}

	t.dir = path.Join("/", namespace, c["scope"].Value) + "/"
	t.watchedDir = t.dir
	if group := c["citus.group"].Value; group != "" && c["citus.database"].isSet() != c["citus.databases"].isSet() {
		t.dir += group + "/"
		if group != "0" { // the coordinator reads the keys of all groups
			t.watchedDir = t.dir
		}
	}

	t.username, t.password = t.get("username").Value, t.get("password").Value
	t.usesProxies = t.get("use_proxies").isTrue() || t.get("proxy").isSet()
	return t, t.findURLs(ctx)
}

// findURLs sets the URLs with which Patroni starts.
func (t *target) findURLs(ctx context.Context) *Finding {
	protocol := cmp.Or(t.get("protocol").Value, "http")
	port := cmp.Or(t.get("port").Value, "2379")
	t.protocolPlace = t.place("protocol")
	var hosts []string
	switch list, host := t.get("hosts"), t.get("host"); {
	case t.get("proxy").isSet():
		protocol, hosts = t.useURL(t.get("proxy"))
		port = "2379"
	case t.get("url").isSet() && list.isSet():
		return &Finding{badConfig, list.place, "with url, Patroni misreads hosts",
			advice.Of("remove one of the two settings")}
	case t.get("url").isSet():
		protocol, hosts = t.useURL(t.get("url"))
		port = "2379"
	case list.isSet() && t.get("protocol").emptyPlace() != "":
		return &Finding{wrongProtocol, t.get("protocol").emptyPlace(), "the protocol is empty",
			advice.Of("set it to http or https")}
	case list.isText():
		t.hostsPlace = list.place
		hosts = strings.Split(list.Value, ",")
	case list.isSet():
		t.hostsPlace = list.place
		for _, item := range list.Content {
			hosts = append(hosts, cmp.Or(item.Alias, item).Value)
		}
	case host.isSet():
		t.hostsPlace = host.place
		hosts = []string{host.Value}
		if name, _ := splitHostPort(host.Value, port); t.get("port").isSet() {
			hosts = []string{net.JoinHostPort(name, port)}
		}
	}

	if protocol = strings.ToLower(protocol); protocol != "http" && protocol != "https" {
		return &Finding{wrongProtocol, t.protocolPlace, "the protocol is neither http nor https",
			advice.Of("use the one of etcd's client URLs")}
	}

	if !t.get("proxy").isSet() && t.findSRV(ctx) {
		return nil
	}

	for _, host := range hosts {
		name, ownPort := splitHostPort(strings.TrimSpace(host), port)
		if _, err := strconv.ParseUint(ownPort, 10, 16); err != nil || strings.ContainsAny(name, "/@") {
			return &Finding{badConfig, t.hostsPlace, "a host is not written as HOST or HOST:PORT",
				advice.Of("remove any http:// or https://, and set protocol instead. An IPv6 address needs a port")}
		}
		t.urls = append(t.urls, protocol+"://"+net.JoinHostPort(name, ownPort))
	}

	if len(t.urls) == 0 {
		return &Finding{badConfig, t.place("srv"), "the section names no host, directly or through an SRV record for clients",
			advice.Of("set hosts to etcd's client addresses")}
	}

	return nil
}

// splitHostPort splits at the last colon, as Patroni does. So an IPv6 address needs a port, but no brackets.
func splitHostPort(address, defaultPort string) (host, port string) {
	colon := strings.LastIndex(address, ":")
	if colon < 0 {
		return address, defaultPort
	}
	return strings.Trim(address[:colon], "[]"), address[colon+1:]
}

// useURL takes the login from a URL, even if it has none. Unlike package url, Patroni does not decode percent signs.
func (t *target) useURL(s setting) (protocol string, hosts []string) {
	t.hostsPlace, t.protocolPlace = s.place, s.place
	protocol, rest, _ := strings.Cut(s.Value, "://")
	at := strings.LastIndex(rest, "@")
	t.username, t.password, _ = strings.Cut(rest[:max(at, 0)], ":")
	host, _, _ := strings.Cut(rest[at+1:], "/")
	if strings.HasSuffix(host, "]") {
		host += ":2379"
	}
	return protocol, []string{host}
}

// findSRV sets the URLs from DNS, and reports whether it has found any. Patroni's last resort, which is to ask the peer
// ports of _etcd-server for their members, is left out.
func (t *target) findSRV(ctx context.Context) bool {
	domain := cmp.Or(t.get("srv_domain").Value, t.get("discovery_srv").Value, t.get("srv").Value)
	if domain == "" {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	for _, kind := range [][2]string{{"-client-ssl", "https"}, {"-client", "http"}, {"-ssl", "https"}, {"", "http"}} {
		service := strings.TrimSuffix("etcd"+kind[0]+"-"+t.get("srv_suffix").Value, "-")
		_, records, _ := net.DefaultResolver.LookupSRV(ctx, service, "tcp", domain)
		for _, r := range records {
			t.urls = append(t.urls, fmt.Sprintf("%s://%s:%d", kind[1], strings.TrimSuffix(r.Target, "."), r.Port))
		}
		if len(t.urls) > 0 {
			t.hostsPlace = t.place("srv")
			return true
		}
	}

	return false
}
