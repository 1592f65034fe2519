// Package settings validates the global flags. It turns them into the policy for package joiner, and into the
// configuration of the connections to the cluster and its discovery sources. Package confload first fills in the values
// that the operator has not given.
//
// Options are the flags as they were given, and Settings are the result. Read fills in only what follows from the
// flags. The fields that describe etcd's unit, the secret or the next start are set afterwards by package confload, and
// those that say how a command observes the cluster are set by that command.
//
// A discovery source says where the cluster is, as --hosts or --discovery does. At most one source may also bootstrap
// the cluster, and the others are hints, which only supply addresses. The cluster's settings are those that "config
// set" stores once for all hosts. The secret is shared by all hosts. A rotation replaces it: the secret file has two
// secrets until the old one is dropped, and a dropped secret is ignored from then on.
package settings

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/literal"
	"github.com/sttts/elastic-etcd/joiner"
)

// Settings are the validated Options.
type Settings struct {
	Policy     joiner.Policy
	Sources    Sources
	Endpoints  []string // client URLs from --endpoints
	ClientPort int
	Identity
	TLS
	EtcdConf             etcdconf.Config  // etcd's settings, with the derived ones
	OwnClientURLs        []string         // the client URLs that etcd advertises, if known
	Next                 startcheck.Etcd  // the etcd that is about to start; zero if the command starts none
	Derived              []joiner.Setting // the settings that elastic-etcd adds to etcd's, such as its URLs
	Warnings             []string         // errors that do not prevent a host with data from starting
	Credentials          etcdapi.Credentials
	Etcd                 etcdbin.Source // how to find the version of this host's etcd
	EtcdBinary           string         // --etcd-binary, as an absolute path
	EtcdVersion          string         // --etcd-version
	Backup               backup.Config
	Bucket               bucket.Config // how to log in to the bucket of the token or of the snapshots
	Timeout              time.Duration
	HistoryDir           string
	LastStart            statedir.LastStart
	Mounts               statedir.MountRecord
	Unmounted            *joiner.Unmounted // the disk of the data, if it was missing when the settings were derived
	UnmountedSnapshots   string            // with Policy.WhenEmpty, the same for the mount point of the snapshots
	PlaceholderReason    string            // only for setup: why the host list or this host's address is not known yet
	UnderSystemd         bool              // systemd runs etcd's unit, and answers this process
	Config               *conffile.Config  // the host's configuration, or nil if the command does not use it
	Installed            *conffile.Config  // for a start, the host's files even in that case, or nil
	SyntaxErrors         []string          // mistyped lines in the files of the unit
	Ignored              []string          // settings of this member that another setting overrides
	StartWarnings        []string          // warnings about how etcd is started, which may be intentional
	CipherSuites         []uint16          // etcd's --cipher-suites
	WaitsForAllAddresses bool              // when querying the cluster, wait for an answer from every address
	Patient              bool              // give slow members more time, and wait once for addresses that are no member's
	Diagnoses            bool              // observe again if this host's etcd crashes during an observation
	Rejoins              bool              // find the cluster as the start after an archiving of the data would
	NoDataDir            string            // why the data dir is unknown, if this host should have one
	DeclinesAuth         bool              // --auth=no
	Prioritized          bool              // --priority=yes
	PeerProxy            proxyenv.Mode     // --peer-proxy
	TrustsUnsigned       bool              // --trust-unsigned-records
	CheckAddress         func() error      // fails if a host without data would now derive another address; may be nil
	AddressToReturnTo    netip.Addr        // an address that the running member had to give up, and that the host now has again
	SkipsDeniedData      bool              // continue without the data dir if this user may not read it
	ActsFromElsewhere    bool              // the peer URLs select the member, even if it runs on another machine
	FindsSuccessor       bool              // without data, read the successor record even without --group; never set for a start

	Cluster conffile.Cluster // the cluster's settings, which the fields above include
	// BootstrapsAfterReinstall means that the host's own settings allow a bootstrap from a list. A permit does not
	// count, because it is not installed again. Like HostValues, it is set only for a start.
	BootstrapsAfterReinstall bool
	// HostValues says what each setting that the cluster can hold is at the next start, and why. It is nil for other purposes.
	HostValues map[clusterconf.Name]clusterconf.HostValue
}

