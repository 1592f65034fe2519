package cli

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// settings is a checked command line.
type settings struct {
	policy     joiner.Policy
	sources    sources
	endpoints  []string
	clientPort int
	client     etcdapi.TLSFiles
	peer       etcdapi.TLSFiles
	own        preflight.Files // TLS files that this host's etcd shows to its peers
	as         etcdapi.Credentials
	etcd       localEtcd
	snapshots  saving // before a removal
	timeout    time.Duration
	history    string // -history-dir
	thorough   bool   // wait for the answer of every address
	noDataDir  string // why the data dir is not known, if this host should have one
	dataDenied bool   // go on without data that this user cannot read
}

// values are the flags of a command line.
type values interface {
	String(name string) string
	Int(name string) int
	Bool(name string) bool
	Duration(name string) time.Duration
	IsSet(name string) bool
}

// readSettings reads the flags of a host that is a member or wants to join.
func (a *app) readSettings(c values) (settings, error) {
	if c.String("name") == "" {
		return settings{}, exit.Usagef("no name: give -name=NAME (or ELASTIC_ETCD_NAME), different on every host")
	}
	return a.readWithoutName(c)
}

// readWithoutName reads the flags of a command that needs no name. Without one there is
// no default data dir.
func (a *app) readWithoutName(c values) (settings, error) {
	s := settings{
		endpoints:  list(c.String("endpoints")),
		clientPort: c.Int("client-port"),
		client:     etcdapi.TLSFiles{CA: c.String("cacert"), Cert: c.String("cert"), Key: c.String("key")},
		peer:       etcdapi.TLSFiles{CA: c.String("peer-trusted-ca-file"), Cert: c.String("peer-cert-file"), Key: c.String("peer-key-file")},
		timeout:    c.Duration("timeout"),
		history:    c.String("history-dir"),
	}
	if s.clientPort < 1 || s.clientPort > 65535 {
		return s, exit.Usagef("-client-port=%d is not a port (1 to 65535)", s.clientPort)
	}
	s.own = preflight.Files(s.peer)
	err := checkLandlock(c)
	if err != nil {
		return s, err
	}
	if s.as, err = a.readCredentials(c); err != nil {
		return s, err
	}
	if s.policy, err = readPolicy(c); err != nil {
		return s, err
	}
	s.snapshots = a.snapshots()
	s.policy.Snapshots = s.snapshots.dir != ""
	if dead := time.Duration(s.policy.DeadAfter); s.timeout <= dead {
		return s, exit.Usagef("-timeout=%s must be longer than -dead-after=%s", s.timeout, dead)
	}
	s.policy.Endpoints = len(s.endpoints) > 0
	if s.sources, err = readSources(c, s); err != nil {
		return s, err
	}
	s.etcd, s.policy.AnyVersion, err = readEtcd(c)
	return s, err
}

func readPolicy(c values) (joiner.Policy, error) {
	p := joiner.Policy{
		Name:      c.String("name"),
		DataDir:   c.String("data-dir"),
		WALDir:    c.String("wal-dir"),
		Size:      c.Int("cluster-size"),
		DeadAfter: joiner.Duration(c.Duration("dead-after")),
		KeepStale: c.String("stale-data") == "refuse",
		Unrelated: list(c.String("unrelated")),
	}
	if err := checkName(p.Name); err != nil {
		return p, err
	}
	if p.DataDir == "" && strings.Contains(p.Name, "/") {
		return p, exit.Usagef("-name=%q has a slash, so NAME.etcd is not a data dir: give -data-dir", p.Name)
	}
	if p.DataDir == "" && p.Name != "" {
		p.DataDir = p.Name + ".etcd" // etcd's own default
	}
	if p.Size < joiner.SizeOfDiscovery {
		return p, exit.Usagef("-cluster-size=%d is not a size (-1: the size of the discovery token, 0: no limit)", p.Size)
	}
	if p.DeadAfter <= 0 {
		return p, exit.Usagef("-dead-after=%s must be longer than zero", p.DeadAfter)
	}
	if s := c.String("stale-data"); s != "archive" && s != "refuse" {
		return p, exit.Usagef("-stale-data=%s is not archive or refuse", s)
	}
	for _, value := range p.Unrelated {
		if err := joiner.CheckUnrelated(value); err != nil {
			return p, exit.Usagef("-unrelated: %w", err)
		}
	}
	check := c.String("data-check")
	if p.LenientData = check == "warn"; !p.LenientData && check != "refuse" {
		return p, exit.Usagef("-data-check=%s is not refuse or warn", check)
	}
	var err error
	if p.Strategy, err = joiner.ParseStrategy(c.String("join-strategy")); err != nil {
		return p, exit.Usagef("-join-strategy: %w", err)
	}
	if p.Learner, err = joiner.ParseLearnerMode(c.String("learner")); err != nil {
		return p, exit.Usagef("-learner: %w", err)
	}
	p.Defaulted = !c.IsSet("initial-advertise-peer-urls")
	p.Announces = c.String("initial-advertise-peer-urls") != defaultPeerURL
	if p.PeerURLs, err = joiner.PeerURLs(list(c.String("initial-advertise-peer-urls"))); err != nil {
		return p, exit.Usagef("-initial-advertise-peer-urls: %w", err)
	}
	return p, nil
}

func checkName(name string) error {
	switch {
	case strings.ContainsAny(name, ",="):
		return exit.Usagef("-name=%q: etcd does not support a comma or an equals sign in a name", name)
	case len(name) > 255:
		return exit.Usagef("-name: the name has %d bytes, at most 255 are possible", len(name))
	}
	return nil
}

// readEtcd decides how to find out the version of this host's etcd.
func readEtcd(c values) (e localEtcd, anyVersion bool, err error) {
	version, binary := c.String("etcd-version"), c.String("etcd-binary")
	switch {
	case version == "any":
		return localEtcd{told: true}, true, nil
	case version != "":
		if e.version, err = etcdapi.ParseRelease(version); err != nil {
			return e, false, exit.Usagef("-etcd-version: %w", err)
		}
		e.told = true
	case binary != "":
		if _, err := os.Stat(binary); err != nil {
			return e, false, exit.Usagef("-etcd-binary: %w", err)
		}
		if e.binary, err = filepath.Abs(binary); err != nil {
			return e, false, exit.Usagef("-etcd-binary: %w", err)
		}
	}
	return e, false, nil
}

// list splits a comma-separated flag.
func list(s string) []string {
	var items []string
	for _, item := range strings.Split(s, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
