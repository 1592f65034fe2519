package cli

import (
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) text(name, value, usage string) *cli.StringFlag {
	return &cli.StringFlag{Name: name, Value: value, Usage: usage, Sources: a.variable(name)}
}

// defaultPeerURL is etcd's own default. It does not identify this host.
const defaultPeerURL = "http://localhost:2380"

// decisionFlags are the flags that a decision depends on. Many have the names, defaults
// and variables of the tool of 2016.
func (a *app) decisionFlags() []cli.Flag {
	return slices.Concat(a.hostFlags(), a.sourceFlags(), a.membershipFlags(), a.accessFlags(), a.etcd3Flags())
}

func (a *app) hostFlags() []cli.Flag {
	return group("This host",
		a.text("name", "", "`name` of this member, unique in the cluster"),
		a.text("initial-advertise-peer-urls", defaultPeerURL, "peer `URLs` of this host, comma-separated"),
		a.text("data-dir", "", "data `directory` of etcd (default: NAME.etcd)"),
		a.text("wal-dir", "", "WAL `directory` of etcd, if it is not in the data directory"),
		a.text("data-check", "refuse", "`refuse|warn`: what to do if the data looks damaged; warn starts etcd as the member that it was, and etcd decides"),
		a.text("etcd-binary", "", "etcd `file` to ask for its version (default: the program of the unit, or etcd or etcd2 in PATH)"),
		a.text("etcd-version", "", "`version` of this host's etcd; any: join without knowing it"),
		a.landlockFlag(),
	)
}

func (a *app) membershipFlags() []cli.Flag {
	return group("Membership",
		a.text("join-strategy", string(joiner.Replace), "`prepare|add|replace|prune`: what this host may change to join"),
		&cli.IntFlag{Name: "cluster-size", Value: joiner.SizeOfDiscovery, Usage: "maximum `number` of voters (-1: the size of the discovery token, 0: no limit)", Sources: a.variable("cluster-size")},
		a.text("learner", string(joiner.LearnerAuto), "`auto|always|never`: join as a learner first; auto does if elastic-etcd promote follows, and for the second member"),
		a.text("stale-data", "archive", "`archive|refuse`: what to do with the data of a member that the cluster removed"),
		a.text("unrelated", "", "`list` of cluster IDs and URLs, comma-separated, that have nothing to do with this cluster, though they are at its addresses"),
		a.span("dead-after", time.Minute, "how long a member must be silent and stalled to be dead"),
		a.span("timeout", 5*time.Minute, "total time to wait for others"),
	)
}

// accessFlags are the credentials for members and the discovery service.
func (a *app) accessFlags() []cli.Flag {
	return group("TLS and authentication",
		a.text("cacert", "", "CA `file` to verify https client URLs and the discovery service"),
		a.text("cert", "", "client certificate `file` for https client URLs and the discovery service"),
		a.text("key", "", "key `file` of -cert"),
		a.text("peer-trusted-ca-file", "", "CA `file` to verify https peer URLs (default: -cacert)"),
		a.text("peer-cert-file", "", "client certificate `file` for https peer URLs (default: -cert)"),
		a.text("peer-key-file", "", "key `file` of -peer-cert-file (default: -key)"),
		a.text("user", "", "`name` of an etcd user with the role root, if the cluster has authentication enabled"),
		a.text("password-file", "", "`file` with the password of -user (or set ELASTIC_ETCD_PASSWORD)"),
	)
}

// printFlags are the flags of the default command alone.
func (a *app) printFlags() []cli.Flag {
	return group("Output",
		&cli.StringFlag{Name: "o", Value: "env", Usage: "`env|dropin|flags|json`: output format", Local: true},
		&cli.BoolFlag{Name: "export", Usage: "with -o env: put export before each line", Sources: a.variable("export"), Local: true},
		&cli.StringFlag{Name: "requires", Value: "yes", Usage: "`yes|no`: with -o dropin: require elastic-etcd.service", Sources: a.variable("requires"), Local: true},
	)
}

// loggingFlags are those of glog, which the tool of 2016 used. The hidden ones are
// accepted, some without effect.
func (a *app) loggingFlags() []cli.Flag {
	return group("Log",
		&cli.IntFlag{Name: "v", Usage: "log `level`: 0 decisions, 2 observations, 6 everything"},
		a.text("history-dir", rootHistory, "keep decisions in this `directory`, for explain; no: keep none. Only root uses the default"),
		&cli.StringFlag{Name: "log_dir", Usage: "also write the log to elastic-etcd.log in this `directory`"},
		&cli.StringFlag{Name: "stderrthreshold", Value: "INFO", Hidden: true},
		&cli.BoolFlag{Name: "logtostderr", Hidden: true},
		&cli.BoolFlag{Name: "alsologtostderr", Hidden: true},
		&cli.StringFlag{Name: "vmodule", Hidden: true},
		&cli.StringFlag{Name: "log_backtrace_at", Value: ":0", Hidden: true},
	)
}