// AwaitsConfirmation reports whether the recipient or the bucket of the snapshots comes from a copy of the cluster's
// settings that may be outdated.
func (s Settings) AwaitsConfirmation() bool {
	own := s.Cluster.Copy
	directsUploads := own.Values[clusterconf.Recipient] != "" || own.Values[clusterconf.Bucket] != ""
	return directsUploads && !own.Confirmed
}

// KeyCopy returns this host's copy of elastic-etcd's own keys.
func (s Settings) KeyCopy() backup.KeyCopy {
	return backup.KeyCopy{Dir: statedir.KeysDir(s.HistoryDir), DataDir: s.Policy.DataDir}
}

// PeersFile returns this host's record of the members.
func (s Settings) PeersFile() statedir.PeersFile {
	return statedir.PeersFileOf(s.HistoryDir, s.Policy.DataDir)
}

// RecordedStart is like the field LastStart, which only the settings of a start have.
func (s Settings) RecordedStart() statedir.LastStart {
	if s.LastStart.File() != "" {
		return s.LastStart
	}

	unit := ""
	if s.UnderSystemd {
		unit = s.Policy.Unit
	}
	return statedir.ReadLastStart(statedir.HistoryDir(s.HistoryDir), unit, s.Policy)
}

// StartFile returns the record of the last start of etcd's unit.
func (s Settings) StartFile() statedir.StartFile {
	if !s.UnderSystemd { // with --root, many hosts may share one unit name
		return ""
	}
	return statedir.StartFileOf(s.HistoryDir, s.Policy.Unit)
}

// LastRunningEtcd returns the version that this host's member has last reported, or "" if --etcd-version has changed since.
func (s Settings) LastRunningEtcd() string {
	record := s.PeersFile().Read()
	if record.ConfiguredEtcd != s.EtcdVersion {
		return ""
	}
	return record.RunningEtcd
}

// TLS are the certificates of a command and of this host's etcd.
type TLS struct {
	Client             etcdapi.TLSFiles    // for requests to client ports
	Peer               etcdapi.TLSFiles    // for requests to peer ports
	OwnCerts           preflight.Files     // the TLS files that this host's etcd presents to its peers
	PeerAutoTLS        bool                // the peer ports have self-signed certificates
	Dialer             *etcdapi.PeerDialer // how this host's etcd connects to its peers; nil unless it is about to start
	BalancerName       string              // the first of --cert-names, by which the applications of a group connect
	ClientTLS, PeerTLS *tls.Config         // signed in memory; if nil, Client and Peer are read
	OwnCAFiles         []string            // the files with a CA that etcd and this command trust in addition to the secret
}

// Read validates the options of a host that is a member or wants to join. root is the directory
// that contains /etc, or "" for /.
func Read(o Options, env environ.Vars, root string) (Settings, error) {
	if o.Name == "" {
		return Settings{}, exit.With(exit.CodeUsage, ErrNoName).About("name")
	}
	return ReadUnnamed(o, env, root)
}

