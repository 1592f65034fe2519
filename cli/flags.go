package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// stringFlag returns a flag that its variable can set, too. So do intFlag, boolFlag and
// durationFlag.
func (a *app) stringFlag(to *string, name, value, usage string) *cli.StringFlag {
	return &cli.StringFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: a.variable(name)}
}

func (a *app) intFlag(to *int, name string, value int, usage string) *cli.IntFlag {
	return &cli.IntFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: a.variable(name)}
}

func (a *app) boolFlag(to *bool, name string, value bool, usage string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: a.variable(name)}
}

func (a *app) durationFlag(to *time.Duration, name string, value time.Duration, usage string) *cli.DurationFlag {
	return &cli.DurationFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: a.variable(name)}
}

// tracked makes a flag record that the command line or a variable has set it.
func tracked[T, C any, V cli.ValueCreator[T, C]](set *bool, f *cli.FlagBase[T, C, V]) cli.Flag {
	f.Validator = func(T) error { *set = true; return nil }
	return f
}

// decisionFlags are the flags that a decision depends on. Many have the names, defaults
// and variables of the tool of 2016.
func (a *app) decisionFlags() []cli.Flag {
	return slices.Concat(a.fleetFlags(), a.hostFlags(), a.sourceFlags(), a.membershipFlags(), a.accessFlags(), a.etcd3Flags())
}

// fleetFlags can be the same on all hosts. Each derives its name, URLs and certificates from them.
func (a *app) fleetFlags() []cli.Flag {
	o := &a.options.Fleet
	return help.Group("The same on all hosts",
		a.stringFlag(&o.SecretFile, "secret-file", "", "`file` with the cluster's secret, from which this host signs its certificates"),
		tracked(&a.options.Given.Source, a.stringFlag(&o.Hosts, "hosts", "", "`list` of the hosts, comma-separated: ADDRESS, NAME=ADDRESS or DNS names; their number is the default size")),
		a.stringFlag(&o.Address, "address", "", "`address`, subnet or interface of this host (default: the one in --hosts, or on the route to them)"),
		&cli.BoolFlag{Name: "new", Destination: &o.New, Usage: "let the listed hosts found the cluster, if it never existed"},
		a.boolFlag(&o.Group, "group", false, "an auto-scaling group creates and destroys the hosts: each leaves the cluster when it powers off, and the cluster follows the size of the group"),
		a.stringFlag(&a.options.Auth, "auth", "yes", "`yes|no`: switch auth on in a cluster that the secret founds; no keeps mutual TLS alone"),
		a.durationFlag(&o.Compaction, "auto-compaction", 0, "how long etcd keeps old revisions, unless its own settings say; setup sets an hour"),
		a.stringFlag(&a.options.Priority, "priority", "", "`yes|no`: let the unit prefer etcd for processor time, I/O and memory; setup sets yes on a new host"),
		a.stringFlag(&a.options.PreVote, "pre-vote", "", "`yes|no`: switch etcd's pre-vote on, unless its own settings say; setup sets yes on a new host with etcd 3.4"),
		a.stringFlag(&o.TLSDir, "tls-dir", "", "`directory` for the certificates from the secret (default: /var/lib/elastic-etcd/tls for a unit, else DATA-DIR.tls)"),
		a.stringFlag(&o.CertNames, "cert-names", "", "`list` of more DNS names and addresses for the member's certificate, comma-separated, such as a load balancer's"),
		a.boolFlag(&o.CloseHTTP, "close-http", false, "end a move from http: applications need it no longer"),
		a.durationFlag(&o.CertLifetime, "cert-lifetime", 365*24*time.Hour, "how long these certificates are valid; they are renewed after half of it"),
	)
}

