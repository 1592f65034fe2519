package target

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/address"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/etcdconf"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/hostcerts"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// fleet is what this host has derived from the flags that all hosts share.
type fleet struct {
	machine address.Machine
	address netip.Addr       // zero on a host that is no member
	dir     hostcerts.Dir    // "" without a secret
	derived []joiner.Setting // for etcd, besides the decision
	starts  bool             // the settings are for a start of etcd
	move    move
}

// derive turns --hosts, --address and --secret-file into a list, and into the settings of this
// host's etcd. An explicit setting wins over a derived one.
func (t *Target) derive(o settings.Options, env environ.Vars, member bool) (settings.Options, error) {
	if o.Fleet.New {
		o.Sources.InitialClusterState = joiner.StateNew
	}
	if !o.Fleet.Given() {
		return o, nil
	}
	if err := checkFleet(o); err != nil {
		return o, err
	}
	if t.Name == "" && len(t.Etcd.Flags()) == 0 && member {
		t.Etcd = etcdconf.OfEnviron(env)
	}
	hosts, open, err := listedHosts(o.Fleet.Hosts, o.Sources.ClientPort)
	if err != nil {
		return o, err
	}
	if len(hosts) == 0 && o.Fleet.Hosts != "" && !hasData(t.dataDir(o)) {
		return o, exit.NotNow(fmt.Errorf("--hosts=%s has no address in DNS", o.Fleet.Hosts)).About("hosts")
	}
	if member || t.certsDir != "" || o.Given.Name || o.Given.DataDir || o.Fleet.Address != "" {
		if hosts, err = t.deriveMember(&o, hosts); err != nil && (member || o.Fleet.Address != "") {
			return o, err
		}
	}
	if len(hosts) > 0 {
		o.Sources.InitialCluster = initialCluster(hosts, t.scheme(o, "peer-"))
	}
	if hasToken := o.Sources.DiscoveryURL != "" || o.Sources.V3.Token != ""; len(hosts) > 0 && !open && !hasToken && !o.Given.ClusterSize {
		o.ClusterSize = len(hosts)
	}
	return o, nil
}

func checkFleet(o settings.Options) error {
	for flag, value := range map[string]string{"hosts": o.Fleet.Hosts, "address": o.Fleet.Address, "tls-dir": o.Fleet.TLSDir} {
		if secret.Resembles(value) {
			return exit.Usagef("--%s has a secret as its value: give its file as --secret-file", flag).About(flag)
		}
	}
	switch {
	case o.Fleet.Hosts != "" && o.Sources.InitialCluster != "":
		return exit.Usagef("--hosts and -initial-cluster are both a list of the members: give one of them").About("hosts", "initial-cluster")
	case o.Fleet.CertLifetime < minLifetime:
		return exit.Usagef("--cert-lifetime=%s is shorter than %s", o.Fleet.CertLifetime, minLifetime).About("cert-lifetime")
	}
	return nil
}

// listedHosts reads --hosts. open reports that DNS says who they are, and so not how many there
// should be.
func listedHosts(list string, clientPort int) (hosts []address.Host, open bool, err error) {
	if list == "" {
		return nil, false, nil
	}
	if hosts, err = address.ParseHosts(list); err != nil {
		return nil, false, exit.Usagef("--hosts: %w", err).About("hosts")
	}
	if slices.ContainsFunc(hosts, func(h address.Host) bool { return h.Port == clientPort }) { // as Patroni lists them
		return nil, false, exit.Usagef("--hosts has the port %d, which is that for clients: leave it out, or give the port for peers (%d by default)", clientPort, address.PeerPort).About("hosts")
	}
	hosts, open = address.Expand(address.Resolve(net.DefaultResolver, hosts))
	return hosts, open, nil
}

func initialCluster(hosts []address.Host, scheme string) string {
	var entries []string
	for _, h := range hosts {
		entries = append(entries, h.MemberName()+"="+address.URL(scheme, h.Host, h.Port))
	}
	return strings.Join(entries, ",")
}

// scheme returns https if etcd has a certificate for the client port (prefix "") or the peer port.
func (t *Target) scheme(o settings.Options, prefix string) string {
	if t.staysPlain(o, prefix) {
		return "http"
	}
	if o.Fleet.SecretFile != "" || t.Etcd.Get(prefix+"cert-file") != "" || prefix != "" && o.Peer.Cert != "" || t.fleet.address == (netip.Addr{}) && o.Client.CA != "" {
		return "https"
	}
	return "http"
}

func (t *Target) dataDir(o settings.Options) string {
	if o.Given.DataDir {
		return o.DataDir
	}
	return cmp.Or(t.Etcd.Path("data-dir"), o.DataDirOrDefault())
}

