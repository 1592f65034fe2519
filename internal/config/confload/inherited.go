package confload

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// inheritedValues returns the inherited values that fit those of the cluster and of etcd's own configuration.
func (c completed) inheritedValues() clusterconf.Values {
	above := clusterconf.Values{}
	maps.Copy(above, c.Config.Cluster.Values)
	for _, s := range clusterconf.Settings {
		if own := c.etcd.ExplicitValue(s.Name.Flag()); own != "" && s.Name.IsEtcds() {
			above[s.Name] = own
		}
	}
	if c.Options.Fleet.Compaction == 0 && c.Config.Variables().Get(environ.OfFlag("auto-compaction")) != "" {
		above[clusterconf.CompactionRetention] = "0" // that flag gives etcd no setting of its own
	}
	return c.Config.Cluster.Inherited.UsableWith(above).Values
}

// withInheritedListeners adds the listeners that this host has inherited from the other members, as far as etcd can
// start with them. They are added as derived settings, because nobody has chosen them for this host. The check before
// an upgrade skips derived settings, so they cannot block one.
func (c completed) withInheritedListeners() completed {
	inherited := c.Config.Cluster.Inherited.Listeners
	if inherited.Loopback || c.hadLoopback() {
		c = c.withLoopback()
	}

	if inherited.Metrics.Port != 0 {
		c = c.withMetrics(inherited.Metrics)
	}

	forbidsV2 := !slices.Contains([]string{"", "not-yet"}, c.conf.Get("v2-deprecation"))
	if inherited.V2 && !forbidsV2 {
		c = c.deriving(clusterconf.V2API, "true")
	}

	return c.deriving(clusterconf.Gateway, string(inherited.Gateway))
}

// deriving adds or replaces a derived setting, unless the operator has set it, or the value is empty.
func (c completed) deriving(name clusterconf.Name, value string) completed {
	if value == "" {
		return c
	}

	var used []joiner.Setting
	c.conf, used = c.conf.With([]joiner.Setting{{Flag: name.Flag(), Value: value}})
	others := filter.Drop(c.derived, func(s joiner.Setting) bool { return s.Flag == name.Flag() })
	c.derived = append(others, used...)
	return c
}

// withLoopback repeats the derived client listeners at 127.0.0.1, so that they follow a migration to TLS.
func (c completed) withLoopback() completed {
	v, _ := c.conf.Lookup(clusterconf.ClientURLs.Flag())
	if v.From != etcdconf.Derived || hasLoopback(v.Text) || c.self.address.IsLoopback() {
		return c
	}

	urls := settings.SplitList(v.Text)
	for _, l := range settings.ParseListeners(v.Text) {
		url := address.URL(l.Scheme(), localhost.String(), int(l.Port))
		if c.isTaken(localhost, l.Port) {
			return c.warnOfTakenPort(url)
		}
		if !slices.Contains(urls, url) {
			urls = append(urls, url)
		}
	}

	return c.deriving(clusterconf.ClientURLs, strings.Join(urls, ","))
}

func hasLoopback(urls string) bool {
	return slices.ContainsFunc(settings.ParseListeners(urls), func(l clusterconf.Port) bool { return l.Loopback })
}

func (c completed) withMetrics(m clusterconf.Port) completed {
	const firstUnprivileged = 1024
	others := settings.ParseListeners(c.conf.Get("listen-client-urls") + "," + c.conf.Get("listen-client-http-urls") + "," + c.conf.Get("listen-peer-urls"))
	clashes := slices.ContainsFunc(others, func(l clusterconf.Port) bool { return l.Port == m.Port })
	lacksCertificate := m.TLS && c.conf.Get("cert-file") == ""
	if clashes || lacksCertificate || m.Port < firstUnprivileged {
		return c
	}

	var addresses []netip.Addr
	if m.Network && c.self.isKnown() {
		addresses = append(addresses, c.self.address)
	}

	if m.Loopback && !c.self.address.IsLoopback() {
		addresses = append(addresses, localhost)
	}

	var urls []string
	for _, ip := range addresses {
		url := address.URL(m.Scheme(), ip.String(), int(m.Port))
		if c.isTaken(ip, m.Port) {
			return c.warnOfTakenPort(url)
		}
		urls = append(urls, url)
	}

	return c.deriving(clusterconf.MetricsURLs, strings.Join(urls, ","))
}

// isTaken reports whether another program listens at an address. That can be told only while etcd is down, so a prediction
// assumes that the address is free.
func (c completed) isTaken(ip netip.Addr, port uint16) bool {
	etcdRuns := c.Unit.Unit.MainPID != 0
	return c.purpose == Start && !etcdRuns && etcdconn.IsListening(netip.AddrPortFrom(ip, port))
}

func (c completed) warnOfTakenPort(url string) completed {
	c.warnings = append(slices.Clip(c.warnings), "etcd starts without the inherited listener "+url+", because another program uses that port")
	return c
}

// hadLoopback reports whether etcd listened on loopback until the operator removed its URLs to migrate to TLS.
func (c completed) hadLoopback() bool {
	flag := clusterconf.ClientURLs.Flag()
	return hasLoopback(c.migration.lastStart[flag]) && c.etcd.ExplicitValue(flag) == ""
}

// saveLoopback keeps the listener on loopback that hadLoopback has found, by adding it to the host's inherited
// settings. The only other evidence of it is the record of the last start's settings, which this start overwrites.
func (c completed) saveLoopback() error {
	if c.Config == nil || !c.hadLoopback() {
		return nil
	}

	file := c.Config.Cluster.File
	inherited, _ := file.Inherited() // a damaged file is replaced
	inherited.Listeners.Loopback = true
	return file.SaveInherited(inherited)
}