// ReadUnnamed is like Read, for a command that needs no member name. Without a name there is no
// default data dir.
func ReadUnnamed(o Options, env environ.Vars, root string) (Settings, error) {
	o.guardFiles()
	s := Settings{
		Endpoints:      o.endpoints(),
		ClientPort:     o.Sources.ClientPort,
		Client:         o.Client,
		Peer:           o.peerFiles(),
		PeerAutoTLS:    o.PeerAutoTLS,
		SecretMode:     o.Fleet.secretMode(),
		OwnClientURLs:  o.OwnClientURLs,
		Bucket:         bucket.Config{Env: env, Root: root},
		Timeout:        o.Timeout,
		HistoryDir:     o.HistoryDir,
		TrustsUnsigned: o.TrustUnsigned,
	}
	if s.ClientPort < 1 || s.ClientPort > 65535 {
		return s, exit.Usagef("--client-port=%d is not a port (1 to 65535)", s.ClientPort).About("client-port")
	}

	if err := cmp.Or(CheckYesOrNo("auth", o.Auth), CheckYesOrNo("priority", o.Priority), CheckYesOrNo("pre-vote", o.PreVote)); err != nil {
		return s, err
	}

	s.DeclinesAuth = o.Auth == "no"
	s.Prioritized = o.Priority == "yes"
	s.OwnCerts = preflight.Files(o.Peer)
	err := CheckLandlock(o.Landlock)
	if err != nil {
		return s, err
	}

	if s.PeerProxy, err = readPeerProxy(o.PeerProxy); err != nil {
		return s, err
	}

	if s.Credentials, err = o.Login.Credentials(env); err != nil {
		return s, err
	}

	if s.Policy, err = readPolicy(o); err != nil {
		return s, err
	}

	s.Backup = backup.ReadConfig(env)
	s.Backup.Token = o.Sources.DiscoveryURL
	s.Backup.TimerEnabled = backup.TimerEnabledAt(root)
	s.Policy.Snapshots = s.Backup.BeforeRemoval().Dir != ""

	if s.Timeout, err = timeoutBeyond(o.Timeout, time.Duration(s.Policy.DeadAfter)); err != nil {
		return s, err
	}

	s.Policy.DropsV2 = env.Get("ETCD_V2_DEPRECATION") == SkipV2Check
	s.Policy.Endpoints = len(s.Endpoints) > 0
	if d := o.Fleet.Compaction; d != 0 && d < time.Second {
		return s, exit.Usagef("--auto-compaction=%s is shorter than a second; use 0 to leave compaction to etcd's own settings", d).About("auto-compaction")
	}

	if err := s.addSources(o); err != nil {
		return s, err
	}

	s.EtcdVersion = o.EtcdVersion
	s.Etcd, s.Policy.AnyVersion, err = ReadEtcd(o)
	s.EtcdBinary = s.Etcd.Binary
	return s, err
}

// timeoutBeyond extends the default timeout, because a value that nobody has chosen must not keep etcd down.
func timeoutBeyond(timeout, deadAfter time.Duration) (time.Duration, error) {
	switch {
	case timeout > deadAfter:
		return timeout, nil
	case timeout == defaultTimeout:
		return timeout + deadAfter, nil
	}
	return timeout, exit.Usagef("--timeout=%s must be longer than --dead-after=%s", timeout, deadAfter).About("timeout", "dead-after")
}

// addSources reads the discovery sources. After repair --join, a host must only join the restored cluster that the
// operator has named. So none of its sources may bootstrap a cluster, until the operator configures other sources.
func (s *Settings) addSources(o Options) (err error) {
	digest := sourcesDigest(o)
	hasToken := o.Sources.DiscoveryURL+o.Sources.V3.Token != ""
	o.Sources.whenEmpty = o.Fleet.BootstrapWhenEmpty && !hasToken // CheckWhenEmpty rejects both for a start
	if record := s.PeersFile().Read(); record.Restored && record.Source == digest {
		o.Sources = o.Sources.withoutBootstrap()
		s.Policy = joiningRestored(s.Policy, record)
	}

	o.Sources.fromHosts = o.Fleet.Hosts != ""
	if s.Sources, err = readSources(o.Sources, *s); err != nil {
		return err
	}

	s.Sources.Digest = digest
	s.Sources.InitialMembers = o.InitialMembers()
	s.Sources.HasToken = hasToken
	s.Sources.IsWhenEmptyFlag = o.Sources.whenEmpty
	s.Policy.WhenEmpty = s.Sources.InitialList != nil
	return nil
}

// CheckYesOrNo returns an error unless the value of a flag is "yes", "no" or empty.
func CheckYesOrNo(flag, value string) error {
	if value != "" && value != "yes" && value != "no" {
		return exit.Usagef("--%s=%s is not yes or no: %s", flag, value, literal.Switch(value, "yes", "no")).About(flag)
	}
	return nil
}

