package settings

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

const defaultTimeout = 5 * time.Minute

// Section is the heading under which the help lists an option.
type Section string

// The sections.
const (
	FleetSection       Section = "Settings that can be the same on all hosts"
	HostSection        Section = "This host"
	SourceSection      Section = "Where to find the cluster"
	MembershipSection  Section = "Membership"
	AccessSection      Section = "TLS and authentication"
	V3DiscoverySection Section = "v3 discovery"
	OutputSection      Section = "Output"
	LoggingSection     Section = "Logging"
)

// Table returns the global options, which store their values in o. Package cli builds its flags from them, and package
// confload sets them from the host's configuration. Many keep the names, defaults and variables of the original
// elastic-etcd of 2016. root is the directory that contains /var, or "" for /.
func (o *Options) Table(root string) []Option {
	return slices.Concat(
		FleetSection.with(o.fleetOptions()),
		HostSection.with(o.hostOptions()),
		SourceSection.with(o.sourceOptions()),
		MembershipSection.with(o.membershipOptions()),
		AccessSection.with(o.accessOptions()),
		V3DiscoverySection.with(o.v3DiscoveryOptions()),
		OutputSection.with(o.outputOptions()),
		LoggingSection.with(o.loggingOptions(root)),
	)
}

func (s Section) with(options []Option) []Option {
	for i := range options {
		options[i].Section = s
	}
	return options
}

// fleetOptions are those from which each host derives its own name, URLs and certificates.
func (o *Options) fleetOptions() []Option {
	return []Option{
		{Name: "secret-file", Value: field(&o.Fleet.SecretFile, ""),
			Usage: "`file` with the cluster's secret, from which this host derives the CA that signs its certificates"},
		{Name: "signing-secret-file", Value: field(&o.Fleet.SigningSecretFile, ""),
			Usage: "`file` with a secret that only signs elastic-etcd's records, and leaves etcd's URLs, certificates and users alone; " +
				"adopt --all sets it, and --secret-file overrides it"},
		{Name: "hosts", Value: field(&o.Fleet.Hosts, ""), Given: &o.Given.Source,
			Usage: "comma-separated `list` of the cluster's hosts, each as ADDRESS, NAME=ADDRESS or a DNS name; " +
				"the number of hosts is the default cluster size"},
		{Name: "address", Value: field(&o.Fleet.Address, ""),
			Usage: "this host's `address`, or the subnet or interface to take it from (default: its address in --hosts, " +
				"otherwise the one on the route to those hosts)"},
		{Name: "new", Value: field(&o.Fleet.New, false), NoVariable: true,
			Usage: "bootstrap the cluster once all listed hosts have proved that they have no data, and have never had a cluster"},
		{Name: WhenEmptyFlag, Value: field(&o.Fleet.BootstrapWhenEmpty, false),
			Usage: "like --new, but setup stores it in the configuration, for hosts that all boot from the same file"},
		{Name: "group", Value: field(&o.Fleet.Group, false),
			Usage: "the hosts belong to an auto-scaling group: " +
				"each host leaves the cluster when it powers off, and the cluster grows and shrinks with the group"},
		{Name: "auth", Value: field(&o.Auth, "yes"), IsKeyword: true,
			Usage: "`yes|no`: enable authentication when a cluster is bootstrapped with a secret; with no, only mutual TLS protects it"},
		{Name: "auto-compaction", Value: field(&o.Fleet.Compaction, 0),
			Usage: "how long etcd keeps old revisions, unless etcd's own settings configure that; a new cluster with a secret keeps one hour"},
		{Name: "priority", Value: field(&o.Priority, ""), IsKeyword: true,
			Usage: "`yes|no`: give etcd's unit a higher priority for CPU, I/O and memory; setup sets yes on a new host"},
		{Name: "pre-vote", Value: field(&o.PreVote, ""), IsKeyword: true,
			Usage: "`yes|no`: enable etcd's pre-vote, unless etcd's own settings configure it; setup sets yes on a new host with etcd 3.4"},
		{Name: "tls-dir", Value: field(&o.Fleet.TLSDir, ""),
			Usage: "`directory` for the certificates that are derived from the secret (default: " +
				"/var/lib/elastic-etcd/tls if etcd runs in a unit, otherwise DATA-DIR.tls)"},
		{Name: "cert-names", Value: field(&o.Fleet.CertNames, ""),
			Usage: "comma-separated `list` of additional DNS names and addresses for the member's certificate, such as those of a load balancer"},
		{Name: "close-http", Value: field(&o.Fleet.CloseHTTP, false),
			Usage: "finish a migration from http to https: stop serving http, because no application needs it any more"},
		{Name: "cert-lifetime", Value: field(&o.Fleet.CertLifetime, 365*24*time.Hour),
			Usage: "how long the certificates that are derived from the secret are valid; they are renewed after half of that time"},
	}
}

