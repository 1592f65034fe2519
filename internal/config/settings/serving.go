package settings

import (
	"cmp"
	"net/netip"
	"net/url"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// Report returns the part of this host's report that follows from the settings of its next start. Each host publishes
// such a report in etcd, with the value and the origin of each of the cluster's settings on that host.
func (s Settings) Report() clusterconf.Report {
	return clusterconf.Report{
		Generation: s.Cluster.Copy.Generation,
		Confirmed:  s.Cluster.Copy.Confirmed,
		Settings:   s.HostValues,
		Unshared:   clusterconf.UnsharedIn(s.Bucket.Env.Get),
		Serving:    new(servingOf(s.EtcdConf)),
		Inherited:  s.Cluster.Inherited.Names(),
		Replaces:   true,
		WhenEmpty:  s.Policy.WhenEmpty,
		HasHook:    s.Config.HasHook(),
		Bootstraps: new(s.BootstrapsAfterReinstall),
	}
}

// Heir returns the input for deciding which settings this host, as a new member, takes over from the reports of the
// others. The parameter record has the cluster's settings. These and the host's own settings count as chosen, so
// nothing is inherited in their place.
func (s Settings) Heir(record clusterconf.Values) clusterconf.Heir {
	chosen := record.Known()
	for name, v := range s.HostValues {
		if v.Source == clusterconf.FromHost {
			chosen[name] = v.Value
		}
	}
	for _, name := range append([]clusterconf.Name{clusterconf.ClientURLs}, clusterconf.Removable...) {
		if value := s.EtcdConf.ExplicitValue(name.Flag()); value != "" {
			chosen[name] = value
		}
	}
	return clusterconf.Heir{Own: s.Report(), Chosen: chosen}
}

func servingOf(etcd etcdconf.Config) (s clusterconf.Serving) {
	for _, l := range ParseListeners(etcd.Get(clusterconf.ClientURLs.Flag())) {
		s.Loopback = s.Loopback || l.Loopback
		s.HTTP = s.HTTP || (l.Network && !l.TLS)
		s.LoopbackHTTP = s.LoopbackHTTP || (l.Loopback && !l.TLS)
	}

	for _, l := range ParseListeners(etcd.Get(clusterconf.MetricsURLs.Flag())) {
		s.Metrics = cmp.Or(s.Metrics, l)
		if l.Port == s.Metrics.Port && l.TLS == s.Metrics.TLS {
			s.Metrics.Network = s.Metrics.Network || l.Network
			s.Metrics.Loopback = s.Metrics.Loopback || l.Loopback
		}
	}

	s.V2, _ = strconv.ParseBool(etcd.Get(clusterconf.V2API.Flag()))
	if on, err := strconv.ParseBool(etcd.Get(clusterconf.Gateway.Flag())); err == nil {
		s.Gateway = clusterconf.Switch(strconv.FormatBool(on))
	}

	switch cert, _ := etcd.Lookup("cert-file"); {
	case cert.From == etcdconf.Derived:
		s.Issuer = clusterconf.BySecret
	case cert.Text != "":
		s.Issuer = clusterconf.ByOwnCA
	}

	return s
}

// ParseListeners describes the TCP ports in a list of listen URLs.
func ParseListeners(urls string) (all []clusterconf.Port) {
	for _, raw := range SplitList(urls) {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if isTCP := u.Scheme == "http" || u.Scheme == "https"; err != nil || !isTCP {
			continue
		}

		ip, _ := netip.ParseAddr(u.Hostname())
		all = append(all, clusterconf.Port{
			Port:     uint16(port),
			TLS:      u.Scheme == "https",
			Network:  ip.IsUnspecified() || !joiner.Loopback(raw),
			Loopback: ip.IsUnspecified() || u.Hostname() == "127.0.0.1" || u.Hostname() == "localhost",
		})
	}

	return all
}