// ReadEtcd returns how to find the version of this host's etcd. anyVersion is true for --etcd-version=any, which turns
// the version checks off.
func ReadEtcd(o Options) (e etcdbin.Source, anyVersion bool, err error) {
	version, binary := o.EtcdVersion, o.EtcdBinary
	switch {
	case version == "any":
		return etcdbin.Source{Given: true}, true, nil
	case version != "":
		if e.Version, err = etcdapi.ParseRelease(version); err != nil {
			return e, false, exit.Usagef("--etcd-version: %w", err).About("etcd-version")
		}
		e.Given = true
	case binary != "":
		if _, err := os.Stat(binary); err != nil {
			return e, false, exit.Usagef("--etcd-binary: %w", err).About("etcd-binary")
		}
		if e.Binary, err = filepath.Abs(binary); err != nil {
			return e, false, exit.Usagef("--etcd-binary: %w", err).About("etcd-binary")
		}
	}

	return e, false, nil
}

// SkipV2Check is the value of etcd's --v2-deprecation that lets 3.6 start even if its data has v2 keys.
const SkipV2Check = "write-only-skip-check"

// BootstrapConfig returns the configuration that etcd would get as an initial member. Checks that run before the decision
// use it in place of the real configuration, which is not known yet.
func (s Settings) BootstrapConfig() joiner.EtcdConfig {
	p, token := s.Policy, s.Sources.Bootstrap.Token
	if p.WhenEmpty {
		token = joiner.SampleToken
	}
	return joiner.EtcdConfig{
		Name:                     p.Name,
		DataDir:                  p.DataDir,
		WALDir:                   p.WALDir,
		InitialAdvertisePeerURLs: p.PeerURLs,
		InitialCluster:           []joiner.Peer{{Name: p.Name, URLs: p.PeerURLs}},
		InitialClusterState:      joiner.StateNew,
		InitialClusterToken:      token,
		More:                     s.Derived,
	}
}

// CheckWrapper returns an error if this host has no data, and must not get any through the script or the container that
// starts its etcd. A member with data passes, because it resumes whatever settings it gets. So does a host whose data
// directory this user cannot read.
func (s Settings) CheckWrapper() error {
	_, err := os.ReadDir(filepath.Join(s.Policy.DataDir, "member"))
	if errors.Is(err, fs.ErrPermission) || datadir.HasData(s.Policy.DataDir, s.Policy.WALDir) {
		return nil
	}
	return s.EtcdConf.CheckFirstStart(s.BootstrapConfig())
}

// ReadOnly returns the settings for a command that changes nothing. Such a command waits for every
// member to answer. It can run on any machine, so an etcd on localhost may belong to another cluster. The default peer
// URL is therefore not probed if the cluster is identified by --endpoints, or by the secret together with another
// discovery source.
func (s Settings) ReadOnly() Settings {
	s.WaitsForAllAddresses = true
	hasSource := s.Sources.Bootstrap.Flag != "" || len(s.Sources.Hints) > 0
	findsBySecret := s.SecretMode == SecretIssues && hasSource
	namesCluster := len(s.Endpoints) > 0 || findsBySecret
	if namesCluster && !s.Policy.Announces {
		s.Policy.PeerURLs = nil
	}
	return s
}

// CheckLandlock rejects an unknown value of --landlock. It is called for commands without a sandbox,
// too.
func CheckLandlock(mode string) error {
	switch mode {
	case "", "auto", "yes", "no":
		return nil
	}
	return exit.Usagef("--landlock=%s is not auto, yes or no", mode).About("landlock")
}

// CheckPackages returns an error if an upgrade could not make the unit run a package of etcd.
func (s Settings) CheckPackages() error {
	if err := s.EtcdConf.CheckBinary(); err != nil || s.EtcdBinary == "" {
		return err
	}
	return fmt.Errorf("--etcd-binary names %s, which would run in place of the package: remove ELASTIC_ETCD_ETCD_BINARY from the configuration", s.EtcdBinary)
}

// ErrNoName means that nothing names this host's member.
var ErrNoName = errors.New("no name: give --name=NAME (or ELASTIC_ETCD_NAME), different on every host")