func (o *Options) hostOptions() []Option {
	return []Option{
		{Name: "name", Value: field(&o.Name, ""), Given: &o.Given.Name,
			Usage: "`name` of this host's member, which must be unique in the cluster"},
		{Name: "initial-advertise-peer-urls", Value: field(&o.PeerURLs, DefaultPeerURL), Given: &o.Given.PeerURLs,
			Usage: "comma-separated peer `URLs` of this host; with --hosts or a secret, they are derived from its address"},
		{Name: "data-dir", Value: field(&o.DataDir, ""), Given: &o.Given.DataDir,
			Usage: "etcd's data `directory` (default: the one that etcd's unit sets, otherwise NAME.etcd)"},
		{Name: "wal-dir", Value: field(&o.WALDir, ""), Given: &o.Given.WALDir,
			Usage: "etcd's WAL `directory`, if it is outside the data directory"},
		{Name: "config-file", Value: field(&o.EtcdFile, ""),
			Usage: "etcd's YAML configuration `file`, on a host without systemd; flags default to its settings (default: ETCD_CONFIG_FILE)"},
		{Name: "data-check", Value: field(&o.DataCheck, "refuse"), IsKeyword: true,
			Usage: "`refuse|warn`: what to do if etcd's data looks damaged; " +
				"warn starts etcd as its previous member anyway, and leaves it to etcd to accept or reject the data"},
		{Name: "etcd-binary", Value: field(&o.EtcdBinary, ""),
			Usage: "etcd's executable `file`, which is asked for its version and is run instead of a package of etcd (default: " +
				"the program that the unit runs, or etcd or etcd2 in PATH)"},
		{Name: "etcd-version", Value: field(&o.EtcdVersion, ""),
			Usage: "with the packages of etcd, the minor `version` for a new cluster, such as 3.6; " +
				"otherwise the version of this host's etcd, or \"any\" to join without knowing it"},
		{Name: "wrapper-passes-env", Value: field(&o.WrapperPassesEnv, false),
			Usage: "let a host without data start etcd through a wrapper that cannot be analyzed; " +
				"this asserts that the wrapper passes the unit's variables to etcd at every start"},
		{Name: "peer-proxy", Value: field(&o.PeerProxy, "auto"), IsKeyword: true,
			Usage: "`auto|yes|no`: whether etcd connects to its peers through HTTP_PROXY and HTTPS_PROXY; " +
				"auto means yes if etcd's own unit sets these variables and no otherwise, unless only the opposite choice works"},
		{Name: "landlock", Value: field(&o.Landlock, "auto"), IsKeyword: true,
			Usage: "`auto|yes|no`: use Landlock to restrict the command to the access that it needs; " +
				"auto means yes unless a seccomp filter is already active"},
	}
}

