package confload

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// facts are what the first stage has read.
type facts struct {
	Input
	purpose Purpose
	etcd    etcdconf.Config // what the unit sets, or else what etcd inherits from this process

	secret    secret.Source
	secretErr error // not fatal for every purpose

	hostList
	listPlaceholderReason string         // if the host list is only a placeholder, the reason: see provisional.go
	knownHosts            []address.Host // the hosts in --hosts or, without that flag, in --initial-cluster
	explicitHosts         []address.Host // the hosts in the peer URLs that the operator has set
	sourceHosts           []address.Host // the hosts of the other discovery sources; only set if both lists above are empty
	srvHosts              []address.Host // the hosts in the SRV records, if this host has to find itself there

	machine    address.Machine
	machineErr error
	past       addressHistory
	disk       *datadir.Reader // caches what it has read
}

// read is the first stage: it collects the facts. If no flag asks for derived settings, it reads only the unit.
func read(ctx context.Context, in Input, purpose Purpose) (f facts, err error) {
	f = facts{Input: in, purpose: purpose, etcd: in.Unit.Etcd, disk: new(datadir.Reader)}
	o := in.Options
	if err := in.Unit.CheckSettings(o); err != nil || !o.Fleet.Given() {
		return f, err
	}

	if err := checkFleet(o); err != nil {
		return f, err
	}

	if purpose != Observer && f.inheritsSettings() {
		f.etcd = etcdconf.OfEnviron(in.Env)
	}

	f.secret, f.secretErr = o.Fleet.ReadSecret()
	if f.mayBeMember() {
		f.past = f.readAddressHistory()
	}

	f, err = f.withNetwork(ctx)
	if err != nil || purpose != Start {
		return f, err
	}

	return f.awaitAddress(ctx)
}

// inheritsSettings reports whether etcd has only the variables of this process, because neither a
// unit nor a file has its settings.
func (f facts) inheritsSettings() bool { return f.Unit.Name == "" && len(f.etcd.Flags()) == 0 }

// checkFleet validates the flags from which a host derives its own settings (settings.FleetOptions).
func checkFleet(o settings.Options) error {
	for flag, value := range map[string]string{"hosts": o.Fleet.Hosts, "address": o.Fleet.Address, "tls-dir": o.Fleet.TLSDir, "cert-names": o.Fleet.CertNames} {
		if secret.LooksLikeSecret(value) {
			return exit.Usagef("--%s has a secret as its value: put the secret into a file, and give that file as --secret-file", flag).About(flag)
		}
	}

	switch {
	case o.Fleet.Hosts != "" && o.Sources.InitialCluster != "":
		return exit.Usagef("--hosts and --initial-cluster both list the members: give only one of them").About("hosts", "initial-cluster")
	case o.Fleet.CertLifetime < minLifetime:
		return exit.Usagef("--cert-lifetime=%s is shorter than %s", o.Fleet.CertLifetime, minLifetime).About("cert-lifetime")
	}

	_, err := parseCertNames(o.Fleet.CertNames)
	return err
}

// withNetwork adds the addresses of this host, and those of the names in the settings.
func (f facts) withNetwork(ctx context.Context) (_ facts, err error) {
	o := f.Options
	f.machine, f.machineErr = address.ThisMachine()
	if f.hostList, err = f.listedHosts(ctx); err != nil {
		return f, err
	}

	f = f.withPlaceholderList()
	if len(f.listed) == 0 && o.Fleet.Hosts != "" && !f.hasData(o) {
		return f, exit.NotNow(f.errNoAddress()).About("hosts")
	}

	if !f.mayBeMember() {
		return f, nil
	}

	f.knownHosts = f.listed
	f.explicitHosts = f.hostsOf(ctx, f.explicitPeerURLs())
	f.sourceHosts = nil
	if len(f.knownHosts) == 0 {
		f.knownHosts = f.hostsOf(ctx, o.Sources.InitialCluster)
	}

	if i := slices.IndexFunc(f.knownHosts, f.past.entry.SamePlace); i >= 0 {
		f.past.resolved = f.knownHosts[i]
	} else if f.past.isKnownByName() {
		f.past.resolved = f.lookUp(ctx, []address.Host{f.past.entry})[0]
	}

	if !f.machine.Has(f.formerAddress()) {
		f.past.peers = f.lookUp(ctx, peersOf(f.past.others))
	}

	if len(f.knownHosts)+len(f.explicitHosts) == 0 {
		servers := o.Sources.Endpoints + "," + discoveryServer(o.Sources.DiscoveryURL) + "," + o.Sources.V3Endpoints
		f.sourceHosts = slices.DeleteFunc(f.hostsOf(ctx, servers), func(h address.Host) bool {
			return len(h.Addrs) > 0 && h.Addrs[0].IsLoopback() // a local service says nothing about the route to the members
		})
	}

	f.srvHosts = f.hostsInSRV(ctx)
	return f, nil
}

