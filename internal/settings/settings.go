// Package settings checks the global flags, and turns them into the policy of a decision and the
// connections of a run.
package settings

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/backup"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// Settings is a checked command line.
type Settings struct {
	Policy          joiner.Policy
	Sources         sources
	Endpoints       []string
	ClientPort      int
	Client          etcdapi.TLSFiles
	Peer            etcdapi.TLSFiles
	OwnCerts        preflight.Files // TLS files that this host's etcd shows to its peers
	Credentials     etcdapi.Credentials
	Etcd            etcdbin.Source
	Snapshots       backup.Store // before a removal
	Timeout         time.Duration
	HistoryDir      string // -history-dir
	Thorough        bool   // wait for the answer of every address
	NoDataDir       string // why the data dir is not known, if this host should have one
	SkipsDeniedData bool   // go on without data that this user cannot read
}

// Read checks the options of a host that is a member or wants to join. root is the
// directory with /etc, "" for /.
func Read(o Options, env environ.Vars, root string) (Settings, error) {
	if o.Name == "" {
		return Settings{}, exit.Usagef("no name: give -name=NAME (or ELASTIC_ETCD_NAME), different on every host").About("name")
	}
	return ReadUnnamed(o, env, root)
}

// ReadUnnamed reads the flags of a command that needs no name. Without one there is
// no default data dir.
func ReadUnnamed(o Options, env environ.Vars, root string) (Settings, error) {
	s := Settings{
		Endpoints:  SplitList(o.Sources.Endpoints),
		ClientPort: o.Sources.ClientPort,
		Client:     o.Client,
		Peer:       o.Peer,
		Timeout:    o.Timeout,
		HistoryDir: o.HistoryDir,
	}
	if s.ClientPort < 1 || s.ClientPort > 65535 {
		return s, exit.Usagef("-client-port=%d is not a port (1 to 65535)", s.ClientPort).About("client-port")
	}
	s.OwnCerts = preflight.Files(s.Peer)
	err := CheckLandlock(o.Landlock)
	if err != nil {
		return s, err
	}
	if s.Credentials, err = o.Login.Credentials(env); err != nil {
		return s, err
	}
	if s.Policy, err = readPolicy(o); err != nil {
		return s, err
	}
	s.Snapshots = backup.BeforeRemoval(env, root)
	s.Policy.Snapshots = s.Snapshots.Dir != ""
	if dead := time.Duration(s.Policy.DeadAfter); s.Timeout <= dead {
		return s, exit.Usagef("-timeout=%s must be longer than -dead-after=%s", s.Timeout, dead).About("timeout", "dead-after")
	}
	s.Policy.DropsV2 = env.Get("ETCD_V2_DEPRECATION") == SkipV2Check
	s.Policy.Endpoints = len(s.Endpoints) > 0
	if s.Sources, err = readSources(o.Sources, s); err != nil {
		return s, err
	}
	s.Etcd, s.Policy.AnyVersion, err = ReadEtcd(o)
	return s, err
}