func (a *app) hostFlags() []cli.Flag {
	o := &a.options
	return help.Group("This host",
		tracked(&o.Given.Name, a.stringFlag(&o.Name, "name", "", "`name` of this member, unique in the cluster")),
		tracked(&o.Given.PeerURLs, a.stringFlag(&o.PeerURLs, "initial-advertise-peer-urls", settings.DefaultPeerURL, "peer `URLs` of this host, comma-separated")),
		tracked(&o.Given.DataDir, a.stringFlag(&o.DataDir, "data-dir", "", "data `directory` of etcd (default: NAME.etcd)")),
		tracked(&o.Given.WALDir, a.stringFlag(&o.WALDir, "wal-dir", "", "WAL `directory` of etcd, if it is not in the data directory")),
		a.stringFlag(&a.common.etcdFile, "config-file", "", "etcd's YAML `file`, on a host without systemd: its settings are the defaults of the flags (default: ETCD_CONFIG_FILE)"),
		a.stringFlag(&o.DataCheck, "data-check", "refuse", "`refuse|warn`: what to do if the data looks damaged; warn starts etcd as the member that it was, and etcd decides"),
		a.stringFlag(&o.EtcdBinary, "etcd-binary", "", "etcd `file` to ask for its version, and to run in place of a package of etcd (default: the program of the unit, or etcd or etcd2 in PATH)"),
		a.stringFlag(&o.EtcdVersion, "etcd-version", "", "`version` of this host's etcd; any: join without knowing it; with the packages of etcd, the minor for a new cluster"),
		a.boolFlag(&a.wrapperPassesEnv, "wrapper-passes-env", false, "do not warn of a wrapper of etcd that cannot be read: it hands the unit's variables to etcd at each start"),
		a.stringFlag(&o.PeerProxy, "peer-proxy", "auto", "`auto|yes|no`: let etcd dial its peers through HTTP_PROXY and HTTPS_PROXY; auto: if its own unit sets them, unless only the other way works"),
		a.stringFlag(&o.Landlock, "landlock", "auto", "`auto|yes|no`: let the kernel refuse what the command does not need; auto: unless system calls are filtered already"),
	)
}

func (a *app) membershipFlags() []cli.Flag {
	o := &a.options
	return help.Group("Membership",
		a.stringFlag(&o.Strategy, "join-strategy", string(joiner.Replace), "`prepare|add|replace|prune`: what this host may change to join"),
		tracked(&o.Given.ClusterSize, a.intFlag(&o.ClusterSize, "cluster-size", joiner.SizeOfDiscovery, "maximum `number` of voters (-1: the size of the discovery token, 0: no limit)")),
		a.stringFlag(&o.Learner, "learner", string(joiner.LearnerAuto), "`auto|always|never`: join as a learner first; auto does if elastic-etcd promote follows, and for the second member"),
		a.stringFlag(&o.StaleData, "stale-data", "archive", "`archive|refuse`: what to do with the data of a member that the cluster removed"),
		a.stringFlag(&o.Unrelated, "unrelated", "", "`list` of cluster IDs and URLs, comma-separated, that have nothing to do with this cluster, though they are at its addresses"),
		a.durationFlag(&o.DeadAfter, "dead-after", time.Minute, "how long a member must be silent and stalled to be dead"),
		a.boolFlag(&o.TrustUnsigned, "trust-unsigned-records", false, "with auth on and no secret: let the cluster's records of silent members shorten the wait, though a user with write access to all keys can forge them"),
		a.durationFlag(&o.Timeout, "timeout", 5*time.Minute, "total time to wait for others"),
	)
}

// accessFlags are the credentials for members and the discovery service.
func (a *app) accessFlags() []cli.Flag {
	o := &a.options
	return help.Group("TLS and authentication",
		a.stringFlag(&o.Client.CA, "cacert", "", "CA `file` to verify https client URLs and the discovery service"),
		a.stringFlag(&o.Client.Cert, "cert", "", "client certificate `file` for https client URLs and the discovery service"),
		a.stringFlag(&o.Client.Key, "key", "", "key `file` of --cert"),
		a.stringFlag(&o.Peer.CA, "peer-trusted-ca-file", "", "CA `file` to verify https peer URLs (default: --cacert)"),
		a.stringFlag(&o.Peer.Cert, "peer-cert-file", "", "client certificate `file` for https peer URLs (default: --cert)"),
		a.stringFlag(&o.Peer.Key, "peer-key-file", "", "key `file` of --peer-cert-file (default: --key)"),
		a.boolFlag(&o.PeerAutoTLS, "peer-auto-tls", false, "accept the self-signed certificates of etcd's --peer-auto-tls at peer URLs; their answers count as unverified"),
		a.stringFlag(&o.Login.User, "user", "", "`name` of an etcd user with the role root, if the cluster has authentication enabled"),
		a.stringFlag(&o.Login.PasswordFile, "password-file", "", "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"),
	)
}

