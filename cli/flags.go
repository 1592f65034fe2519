package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// flagBuilder defines the flags that several commands share, and the flags that a variable can set.
type flagBuilder struct {
	in     *input
	term   *terminal // stores -o and the logging flags
	prefix string    // see withPrefix
}

// withPrefix returns a builder whose flags have the variable of the flag PREFIX+NAME. That keeps the variables of one
// command from colliding with those of the global flags.
func (b flagBuilder) withPrefix(prefix string) flagBuilder {
	b.prefix = prefix
	return b
}

// string returns a flag that can also be set by its environment variable. The same goes for
// int, bool and duration.
func (b flagBuilder) string(to *string, name, value, usage string) *cli.StringFlag {
	return &cli.StringFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

// list returns a flag with a comma-separated list, which a repetition of the flag extends.
func (b flagBuilder) list(to *string, name, usage string) *cli.StringFlag {
	var given []string
	f := b.string(to, name, "", usage)
	f.Validator = func(value string) error {
		if value == "" {
			given = nil
		} else if !slices.Contains(given, value) {
			given = append(given, value)
		}
		*to = strings.Join(given, ",")
		return nil
	}
	return f
}

func (b flagBuilder) int(to *int, name string, value int, usage string) *cli.IntFlag {
	return &cli.IntFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

func (b flagBuilder) bool(to *bool, name string, value bool, usage string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

func (b flagBuilder) duration(to *time.Duration, name string, value time.Duration, usage string) *cli.DurationFlag {
	return &cli.DurationFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

// tracked returns the flag f, modified so that *set becomes true if the flag is given on the command
// line or by a variable.
func tracked[T, C any, V cli.ValueCreator[T, C]](set *bool, f *cli.FlagBase[T, C, V]) cli.Flag {
	f.Validator = func(T) error { *set = true; return nil }
	return f
}

// decision returns the global flags that affect the decision whether this host bootstraps, joins or
// resumes. Many keep the names, defaults and variables of the original elastic-etcd of 2016.
func (b flagBuilder) decision() []cli.Flag {
	return slices.Concat(b.fleet(), b.host(), b.sources(), b.membership(), b.access(), b.v3Discovery())
}

// fleet returns the flags that can be the same on all hosts. Each host derives its own name, URLs and
// certificates from them.
func (b flagBuilder) fleet() []cli.Flag {
	o := &b.in.options.Fleet
	return help.Group("Settings that can be the same on all hosts",
		b.string(&o.SecretFile, "secret-file", "", "`file` with the cluster's secret, from which this host derives the CA that signs its certificates"),
		b.string(&o.SigningSecretFile, "signing-secret-file", "",
			"`file` with a secret that only signs elastic-etcd's records, and leaves etcd's URLs, certificates and users alone; "+
				"adopt --all sets it, and --secret-file overrides it"),
		tracked(&b.in.options.Given.Source, b.string(&o.Hosts, "hosts", "",
			"comma-separated `list` of the cluster's hosts, each as ADDRESS, NAME=ADDRESS or a DNS name; "+
				"the number of hosts is the default cluster size")),
		b.string(&o.Address, "address", "",
			"this host's `address`, or the subnet or interface to take it from (default: its address in --hosts, "+
				"otherwise the one on the route to those hosts)"),
		&cli.BoolFlag{Name: "new", Destination: &o.New,
			Usage: "allow the listed hosts to bootstrap the cluster if it has never existed; omit it on hosts that join later"},
		b.bool(&o.Group, "group", false,
			"the hosts belong to an auto-scaling group: "+
				"each host leaves the cluster when it powers off, and the cluster grows and shrinks with the group"),
		b.string(&b.in.options.Auth, "auth", "yes",
			"`yes|no`: enable authentication when a cluster is bootstrapped with a secret; with no, only mutual TLS protects it"),
		b.duration(&o.Compaction, "auto-compaction", 0, "how long etcd keeps old revisions, unless etcd's own settings configure that; setup sets one hour"),
		b.string(&b.in.options.Priority, "priority", "", "`yes|no`: give etcd's unit a higher priority for CPU, I/O and memory; setup sets yes on a new host"),
		b.string(&b.in.options.PreVote, "pre-vote", "",
			"`yes|no`: enable etcd's pre-vote, unless etcd's own settings configure it; setup sets yes on a new host with etcd 3.4"),
		b.string(&o.TLSDir, "tls-dir", "",
			"`directory` for the certificates that are derived from the secret (default: "+
				"/var/lib/elastic-etcd/tls if etcd runs in a unit, otherwise DATA-DIR.tls)"),
		b.string(&o.CertNames, "cert-names", "",
			"comma-separated `list` of additional DNS names and addresses for the member's certificate, such as those of a load balancer"),
		b.bool(&o.CloseHTTP, "close-http", false, "finish a migration from http to https: stop serving http, because no application needs it any more"),
		b.duration(&o.CertLifetime, "cert-lifetime", 365*24*time.Hour,
			"how long the certificates that are derived from the secret are valid; they are renewed after half of that time"),
	)
}

func (b flagBuilder) host() []cli.Flag {
	o := &b.in.options
	return help.Group("This host",
		tracked(&o.Given.Name, b.string(&o.Name, "name", "", "`name` of this host's member, which must be unique in the cluster")),
		tracked(&o.Given.PeerURLs, b.string(&o.PeerURLs, "initial-advertise-peer-urls", settings.DefaultPeerURL,
			"comma-separated peer `URLs` of this host; with --hosts or a secret, they are derived from its address")),
		tracked(&o.Given.DataDir, b.string(&o.DataDir, "data-dir", "", "etcd's data `directory` (default: the one that etcd's unit sets, otherwise NAME.etcd)")),
		tracked(&o.Given.WALDir, b.string(&o.WALDir, "wal-dir", "", "etcd's WAL `directory`, if it is outside the data directory")),
		b.string(&b.in.etcdFile, "config-file", "",
			"etcd's YAML configuration `file`, on a host without systemd; flags default to its settings (default: ETCD_CONFIG_FILE)"),
		b.string(&o.DataCheck, "data-check", "refuse",
			"`refuse|warn`: what to do if etcd's data looks damaged; "+
				"warn starts etcd as its previous member anyway, and leaves it to etcd to accept or reject the data"),
		b.string(&o.EtcdBinary, "etcd-binary", "",
			"etcd's executable `file`, which is asked for its version and is run instead of a package of etcd (default: "+
				"the program that the unit runs, or etcd or etcd2 in PATH)"),
		b.string(&o.EtcdVersion, "etcd-version", "",
			"with the packages of etcd, the minor `version` for a new cluster, such as 3.6; "+
				"otherwise the version of this host's etcd, or \"any\" to join without knowing it"),
		b.bool(&b.in.wrapperPassesEnv, "wrapper-passes-env", false,
			"do not warn if etcd is started by a wrapper that cannot be analyzed; "+
				"this asserts that the wrapper passes the unit's variables to etcd at every start"),
		b.string(&o.PeerProxy, "peer-proxy", "auto",
			"`auto|yes|no`: whether etcd connects to its peers through HTTP_PROXY and HTTPS_PROXY; "+
				"auto means yes if etcd's own unit sets these variables and no otherwise, unless only the opposite choice works"),
		b.string(&o.Landlock, "landlock", "auto",
			"`auto|yes|no`: use Landlock to restrict the command to the access that it needs; "+
				"auto means yes unless a seccomp filter is already active"),
	)
}

func (b flagBuilder) membership() []cli.Flag {
	o := &b.in.options
	return help.Group("Membership",
		b.string(&o.Strategy, "join-strategy", string(joiner.Replace),
			"`prepare|add|replace|prune`: which membership changes this host is allowed to make in order to join"),
		tracked(&o.Given.ClusterSize, b.int(&o.ClusterSize, "cluster-size", joiner.SizeOfDiscovery,
			"maximum `number` of voters; -1 takes it from --hosts or the discovery token, and 0 means no limit")),
		b.string(&o.Learner, "learner", string(joiner.LearnerAuto),
			"`auto|always|never`: whether to join as a learner first; "+
				"auto does so if elastic-etcd promote will run afterwards, or if this is the second member"),
		b.string(&o.StaleData, "stale-data", "archive", "`archive|refuse`: what to do with this host's data if its member has been removed from the cluster"),
		b.list(&o.Unrelated, "unrelated",
			"comma-separated `list` of cluster IDs and URLs to ignore, "+
				"because they are unrelated to this cluster even though they answer at its addresses; the flag can be repeated"),
		b.duration(&o.DeadAfter, "dead-after", time.Minute, "how long a member must be unreachable and make no progress before it is considered dead"),
		b.bool(&o.TrustUnsigned, "trust-unsigned-records", false,
			"in a cluster with authentication but no secret, shorten --dead-after by the downtime that is recorded in the cluster, "+
				"although any user with write access to all keys can forge these records"),
		b.duration(&o.Timeout, "timeout", 5*time.Minute, "maximum total time to wait for other hosts"),
	)
}

// access returns the flags with the credentials for members and the discovery service.
func (b flagBuilder) access() []cli.Flag {
	o := &b.in.options
	return help.Group("TLS and authentication",
		b.string(&o.Client.CA, "cacert", "", "CA `file` to verify https client URLs and the discovery service"),
		b.string(&o.Client.Cert, "cert", "", "client certificate `file` for https client URLs and the discovery service"),
		b.string(&o.Client.Key, "key", "", "private key `file` for --cert"),
		b.string(&o.Peer.CA, "peer-trusted-ca-file", "", "CA `file` to verify https peer URLs (default: --cacert)"),
		b.string(&o.Peer.Cert, "peer-cert-file", "", "client certificate `file` for https peer URLs (default: --cert)"),
		b.string(&o.Peer.Key, "peer-key-file", "", "private key `file` for --peer-cert-file (default: --key)"),
		b.bool(&o.PeerAutoTLS, "peer-auto-tls", false,
			"accept the self-signed certificates that etcd's --peer-auto-tls creates for peer URLs; "+
				"responses from these URLs are treated as unverified"),
		b.string(&o.Login.User, "user", "", "`name` of the etcd user to log in as, if the cluster has authentication enabled; most commands need the root role"),
		b.string(&o.Login.PasswordFile, "password-file", "", "`file` with the password of --user (or set ELASTIC_ETCD_PASSWORD)"),
	)
}

// logging returns the flags of glog, which the original elastic-etcd of 2016 used. The hidden ones
// are accepted for compatibility, and some of them are ignored.
func (b flagBuilder) logging() []cli.Flag {
	o := &b.term.logOptions
	return help.Group("Logging",
		&cli.IntFlag{Name: "v", Destination: &o.Verbosity, Usage: "log `level`: 0 logs decisions, 2 also observations, 6 everything"},
		b.string(&b.in.options.HistoryDir, "history-dir", b.in.hostRoot+statedir.DefaultHistoryDir,
			"`directory` in which decisions are saved for explain, or \"no\" to save none; the default applies only to root"),
		&cli.StringFlag{Name: "log_dir", Destination: &o.Dir, Usage: "also write the log to elastic-etcd.log in this `directory`"},
		&cli.StringFlag{Name: "stderrthreshold", Destination: &o.StderrThreshold, Value: "INFO", Hidden: true},
		&cli.BoolFlag{Name: "logtostderr", Destination: &o.ToStderr, Hidden: true},
		&cli.BoolFlag{Name: "alsologtostderr", Destination: &o.AlsoToStderr, Hidden: true},
		tracked(&o.VModule, &cli.StringFlag{Name: "vmodule", Hidden: true}),
		tracked(&o.BacktraceAt, &cli.StringFlag{Name: "log_backtrace_at", Value: ":0", Hidden: true}),
	)
}

// sources returns the flags that say where to find the members, and how to bootstrap a cluster. Where etcd has an
// equivalent flag, they use its name.
func (b flagBuilder) sources() []cli.Flag {
	o, given := &b.in.options.Sources, &b.in.options.Given
	return help.Group("Where to find the cluster",
		tracked(&given.Source, b.string(&o.DiscoveryURL, "discovery", "", "the cluster's discovery `URL`, as printed by elastic-etcd discovery new")),
		tracked(&given.Source, b.string(&o.Endpoints, "endpoints", "", "comma-separated client `URLs` of running members")),
		tracked(&given.Source, b.string(&o.InitialCluster, "initial-cluster", "",
			"the members, as `name=url[,name=url...]`; "+
				"the cluster is looked for at these URLs, and with --initial-cluster-state=new they are its initial members")),
		b.string(&o.InitialClusterState, "initial-cluster-state", joiner.StateExisting,
			"`new|existing`: new allows the listed members to bootstrap the cluster if it has never existed"),
		b.string(&o.InitialClusterToken, "initial-cluster-token", settings.DefaultClusterToken,
			"cluster `token` for a bootstrap from a list of members; it must be the same on all hosts"),
		tracked(&given.Source, b.string(&o.SRVDomain, "discovery-srv", "",
			"`domain` that has etcd's DNS SRV records (_etcd-server-ssl._tcp, _etcd-server._tcp, and the client records)")),
		b.string(&o.SRVName, "discovery-srv-name", "", "`suffix` of the service names in the SRV records"),
		b.string(&o.SRVServer, "discovery-srv-server", "", "`host:port` of the DNS server to query for the SRV records (default: the system's DNS servers)"),
		tracked(&given.Source, b.string(&o.Command, "discovery-command", "",
			"`command` that prints the members' peer addresses, each as an address (with port 2380 implied), host:port or URL; "+
				"it is run without a shell")),
		tracked(&given.ClientPort, b.int(&o.ClientPort, "client-port", 2379, "client `port` to assume for members of which only the peer URL is known")),
	)
}

// v3Discovery returns the flags for the v3 discovery protocol of etcd 3.6.
func (b flagBuilder) v3Discovery() []cli.Flag {
	o, given := &b.in.options.Sources, &b.in.options.Given
	return help.Group("v3 discovery",
		tracked(&given.Source, b.string(&o.V3.Token, "discovery-token", "", "the cluster's `token` in the v3 discovery protocol (etcd 3.6 and later)")),
		b.string(&o.V3Endpoints, "discovery-endpoints", "", "comma-separated client `URLs` of the etcd cluster that stores the token"),
		b.string(&o.V3.CA, "discovery-cacert", "", "CA `file` to verify https discovery endpoints"),
		b.string(&o.V3.Cert, "discovery-cert", "", "client certificate `file` for discovery endpoints"),
		b.string(&o.V3.Key, "discovery-key", "", "private key `file` for --discovery-cert"),
		b.string(&o.V3.User, "discovery-user", "", "user `name` for the etcd cluster that stores the token"),
		b.string(&o.V3PasswordFile, "discovery-password-file", "", "`file` with the password of --discovery-user (or set ELASTIC_ETCD_DISCOVERY_PASSWORD)"),
		// Hidden, because other users can read a command line. It is accepted because etcd has the
		// same flag.
		&cli.StringFlag{Name: "discovery-password", Destination: &o.V3.Password, Sources: b.variable("discovery-password"), Hidden: true},
		b.bool(&o.V3.InsecureTransport, "discovery-insecure-transport", true,
			"connect without TLS to discovery endpoints that have no scheme, unless TLS files are given"),
		b.bool(&o.V3.InsecureSkipVerify, "discovery-insecure-skip-tls-verify", false, "do not verify the server certificates of discovery endpoints"),
		b.duration(&o.V3.DialTimeout, "discovery-dial-timeout", 2*time.Second, "timeout for connecting to a discovery endpoint"),
		b.duration(&o.V3.RequestTimeout, "discovery-request-timeout", 5*time.Second, "timeout for a request to a discovery endpoint"),
		b.duration(&o.V3.KeepAliveTime, "discovery-keepalive-time", 2*time.Second, "idle time after which a keepalive probe is sent to a discovery endpoint"),
		b.duration(&o.V3.KeepAliveTimeout, "discovery-keepalive-timeout", 6*time.Second, "timeout for the response to a keepalive probe"),
	)
}

// config is a flag of every command that reads the configuration of the host.
func (b flagBuilder) config() cli.Flag {
	return b.string(&b.in.config, "config", "yes", "`yes|no`: take the defaults of all flags from this host's configuration")
}

// unit is a flag of the commands for a host whose etcd runs in a unit.
func (b flagBuilder) unit() cli.Flag {
	return b.unitWithUsage("systemd `unit` that runs etcd; flags default to its settings")
}

func (b flagBuilder) unitWithUsage(usage string) cli.Flag {
	return tracked(&b.in.unitGiven, b.string(&b.in.unit, "unit", "", usage))
}

// format returns -o, which offers text, JSON and these further formats. Any other value is rejected before the command runs.
func (b flagBuilder) format(more ...output.Format) cli.Flag {
	names := []string{string(output.Text), string(output.JSON)}
	for _, f := range more {
		names = append(names, string(f))
	}
	last := len(names) - 1
	return &cli.StringFlag{Name: "o", Destination: (*string)(&b.term.Format), Value: names[0], Usage: "`" + strings.Join(names, "|") + "`: output format",
		Action: func(_ context.Context, _ *cli.Command, chosen string) error {
			if !slices.Contains(names, chosen) {
				return exit.Usagef("-o=%s is not %s or %s", chosen, strings.Join(names[:last], ", "), names[last])
			}
			return nil
		}}
}

// variable is a cli.ValueSource: one variable of an environment.
type variable struct {
	name string
	of   *environ.Vars // a pointer, because the host's configuration is added to the environment after the flags are defined
}

// Lookup returns the value.
func (v variable) Lookup() (string, bool) { return v.of.Lookup(v.name) }

// IsFromEnv makes help pages show the name.
func (v variable) IsFromEnv() bool { return true }

// Key returns the name.
func (v variable) Key() string { return v.name }

// String names the source in messages about a bad value.
func (v variable) String() string { return fmt.Sprintf("environment variable %q", v.name) }

// GoString keeps %#v from printing the whole environment, which may contain a password.
func (v variable) GoString() string { return v.String() }

// variable returns the environment variable of a flag: ELASTIC_ETCD_ followed by the flag's name in
// upper case.
func (b flagBuilder) variable(flag string) cli.ValueSourceChain {
	return cli.NewValueSourceChain(variable{environ.OfFlag(b.prefix + flag), &b.in.env})
}

// readVariables sets each flag that is still unset from its variable.
func readVariables(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PostParse(); err != nil {
			return help.UsageError(err, nil).About(f.Names()[0])
		}
	}
	return nil
}

// ignorePatroniFlag returns --ignore-patroni, a flag of every command that restarts members or enables
// authentication.
func ignorePatroniFlag(to *bool) cli.Flag {
	return &cli.BoolFlag{Name: "ignore-patroni", Destination: to,
		Usage: "continue even if an old version of Patroni might demote its primary, or fail at its next start"}
}

// setDefaults gives the flags of a command that is not on the command line their default values.
func setDefaults(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PreParse(); err != nil {
			return err
		}
	}
	return nil
}