// discoveryServer returns the URL of the server that has a token, or "" for AWS. The name of a bucket is not a host.
func discoveryServer(tokenURL string) string {
	if !bucket.IsURL(tokenURL) {
		return tokenURL
	}
	at, _ := bucket.Parse(tokenURL) // package settings reports an error
	return at.Endpoint
}

// mayBeMember returns false for a read-only command on a host that shows no sign of an etcd.
func (f facts) mayBeMember() bool {
	o := f.Options
	flagsNameMember := o.Given.Name || o.Given.DataDir || o.Fleet.Address != ""
	return f.purpose != Observer || f.Unit.CertsDir != "" || flagsNameMember
}

// explicitPeerURLs returns the peer URLs that the operator has set, "" for none.
func (f facts) explicitPeerURLs() string {
	if f.Options.Given.PeerURLs {
		return f.Options.PeerURLs
	}
	return f.etcd.ExplicitValue("initial-advertise-peer-urls")
}

// hostsOf returns the hosts in a list of URLs, with their addresses.
func (f facts) hostsOf(ctx context.Context, urls string) []address.Host {
	return f.lookUp(ctx, parseURLs(settings.SplitList(urls)))
}

func (f facts) lookUp(ctx context.Context, hosts []address.Host) []address.Host {
	return f.machine.Localize(address.Resolve(ctx, net.DefaultResolver, hosts))
}

// parseURLs returns the hosts of URLs, each of which may be prefixed with "NAME=". It skips invalid URLs, because package
// settings reports them.
func parseURLs(urls []string) (hosts []address.Host) {
	for _, item := range urls {
		name, raw, named := strings.Cut(item, "=")
		if !named {
			name = ""
			raw = item
		}
		if !strings.Contains(raw, "://") {
			raw = "//" + raw
		}
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		if one, err := address.ParseHosts(net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), strconv.Itoa(address.PeerPort)))); err == nil {
			one[0].Name = name
			hosts = append(hosts, one[0])
		}
	}

	return hosts
}

// dataDirs returns etcd's data directory and WAL directory for these options. The default depends on the member's name.
func (f facts) dataDirs(o settings.Options) (dataDir, walDir string) {
	dataDir = o.DataDir
	walDir = cmp.Or(o.WALDir, f.etcd.Path("wal-dir"))
	if !o.Given.DataDir {
		dataDir = cmp.Or(f.etcd.Path("data-dir"), f.dataDirOrDefault(o))
	}
	return dataDir, walDir
}

func (f facts) hasData(o settings.Options) bool { return datadir.HasData(f.dataDirs(o)) }

func (f facts) readDisk(o settings.Options) (joiner.Disk, error) { return f.disk.Read(f.dataDirs(o)) }

// certsDir returns the directory of this host's certificates, "" if it has no secret or no data dir.
func (f facts) certsDir(o settings.Options) membercerts.Dir {
	dir := o.Fleet.TLSDir
	dataDir, _ := f.dataDirs(o)
	switch {
	case o.Fleet.SecretPath() == "":
		return ""
	case dir != "":
	case f.Unit.CertsDir != "" || dataDir == "":
		return f.Unit.CertsDir
	default:
		dir = filepath.Clean(dataDir) + ".tls"
	}

	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}

	return membercerts.Dir(dir)
}