// loggingFlags are those of glog, which the tool of 2016 used. The hidden ones are
// accepted, some without effect.
func (a *app) loggingFlags() []cli.Flag {
	o := &a.logOptions
	return help.Group("Log",
		&cli.IntFlag{Name: "v", Destination: &o.Verbosity, Usage: "log `level`: 0 decisions, 2 observations, 6 everything"},
		a.stringFlag(&a.options.HistoryDir, "history-dir", a.hostRoot+statedir.DefaultHistoryDir, "keep decisions in this `directory`, for explain; no: keep none. Only root uses the default"),
		&cli.StringFlag{Name: "log_dir", Destination: &o.Dir, Usage: "also write the log to elastic-etcd.log in this `directory`"},
		&cli.StringFlag{Name: "stderrthreshold", Destination: &o.StderrThreshold, Value: "INFO", Hidden: true},
		&cli.BoolFlag{Name: "logtostderr", Destination: &o.ToStderr, Hidden: true},
		&cli.BoolFlag{Name: "alsologtostderr", Destination: &o.AlsoToStderr, Hidden: true},
		tracked(&o.VModule, &cli.StringFlag{Name: "vmodule", Hidden: true}),
		tracked(&o.BacktraceAt, &cli.StringFlag{Name: "log_backtrace_at", Value: ":0", Hidden: true}),
	)
}

// sourceFlags say where members are and how a cluster is founded. They have the names
// of etcd's flags, where etcd has one.
func (a *app) sourceFlags() []cli.Flag {
	o, given := &a.options.Sources, &a.options.Given
	return help.Group("Where to find the cluster",
		tracked(&given.Source, a.stringFlag(&o.DiscoveryURL, "discovery", "", "discovery `URL` of the cluster, as elastic-etcd discovery new prints it")),
		tracked(&given.Source, a.stringFlag(&o.Endpoints, "endpoints", "", "client `URLs` of running members, comma-separated")),
		tracked(&given.Source, a.stringFlag(&o.InitialCluster, "initial-cluster", "", "members as `name=url[,name=url...]`: where to look, and who founds with --initial-cluster-state=new")),
		a.stringFlag(&o.InitialClusterState, "initial-cluster-state", joiner.StateExisting, "`new|existing`: with new, the listed members may found the cluster, if it never existed"),
		a.stringFlag(&o.InitialClusterToken, "initial-cluster-token", settings.DefaultClusterToken, "`token` of a cluster that a list founds, the same on all hosts"),
		tracked(&given.Source, a.stringFlag(&o.SRVDomain, "discovery-srv", "", "`domain` with the DNS SRV records of etcd (_etcd-server-ssl._tcp, _etcd-server._tcp, and those of clients)")),
		a.stringFlag(&o.SRVName, "discovery-srv-name", "", "`suffix` of the service names in these records"),
		a.stringFlag(&o.SRVServer, "discovery-srv-server", "", "`host:port` of the DNS server for these records (default: the servers of the system)"),
		tracked(&given.Source, a.stringFlag(&o.Command, "discovery-command", "", "`command` that prints peer addresses of members: address (port 2380), host:port or URL; run without a shell")),
		tracked(&given.ClientPort, a.intFlag(&o.ClientPort, "client-port", 2379, "client `port` of members of which only the peer URL is known")),
	)
}