func readPolicy(o Options) (joiner.Policy, error) {
	p := joiner.Policy{
		Name:      o.Name,
		DataDir:   o.DataDir,
		WALDir:    o.WALDir,
		Size:      o.ClusterSize,
		DeadAfter: joiner.Duration(o.DeadAfter),
		KeepStale: o.StaleData == "refuse",
		Unrelated: SplitList(o.Unrelated),
	}
	if err := checkName(p.Name); err != nil {
		return p, err
	}
	if p.DataDir == "" && strings.Contains(p.Name, "/") {
		return p, exit.Usagef("-name=%q has a slash, so NAME.etcd is not a data dir: give -data-dir", p.Name).About("name", "data-dir")
	}
	p.DataDir = o.DataDirOrDefault()
	if p.Size < joiner.SizeOfDiscovery {
		return p, exit.Usagef("-cluster-size=%d is not a size (-1: the size of the discovery token, 0: no limit)", p.Size).About("cluster-size")
	}
	if p.DeadAfter <= 0 {
		return p, exit.Usagef("-dead-after=%s must be longer than zero", p.DeadAfter).About("dead-after")
	}
	if s := o.StaleData; s != "archive" && s != "refuse" {
		return p, exit.Usagef("-stale-data=%s is not archive or refuse", s).About("stale-data")
	}
	for _, value := range p.Unrelated {
		if err := joiner.CheckUnrelated(value); err != nil {
			return p, exit.Usagef("-unrelated: %w", err).About("unrelated")
		}
	}
	check := o.DataCheck
	if p.LenientData = check == "warn"; !p.LenientData && check != "refuse" {
		return p, exit.Usagef("-data-check=%s is not refuse or warn", check).About("data-check")
	}
	var err error
	if p.Strategy, err = joiner.ParseStrategy(o.Strategy); err != nil {
		return p, exit.Usagef("-join-strategy: %w", err).About("join-strategy")
	}
	if p.Learner, err = joiner.ParseLearnerMode(o.Learner); err != nil {
		return p, exit.Usagef("-learner: %w", err).About("learner")
	}
	p.Defaulted = !o.Given.PeerURLs
	p.Announces = o.PeerURLs != DefaultPeerURL
	if p.PeerURLs, err = joiner.PeerURLs(SplitList(o.PeerURLs)); err != nil {
		return p, exit.Usagef("-initial-advertise-peer-urls: %w", err).About("initial-advertise-peer-urls")
	}
	return p, nil
}

func checkName(name string) error {
	switch {
	case strings.ContainsAny(name, ",="):
		return exit.Usagef("-name=%q: etcd does not support a comma or an equals sign in a name", name).About("name")
	case len(name) > 255:
		return exit.Usagef("-name: the name has %d bytes, at most 255 are possible", len(name)).About("name")
	}
	return nil
}

// ReadEtcd decides how to find out the version of this host's etcd.
func ReadEtcd(o Options) (e etcdbin.Source, anyVersion bool, err error) {
	version, binary := o.EtcdVersion, o.EtcdBinary
	switch {
	case version == "any":
		return etcdbin.Source{Given: true}, true, nil
	case version != "":
		if e.Version, err = etcdapi.ParseRelease(version); err != nil {
			return e, false, exit.Usagef("-etcd-version: %w", err).About("etcd-version")
		}
		e.Given = true
	case binary != "":
		if _, err := os.Stat(binary); err != nil {
			return e, false, exit.Usagef("-etcd-binary: %w", err).About("etcd-binary")
		}
		if e.Binary, err = filepath.Abs(binary); err != nil {
			return e, false, exit.Usagef("-etcd-binary: %w", err).About("etcd-binary")
		}
	}
	return e, false, nil
}

// SplitList splits a comma-separated flag.
func SplitList(s string) []string {
	var items []string
	for _, item := range strings.Split(s, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// SkipV2Check is the value of etcd's --v2-deprecation with which 3.6 starts on keys of the API v2.
const SkipV2Check = "write-only-skip-check"

// FounderConfig returns the longest configuration that etcd may get, as far as it is known now:
// that of a founder.
func (s Settings) FounderConfig() joiner.EtcdConfig {
	p := s.Policy
	return joiner.EtcdConfig{
		Name: p.Name, DataDir: p.DataDir, WALDir: p.WALDir,
		InitialAdvertisePeerURLs: p.PeerURLs,
		InitialCluster:           []joiner.Peer{{Name: p.Name, URLs: p.PeerURLs}},
		InitialClusterState:      joiner.StateNew,
		InitialClusterToken:      s.Sources.Founding.Token,
	}
}

// ReadOnly returns the settings of a command that changes nothing. It waits for every
// member. If -endpoints names the cluster, it does not also ask an etcd at the default
// URL of this host.
func (s Settings) ReadOnly() Settings {
	s.Thorough = true
	if len(s.Endpoints) > 0 && !s.Policy.Announces {
		s.Policy.PeerURLs = nil
	}
	return s
}

// CheckLandlock rejects an unknown mode, also where no command is confined.
func CheckLandlock(mode string) error {
	switch mode {
	case "", "auto", "yes", "no":
		return nil
	}
	return exit.Usagef("-landlock=%s is not auto, yes or no", mode).About("landlock")
}