// sourceOptions have the names of etcd's flags, where etcd has an equivalent.
func (o *Options) sourceOptions() []Option {
	return []Option{
		{Name: "discovery", Value: field(&o.Sources.DiscoveryURL, ""), Given: &o.Given.Source,
			Usage: "the cluster's discovery `URL`, as printed by elastic-etcd discovery new"},
		{Name: "endpoints", Value: field(&o.Sources.Endpoints, ""), Given: &o.Given.Source,
			Usage: "comma-separated client `URLs` of running members"},
		{Name: "initial-cluster", Value: field(&o.Sources.InitialCluster, ""), Given: &o.Given.Source,
			Usage: "the members, as `name=url[,name=url...]`; " +
				"the cluster is looked for at these URLs, and with --initial-cluster-state=new they are its initial members"},
		{Name: "initial-cluster-state", Value: field(&o.Sources.InitialClusterState, joiner.StateExisting), IsKeyword: true,
			Usage: "`new|existing`: new has the effect of --new"},
		{Name: "initial-cluster-token", Value: field(&o.Sources.InitialClusterToken, DefaultClusterToken),
			Usage: "listed hosts bootstrap together only if they have the same `token`, or else the same one for etcd; " +
				"etcd itself gets a new token for each bootstrap"},
		{Name: "discovery-srv", Value: field(&o.Sources.SRVDomain, ""), Given: &o.Given.Source,
			Usage: "`domain` that has etcd's DNS SRV records (_etcd-server-ssl._tcp, _etcd-server._tcp, and the client records)"},
		{Name: "discovery-srv-name", Value: field(&o.Sources.SRVName, ""),
			Usage: "`suffix` of the service names in the SRV records"},
		{Name: "discovery-srv-server", Value: field(&o.Sources.SRVServer, ""),
			Usage: "`host:port` of the DNS server to query for the SRV records (default: the system's DNS servers)"},
		{Name: "discovery-command", Value: field(&o.Sources.Command, ""), Given: &o.Given.Source,
			Usage: "`command` that prints the members' peer addresses, each as an address (with port 2380 implied), host:port or URL; " +
				"it is run without a shell"},
		{Name: "client-port", Value: field(&o.Sources.ClientPort, 2379), Given: &o.Given.ClientPort,
			Usage: "client `port` to assume for members of which only the peer URL is known"},
	}
}

func (o *Options) membershipOptions() []Option {
	return []Option{
		{Name: "join-strategy", Value: field(&o.Strategy, string(joiner.Replace)), IsKeyword: true,
			Usage: "`prepare|add|replace|prune`: which membership changes this host is allowed to make in order to join"},
		{Name: "cluster-size", Value: field(&o.ClusterSize, joiner.SizeOfDiscovery), Given: &o.Given.ClusterSize,
			Usage: "maximum `number` of voters; -1 takes it from --hosts or the discovery token, and 0 means no limit"},
		{Name: "learner", Value: field(&o.Learner, string(joiner.LearnerAuto)), IsKeyword: true,
			Usage: "`auto|always|never`: whether to join as a learner first; " +
				"auto does so if elastic-etcd promote will run afterwards, or if this is the second member"},
		{Name: "stale-data", Value: field(&o.StaleData, "archive"), IsKeyword: true,
			Usage: "`archive|refuse`: what to do with this host's data if its member has been removed from the cluster, " +
				"or if the data is damaged or outvoted"},
		{Name: "unrelated", Value: field(&o.Unrelated, ""), Repeats: true,
			Usage: "comma-separated `list` of cluster IDs and URLs to ignore, " +
				"because they are unrelated to this cluster even though they answer at its addresses; the flag can be repeated"},
		{Name: "dead-after", Value: field(&o.DeadAfter, time.Minute),
			Usage: "how long a member must be unreachable and make no progress before it is considered dead"},
		{Name: "trust-unsigned-records", Value: field(&o.TrustUnsigned, false),
			Usage: "in a cluster with authentication but no secret, shorten --dead-after by the downtime that is recorded in the cluster, " +
				"although any user with write access to all keys can forge these records"},
		{Name: "timeout", Value: field(&o.Timeout, defaultTimeout),
			Usage: "maximum total time to wait for other hosts; the default is extended by a --dead-after of 5m or more"},
	}
}

func (o *Options) accessOptions() []Option {
	return []Option{
		{Name: "cacert", Value: field(&o.Client.CA, ""), IsAccessFile: true,
			Usage: "CA `file` to verify https client URLs and the discovery service"},
		{Name: "cert", Value: field(&o.Client.Cert, ""), IsAccessFile: true,
			Usage: "client certificate `file` for https client URLs and the discovery service"},
		{Name: "key", Value: field(&o.Client.Key, ""), IsAccessFile: true,
			Usage: "private key `file` for --cert"},
		{Name: "peer-trusted-ca-file", Value: field(&o.Peer.CA, ""), IsAccessFile: true,
			Usage: "CA `file` to verify https peer URLs (default: --cacert)"},
		{Name: "peer-cert-file", Value: field(&o.Peer.Cert, ""), IsAccessFile: true,
			Usage: "client certificate `file` for https peer URLs (default: --cert)"},
		{Name: "peer-key-file", Value: field(&o.Peer.Key, ""), IsAccessFile: true,
			Usage: "private key `file` for --peer-cert-file (default: --key)"},
		{Name: "peer-auto-tls", Value: field(&o.PeerAutoTLS, false),
			Usage: "accept the self-signed certificates that etcd's --peer-auto-tls creates for peer URLs; " +
				"responses from these URLs are treated as unverified"},
		{Name: "user", Value: field(&o.Login.User, ""),
			Usage: "`name` of the etcd user to log in as, if the cluster has authentication enabled; most commands need the root role"},
		{Name: "password-file", Value: field(&o.Login.PasswordFile, ""), IsAccessFile: true,
			Usage: "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"},
	}
}