// etcd3Flags are those of the discovery protocol of etcd 3.6.
func (a *app) etcd3Flags() []cli.Flag {
	o, given := &a.options.Sources, &a.options.Given
	return help.Group("Discovery token in an etcd 3",
		tracked(&given.Source, a.stringFlag(&o.V3.Token, "discovery-token", "", "`token` of the cluster, for the discovery protocol of etcd 3.6 and later")),
		a.stringFlag(&o.V3Endpoints, "discovery-endpoints", "", "client `URLs` of the etcd with the token, comma-separated"),
		a.stringFlag(&o.V3.CA, "discovery-cacert", "", "CA `file` to verify https discovery endpoints"),
		a.stringFlag(&o.V3.Cert, "discovery-cert", "", "client certificate `file` for discovery endpoints"),
		a.stringFlag(&o.V3.Key, "discovery-key", "", "key `file` of --discovery-cert"),
		a.stringFlag(&o.V3.User, "discovery-user", "", "`name` of a user of the etcd with the token"),
		a.stringFlag(&o.V3PasswordFile, "discovery-password-file", "", "`file` with the password of --discovery-user (or set ELASTIC_ETCD_DISCOVERY_PASSWORD)"),
		// Hidden, because other users can read command lines. It works, because etcd has it.
		&cli.StringFlag{Name: "discovery-password", Destination: &o.V3.Password, Sources: a.variable("discovery-password"), Hidden: true},
		a.boolFlag(&o.V3.InsecureTransport, "discovery-insecure-transport", true, "use no TLS for endpoints without a scheme, unless TLS files are given"),
		a.boolFlag(&o.V3.InsecureSkipVerify, "discovery-insecure-skip-tls-verify", false, "accept any server certificate of discovery endpoints"),
		a.durationFlag(&o.V3.DialTimeout, "discovery-dial-timeout", 2*time.Second, "time limit to connect to an endpoint"),
		a.durationFlag(&o.V3.RequestTimeout, "discovery-request-timeout", 5*time.Second, "time limit of a request"),
		a.durationFlag(&o.V3.KeepAliveTime, "discovery-keepalive-time", 2*time.Second, "silence after which a connection is probed"),
		a.durationFlag(&o.V3.KeepAliveTimeout, "discovery-keepalive-timeout", 6*time.Second, "time limit for the answer to a probe"),
	)
}

// commonOptions are the flags that many commands have. Only one command runs, so they share them.
type commonOptions struct {
	unit      string
	unitGiven bool
	config    string
	etcdFile  string // -config-file
	format    string
}

// configFlag is a flag of every command that reads the configuration of the host.
func (a *app) configFlag() cli.Flag {
	return a.stringFlag(&a.common.config, "config", "yes", "`yes|no`: read the defaults of all flags from the configuration of this host")
}

// unitFlag is a flag of the commands for a host whose etcd runs in a unit.
func (a *app) unitFlag() cli.Flag {
	return a.unitFlagWithUsage("`unit` that runs etcd: its settings are the defaults of the flags")
}

func (a *app) unitFlagWithUsage(usage string) cli.Flag {
	return tracked(&a.common.unitGiven, a.stringFlag(&a.common.unit, "unit", "", usage))
}

// formatFlag selects output for people or for programs. docs/json.md documents the JSON.
func (a *app) formatFlag() cli.Flag {
	return &cli.StringFlag{Name: "o", Destination: &a.common.format, Value: "text", Usage: "`text|json`: output format"}
}

// wantsJSON reports whether formatFlag selects JSON, and rejects an unknown format.
func (a *app) wantsJSON() (bool, error) {
	chosen := a.common.format
	if chosen != "text" && chosen != "json" {
		return false, exit.Usagef("-o=%s is not text or json", chosen)
	}
	return chosen == "json", nil
}

// variable is a cli.ValueSource: one variable of an environment.
type variable struct {
	name string
	of   *environ.Vars // the configuration of the host is added after the flags are defined
}

// Lookup returns the value.
func (v variable) Lookup() (string, bool) { return v.of.Lookup(v.name) }

// IsFromEnv makes help pages show the name.
func (v variable) IsFromEnv() bool { return true }

// Key returns the name.
func (v variable) Key() string { return v.name }

// String names the source in messages about a bad value.
func (v variable) String() string { return fmt.Sprintf("environment variable %q", v.name) }

// GoString hides the other variables: one may be a password.
func (v variable) GoString() string { return v.String() }

// variable returns the variable of a flag: the prefix and the name in capitals.
func (a *app) variable(flag string) cli.ValueSourceChain {
	return cli.NewValueSourceChain(variable{environ.OfFlag(flag), &a.env})
}

// readVariables gives each flag that is not set yet the value of its variable.
func readVariables(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PostParse(); err != nil {
			return help.UsageError(err, nil).About(f.Names()[0])
		}
	}
	return nil
}