// deriveMember finds this host's address, and adds what follows from it to etcd's settings. It
// returns the hosts with the name of this host's member in its entry.
func (t *Target) deriveMember(o *settings.Options, hosts []address.Host) ([]address.Host, error) {
	peerURLs := t.Etcd.Explicit("initial-advertise-peer-urls")
	if o.Given.PeerURLs {
		peerURLs = o.PeerURLs
	}
	known := hosts
	if len(known) == 0 {
		known = hostsOf(o.Sources.InitialCluster)
	}
	if err := t.findAddress(*o, hostsOf(peerURLs), known); err != nil {
		return hosts, err
	}
	self := t.entry(*o, hostsOf(peerURLs), known)
	name := cmp.Or(self.Name, t.Etcd.Explicit("name"), self.MemberName())
	if peerURLs != "" { // nothing about the member follows from its address
		name = cmp.Or(self.Name, currentHostname(t.Etcd.Get("name")), name)
	}
	if !o.Given.Name {
		o.Name, o.Given.Name = name, true
	}
	if i := slices.IndexFunc(hosts, func(h address.Host) bool { return h.Host == self.Host && h.Port == self.Port }); i >= 0 {
		hosts[i].Name = o.Name
	}
	t.fleet.dir = t.dirOfCerts(*o)
	t.planMove(*o, peerURLs)
	o.PeerURLs = cmp.Or(peerURLs, t.fleet.move.held["initial-advertise-peer-urls"], address.URL(t.scheme(*o, "peer-"), self.Host, self.Port))
	o.Given.PeerURLs = true
	derived := append(t.listeners(*o, self), tlsSettings(t.fleet.dir)...)
	t.Etcd, t.fleet.derived = t.Etcd.With(t.whileMoving(derived, *o, peerURLs != ""))
	return hosts, nil
}

// findAddress sets the address of this host. explicit are the hosts of its peer URLs, if it has any.
func (t *Target) findAddress(o settings.Options, explicit, hosts []address.Host) error {
	m, err := address.ThisMachine()
	m.Before, _ = netip.ParseAddr(t.dirOfCerts(o).Address())
	selector, others := o.Fleet.Address, slices.Concat(explicit, hosts)
	if len(explicit) > 0 && len(explicit[0].Addrs) > 0 && selector == "" {
		if ip := explicit[0].Addrs[0]; ip.IsLoopback() || slices.Contains(m.Addrs(), ip) {
			selector = ip.String()
		}
	}
	if len(others) == 0 {
		others = slices.DeleteFunc(hostsOf(o.Sources.Endpoints+","+o.Sources.DiscoveryURL+","+o.Sources.V3Endpoints), func(h address.Host) bool {
			return len(h.Addrs) > 0 && h.Addrs[0].IsLoopback() // a service on this host does not show the way to the members
		})
	}
	if err == nil {
		t.fleet.address, err = m.Own(selector, others)
	}
	switch t.fleet.machine = m; {
	case err == nil:
		return nil
	case errors.Is(err, address.ErrNone):
		return exit.NotNow(err).About("address")
	}
	return exit.Usagef("%w", err).About("address")
}

// entry returns this host's entry among the hosts, or a new one.
func (t *Target) entry(o settings.Options, explicit, hosts []address.Host) address.Host {
	if len(explicit) > 0 {
		self := explicit[0]
		if i := slices.IndexFunc(hosts, func(h address.Host) bool { return h.Host == self.Host && h.Port == self.Port }); i >= 0 {
			return hosts[i]
		}
		return self
	}
	if i := address.Entry(hosts, t.fleet.address, cmp.Or(o.Name, t.Etcd.Get("name"))); i >= 0 {
		return hosts[i]
	}
	self := address.Host{Host: t.fleet.address.String(), Port: address.PeerPort}
	if len(hosts) > 0 {
		self.Port = hosts[0].Port
	}
	return self
}

// hostsOf returns the hosts in a list of URLs, each of which may follow "NAME=". It skips what it
// cannot read: package settings reports that.
func hostsOf(urls string) (hosts []address.Host) {
	for _, item := range settings.SplitList(urls) {
		name, raw, named := strings.Cut(item, "=")
		if !named {
			name, raw = "", item
		}
		if !strings.Contains(raw, "://") {
			raw = "//" + raw
		}
		if u, err := url.Parse(raw); err == nil {
			if one, err := address.ParseHosts(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), strconv.Itoa(address.PeerPort)))); err == nil {
				one[0].Name = name
				hosts = append(hosts, one[0])
			}
		}
	}
	return address.Resolve(net.DefaultResolver, hosts)
}

// listeners returns the URLs of etcd besides its peer URL. etcd listens at addresses, not at names.
func (t *Target) listeners(o settings.Options, self address.Host) []joiner.Setting {
	ip, client := t.fleet.address.String(), t.scheme(o, "")
	peer, _, _ := strings.Cut(o.PeerURLs, "://")
	if advertised, _, given := strings.Cut(t.Etcd.Explicit("advertise-client-urls"), "://"); given {
		client = advertised
	}
	return []joiner.Setting{
		{Flag: "listen-peer-urls", Value: address.URL(peer, ip, self.Port)},
		{Flag: "listen-client-urls", Value: address.URL(client, ip, o.Sources.ClientPort)},
		{Flag: "advertise-client-urls", Value: address.URL(client, self.Host, o.Sources.ClientPort)},
	}
}