func (o *Options) v3DiscoveryOptions() []Option {
	return []Option{
		{Name: "discovery-token", Value: field(&o.Sources.V3.Token, ""), Given: &o.Given.Source,
			Usage: "the cluster's `token` in the v3 discovery protocol (etcd 3.6 and later)"},
		{Name: "discovery-endpoints", Value: field(&o.Sources.V3Endpoints, ""),
			Usage: "comma-separated client `URLs` of the etcd cluster that stores the token"},
		{Name: "discovery-cacert", Value: field(&o.Sources.V3.CA, ""), IsAccessFile: true,
			Usage: "CA `file` to verify https discovery endpoints"},
		{Name: "discovery-cert", Value: field(&o.Sources.V3.Cert, ""), IsAccessFile: true,
			Usage: "client certificate `file` for discovery endpoints"},
		{Name: "discovery-key", Value: field(&o.Sources.V3.Key, ""), IsAccessFile: true,
			Usage: "private key `file` for --discovery-cert"},
		{Name: "discovery-user", Value: field(&o.Sources.V3.User, ""),
			Usage: "user `name` for the etcd cluster that stores the token"},
		{Name: "discovery-password-file", Value: field(&o.Sources.V3PasswordFile, ""), IsAccessFile: true,
			Usage: "`file` with the password of --discovery-user (or set ELASTIC_ETCD_DISCOVERY_PASSWORD)"},
		// Hidden, because other users can read a command line. It is accepted because etcd has the
		// same flag.
		{Name: "discovery-password", Value: field(&o.Sources.V3.Password, ""), Hidden: true},
		{Name: "discovery-insecure-transport", Value: field(&o.Sources.V3.InsecureTransport, true),
			Usage: "connect without TLS to discovery endpoints that have no scheme, unless TLS files are given"},
		{Name: "discovery-insecure-skip-tls-verify", Value: field(&o.Sources.V3.InsecureSkipVerify, false),
			Usage: "do not verify the server certificates of discovery endpoints"},
		{Name: "discovery-dial-timeout", Value: field(&o.Sources.V3.DialTimeout, 2*time.Second),
			Usage: "timeout for connecting to a discovery endpoint"},
		{Name: "discovery-request-timeout", Value: field(&o.Sources.V3.RequestTimeout, 5*time.Second),
			Usage: "timeout for a request to a discovery endpoint"},
		{Name: "discovery-keepalive-time", Value: field(&o.Sources.V3.KeepAliveTime, 2*time.Second),
			Usage: "idle time after which a keepalive probe is sent to a discovery endpoint"},
		{Name: "discovery-keepalive-timeout", Value: field(&o.Sources.V3.KeepAliveTimeout, 6*time.Second),
			Usage: "timeout for the response to a keepalive probe"},
	}
}

// outputOptions are flags only of elastic-etcd without a command.
func (o *Options) outputOptions() []Option {
	return []Option{
		{Name: "export", Value: field(&o.Export, false),
			Usage: "with -o env: begin each line with export"},
		{Name: "requires", Value: field(&o.Requires, "yes"), IsKeyword: true,
			Usage: "`yes|no`: with -o dropin: make etcd's unit require elastic-etcd.service"},
	}
}

func (o *Options) loggingOptions(root string) []Option {
	return []Option{
		{Name: "history-dir", Value: field(&o.HistoryDir, root+statedir.DefaultHistoryDir),
			Usage: "`directory` in which decisions are saved for explain, or \"no\" to save none; the default applies only to root"},
	}
}
