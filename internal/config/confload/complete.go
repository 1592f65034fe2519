package confload

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// completed is the result of the stages read, derive and check (see the package comment). The last stage builds the
// settings from it.
//
// It has two versions of the settings. Options and etcd, which come from facts, are what the operator has given.
// options and conf add the values that elastic-etcd supplies. Config is elastic-etcd's own configuration, and not
// etcd's.
type completed struct {
	facts
	self      identity
	migration migration
	options   settings.Options                      // including the values from the unit and the derived ones
	conf      etcdconf.Config                       // etcd's settings, with the derived ones
	derived   []joiner.Setting                      // the derived settings that no explicit setting overrides
	replaced  map[clusterconf.Name]clusterconf.Line // see withoutReplacedLines
	warnings  []string
}

// completed fills in the options for which no flag was given, and etcd's settings.
func (f facts) completed(self identity, m migration) completed {
	c := completed{facts: f, self: self, migration: m, conf: f.etcd}
	o := self.addName(f.Options)
	if self.isKnown() {
		derivedURL := address.URL(c.scheme(o, "peer-"), self.entry.Host, self.entry.Port)
		o.PeerURLs = cmp.Or(f.explicitPeerURLs(), m.retained["initial-advertise-peer-urls"], derivedURL)
		o.Given.PeerURLs = true
		derived := append(c.listeners(o), tlsSettings(self.certs, f.etcd)...)
		c.conf, c.derived = f.etcd.With(c.whileMigrating(derived, o))
	}

	o = withSettingsOfEtcd(c.withList(o), c.conf)
	if dir := f.dataDirOrDefault(o); filepath.IsAbs(dir) {
		o.DataDir = dir
	}
	if o.Fleet.New || c.hasBootstrapPermit(o) {
		o.Sources.InitialClusterState = joiner.StateNew
	}

	c.options = c.withClusterToken(c.withOwnList(o))
	c = c.withoutMissingBinary()

	if f.Config == nil {
		return c
	}

	return c.withClusterSettings().withInheritedListeners()
}

// withoutMissingBinary ignores an --etcd-binary that no longer exists, on a host with data whose unit starts etcd in a
// way that elastic-etcd cannot change, as through a script. The flag is then only used to ask for etcd's version, which
// a member does not need in order to resume.
func (c completed) withoutMissingBinary() completed {
	binary := c.options.EtcdBinary
	describesUnit := binary != "" && c.Unit.Name != "" && c.conf.CheckBinary() != nil
	if !describesUnit || !c.hasData(c.options) {
		return c
	}

	if _, err := os.Stat(binary); errors.Is(err, fs.ErrNotExist) {
		c.options.EtcdBinary = ""
		c.warnings = append(c.warnings, fmt.Sprintf("%s does not exist: set ELASTIC_ETCD_ETCD_BINARY to the etcd that %s starts", binary, c.Unit.Name))
	}
	return c
}

func hasToken(o settings.Options) bool {
	return o.Sources.DiscoveryURL != "" || o.Sources.V3.Token != ""
}

// hasBootstrapPermit reports whether the --new that was given to setup, or the permit of repair --fresh-start, still
// applies. It returns false if the data directory cannot be read, because the directory may contain the data of a member.
func (c completed) hasBootstrapPermit(o settings.Options) bool {
	f := c.facts
	founders := cmp.Or(f.Options.InitialMembers(), c.withOwnList(o).InitialMembers())
	if founders == "" || hasToken(o) || o.Fleet.BootstrapWhenEmpty {
		return false
	}

	isFromSetup := f.UseBootstrapPermit && statedir.BootstrapPermitOf(f.Root, f.Unit.Name).Allows(founders)
	if !isFromSetup && !datadir.HasFreshStartPermit(o.DataDirOrDefault()) {
		return false
	}

	d, err := f.disk.Read(o.DataDirOrDefault(), o.WALDir)
	return err == nil && ((isFromSetup && !statedir.SpendsBootstrapPermit(d)) || d.PermitsFreshStart())
}

