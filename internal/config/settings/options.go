package settings

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// DefaultPeerURL is etcd's default for --initial-advertise-peer-urls. It does not identify this
// host.
const DefaultPeerURL = "http://localhost:2380"

// Options are the global flags as they were given, before validation. They describe this host and
// its cluster. Table explains each of them.
type Options struct {
	Name, PeerURLs          string
	DataDir, WALDir         string
	DataCheck               string
	EtcdBinary, EtcdVersion string
	Auth                    string
	PeerProxy               string
	Landlock                string
	Priority, PreVote       string
	EtcdFile                string // --config-file
	WrapperPassesEnv        bool

	Sources SourceOptions
	Fleet   FleetOptions

	Strategy, Learner    string
	ClusterSize          int
	StaleData, Unrelated string
	DeadAfter, Timeout   time.Duration
	TrustUnsigned        bool

	Client, Peer etcdapi.TLSFiles // for the client ports and the peer ports of the members
	PeerAutoTLS  bool
	Login        Login
	HistoryDir   string

	Export   bool
	Requires string

	// OwnClientURLs are the client URLs that this host's etcd advertises, if its unit is known.
	OwnClientURLs []string

	Given Given
}

// Given records which flags were set explicitly, for those where that matters even if the value is
// the default.
type Given struct {
	Name, PeerURLs, DataDir, WALDir, ClientPort, ClusterSize bool
	// Source is true for any flag that says where the cluster is.
	Source bool
}

// SourceOptions are the flags that say where the cluster is, and how it is bootstrapped.
type SourceOptions struct {
	DiscoveryURL, Endpoints, Command string
	ClientPort                       int
	fromHosts                        bool // InitialCluster is derived from --hosts
	whenEmpty                        bool // --bootstrap-when-empty applies

	// ResolveHosts resolves the names again, and returns the current value of InitialCluster. It is nil unless a name in
	// --hosts may stand for a group of hosts.
	ResolveHosts func(context.Context) (string, error)

	InitialCluster, InitialClusterState, InitialClusterToken string
	SRVDomain, SRVName, SRVServer                            string

	// V3 configures the discovery protocol of etcd 3.6. The struct is not ready for use: the endpoints and the
	// password file are in the two fields below, and its User may still be NAME:PASSWORD.
	V3                          discovery.V3Config
	V3Endpoints, V3PasswordFile string
}

// FleetOptions are the flags that are the same on all hosts. Package confload derives each host's name, URLs and
// certificates from them.
type FleetOptions struct {
	SecretFile, Address, Hosts string
	SigningSecretFile          string // ignored if SecretFile is set
	New, Group                 bool
	BootstrapWhenEmpty         bool
	CloseHTTP                  bool
	TLSDir, CertNames          string
	CertLifetime, Compaction   time.Duration
	// Draft replaces the content of the secret file until setup or adopt has installed that file.
	Draft *secret.Source
}

// ReadSecret returns the secret, or the zero value if there is none.
func (f FleetOptions) ReadSecret() (secret.Source, error) {
	switch {
	case f.Draft != nil:
		return *f.Draft, nil
	case f.SecretPath() == "":
		return secret.Source{}, nil
	}
	cas, err := secret.ReadFile(f.SecretPath())
	return secret.Source{Name: f.SecretPath(), CAs: cas}, err
}

// SecretPath returns the file with the secret, whatever the secret is used for, or "".
func (f FleetOptions) SecretPath() string { return cmp.Or(f.SecretFile, f.SigningSecretFile) }

// SignsOnly reports whether the secret only signs elastic-etcd's records, and has no effect on etcd's settings.
func (f FleetOptions) SignsOnly() bool { return f.secretMode() == SecretSigns }

// Given reports whether --secret-file, --address or --hosts is set. Each of them makes elastic-etcd derive etcd's
// settings.
func (f FleetOptions) Given() bool { return f.SecretFile != "" || f.Address != "" || f.Hosts != "" }

// Login is the user of an etcd with auth enabled. User is NAME or, as for etcdctl, NAME:PASSWORD.
type Login struct{ User, PasswordFile string }

// Files returns the files that a command reads to reach the cluster and its sources.
func (o Options) Files() (files []string) {
	for _, option := range o.Table("") {
		if option.IsAccessFile {
			files = append(files, *option.Value.(Field[string]).To)
		}
	}
	return files
}

// WithoutDeadAfter returns the options for a command that never declares a member dead, so that its
// --timeout may be shorter than the --dead-after configured on the host.
func (o Options) WithoutDeadAfter() Options {
	o.DeadAfter = time.Nanosecond
	return o
}

// ForToken returns the options for inspecting a discovery token, on a host that need not be a
// member. If url is not empty, it replaces the token that the flags give.
func (o Options) ForToken(url string) Options {
	o.Name = ""
	o.PeerURLs = DefaultPeerURL
	o.EtcdVersion = "any"
	o.Given.Name, o.Given.PeerURLs = false, false
	o.Sources.InitialClusterState = joiner.StateExisting
	if url != "" {
		o.Sources.DiscoveryURL = url
		o.Sources.V3.Token = ""
		o.Sources.V3Endpoints = ""
	}
	return o.WithoutDeadAfter()
}

// DataDirOrDefault returns the data dir, which defaults to NAME.etcd as in etcd. It returns "" if
// there is no name either.
func (o Options) DataDirOrDefault() string {
	if o.DataDir == "" && o.Name != "" {
		return o.Name + ".etcd"
	}
	return o.DataDir
}

// SplitList splits the value of a flag at commas and line breaks. It trims spaces and drops empty items.
func SplitList(s string) []string {
	var items []string
	for item := range strings.SplitSeq(format.OneLineList(s), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// guardFiles prevents a user who can replace one of the files with a link from making root read a file that the user
// cannot read. Root might otherwise send a line of that file to the members as a password.
func (o Options) guardFiles() {
	for _, file := range o.Files() {
		path, err := filepath.Abs(file)
		if file == "" || err != nil || strings.HasPrefix(path, "/dev/fd/") { // /dev/fd has files that the caller opened
			continue
		}
		if _, changeable := errors.AsType[*boundedfile.Changeable](boundedfile.OnlyRoot("/", path)); changeable {
			boundedfile.ReadWith(file, account.Open)
		}
	}
}
