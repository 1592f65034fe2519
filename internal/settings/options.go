package settings

import (
	"time"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// DefaultPeerURL is etcd's own default. It does not identify this host.
const DefaultPeerURL = "http://localhost:2380"

// Options are the global flags as they were given, before any check. They describe this host and
// its cluster.
type Options struct {
	Name, PeerURLs          string
	DataDir, WALDir         string
	DataCheck               string
	EtcdBinary, EtcdVersion string
	Landlock                string

	Sources SourceOptions

	Strategy, Learner    string
	ClusterSize          int
	StaleData, Unrelated string
	DeadAfter, Timeout   time.Duration

	Client, Peer etcdapi.TLSFiles
	Login        Login
	HistoryDir   string

	Given Given
}

// Given records which flags were set, where that differs from having the default value.
type Given struct {
	Name, PeerURLs, DataDir, WALDir, ClientPort bool
	// Source is true for any flag that says where the cluster is.
	Source bool
}

// sourceOptions say where the cluster is, and how it is founded.
type SourceOptions struct {
	DiscoveryURL, Endpoints, Command string
	ClientPort                       int

	InitialCluster, InitialClusterState, InitialClusterToken string
	SRVDomain, SRVName, SRVServer                            string

	// V3 is for the discovery protocol of etcd 3.6. Its endpoints and password are still in
	// V3Endpoints and V3PasswordFile, and its User may be NAME:PASSWORD.
	V3                          discovery.V3Config
	V3Endpoints, V3PasswordFile string
}

// Login is the user of an etcd with auth, as NAME or as etcdctl's NAME:PASSWORD.
type Login struct{ User, PasswordFile string }

// Files returns the files that a command reads to reach the cluster and its sources.
func (o Options) Files() []string {
	v3 := o.Sources.V3
	return []string{
		o.Client.CA, o.Client.Cert, o.Client.Key, o.Login.PasswordFile,
		o.Peer.CA, o.Peer.Cert, o.Peer.Key,
		v3.CA, v3.Cert, v3.Key, o.Sources.V3PasswordFile,
	}
}

// WithoutDeadAfter returns the options of a command that declares no member dead. Its -timeout
// may be shorter than the -dead-after of the host.
func (o Options) WithoutDeadAfter() Options {
	o.DeadAfter = time.Nanosecond
	return o
}

// ForToken returns the options to inspect a discovery token, on a host that need not be a member.
// A URL replaces the token that the flags give.
func (o Options) ForToken(url string) Options {
	o.Name, o.PeerURLs, o.EtcdVersion = "", DefaultPeerURL, "any"
	o.Sources.InitialClusterState = joiner.StateExisting
	if url != "" {
		o.Sources.DiscoveryURL, o.Sources.V3.Token, o.Sources.V3Endpoints = url, "", ""
	}
	return o.WithoutDeadAfter()
}

// DataDirOrDefault returns the data dir by the rules of etcd, "" if there is no name either.
func (o Options) DataDirOrDefault() string {
	if o.DataDir == "" && o.Name != "" {
		return o.Name + ".etcd"
	}
	return o.DataDir
}