func withSettingsOfEtcd(o settings.Options, etcd etcdconf.Config) settings.Options {
	if name := etcd.Get("name"); name != "" && !o.Given.Name {
		o.Name = currentHostname(name)
	}

	if urls := etcd.Get("initial-advertise-peer-urls"); urls != "" && !o.Given.PeerURLs {
		o.PeerURLs = urls
		o.Given.PeerURLs = true
	}

	if dir := etcd.Path("data-dir"); dir != "" && !o.Given.DataDir {
		o.DataDir = dir
	}

	if dir := etcd.Path("wal-dir"); dir != "" && !o.Given.WALDir {
		o.WALDir = dir
	}

	o.OwnClientURLs = settings.SplitList(etcd.Get("advertise-client-urls"))
	return o
}

// withOwnList uses the initial-cluster from etcd's configuration file, or from a unit with a hook, as the discovery source,
// if there is no other. Both keep "initial-cluster-state: new" forever, so that setting is ignored, and only a flag of
// elastic-etcd can bootstrap a cluster.
func (c completed) withOwnList(o settings.Options) settings.Options {
	var etcd etcdconf.Config
	switch {
	case o.Given.Source:
	case c.conf.File != "":
		etcd = c.conf
	default:
		etcd = c.Unit.OwnEtcdSettings()
	}

	o.Sources.InitialCluster = cmp.Or(etcd.Get("initial-cluster"), o.Sources.InitialCluster)
	return o
}

// scheme returns https if etcd has a certificate for a port, and http otherwise. The prefix of etcd's flags selects the
// port: "" for clients, "peer-" for peers.
func (c completed) scheme(o settings.Options, prefix string) string {
	hasSecret := o.Fleet.SecretFile != ""
	peerCertGiven := prefix != "" && o.Peer.Cert != ""
	etcdHasCert := c.etcd.Get(prefix+"cert-file") != "" || peerCertGiven
	observerWithCA := !c.self.isKnown() && o.Client.CA != ""
	hasTLS := hasSecret || etcdHasCert || observerWithCA
	if hasTLS && !c.staysPlain(o, prefix) {
		return "https"
	}
	return "http"
}

// listeners returns etcd's URL settings other than its advertised peer URL. The listen URLs contain IP addresses, because
// etcd cannot listen at a DNS name.
func (c completed) listeners(o settings.Options) []joiner.Setting {
	ip := c.self.address.String()
	client := c.scheme(o, "")
	peer, _, _ := strings.Cut(o.PeerURLs, "://")
	if advertised, _, given := strings.Cut(c.etcd.ExplicitValue("advertise-client-urls"), "://"); given {
		client = advertised
	}

	forClients := address.URL(client, ip, o.Sources.ClientPort)
	if alias, has := c.self.loopbackAlias(); has {
		forClients += "," + address.URL(client, alias.String(), o.Sources.ClientPort)
	}

	return []joiner.Setting{
		{Flag: "listen-peer-urls", Value: address.URL(peer, ip, c.self.entry.Port)},
		{Flag: "listen-client-urls", Value: forClients},
		{Flag: "advertise-client-urls", Value: address.URL(client, c.self.entry.Host, o.Sources.ClientPort)},
	}
}

// loopbackAlias returns the loopback address to which the advertised name resolves on this host only, such as Debian's
// 127.0.1.1. Applications on this host connect to that address. The addresses of localhost are excluded, because a proxy
// may use the port there, or IPv6 may be disabled, and in both cases etcd would fail to start.
func (i identity) loopbackAlias() (alias netip.Addr, has bool) {
	if len(i.entry.Addrs) == 0 || i.address.IsLoopback() {
		return alias, false
	}
	alias = i.entry.Addrs[0]
	return alias, alias.Is4() && alias.IsLoopback() && alias != netip.AddrFrom4([4]byte{127, 0, 0, 1})
}
