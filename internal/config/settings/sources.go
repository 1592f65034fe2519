package settings

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// DefaultClusterToken is etcd's default for --initial-cluster-token.
const DefaultClusterToken = "etcd-cluster"

// Sources are the discovery sources of a command line, before they are opened.
type Sources struct {
	Bootstrap BootstrapSource
	Hints     []discovery.Hinter // sources that only supply addresses of possible members
	Listed    []string           // the peer URLs in --hosts or --initial-cluster
	// InitialList is the list that may bootstrap a cluster, or nil. It is among the Hints too: see
	// joiner.Policy.UsesInitialMembers.
	InitialList discovery.Source
	// IsWhenEmptyFlag reports that --bootstrap-when-empty is what allows that.
	IsWhenEmptyFlag bool
	// HostsMayGrow reports that a DNS name in --hosts may stand for a group of hosts.
	HostsMayGrow bool
	// Digest changes whenever the operator names other sources, including --endpoints.
	Digest string
	// InitialMembers is the setting that lists the initial members, as written. A bootstrap permit has to repeat it.
	InitialMembers string
	// HasToken reports that a discovery token is configured, even if a restore has made it useless.
	HasToken bool

	bootstrapFlag string // the flag of Bootstrap or InitialList
}

// sourcesDigest returns Sources.Digest. It is stored, so its input must stay the same. It leaves out what changes by
// itself: the permission to bootstrap, and the addresses behind the names in --hosts.
func sourcesDigest(o Options) string {
	s := o.Sources
	list := cmp.Or(o.Fleet.Hosts, s.InitialCluster)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []string{list, s.Endpoints, s.DiscoveryURL, s.V3.Token, s.SRVDomain, s.SRVName, s.Command}))
	return fmt.Sprintf("%x", sum[:8])
}

// InitialMembers returns Sources.InitialMembers.
func (o Options) InitialMembers() string {
	return cmp.Or(o.Fleet.Hosts, o.Sources.InitialCluster, o.Sources.SRVDomain)
}

// BootstrapSource is the discovery token at which the initial members of a new cluster register.
type BootstrapSource struct {
	Flag  string // the flag that selects it, with its dashes; empty if there is no such source
	Token string // the cluster token for etcd
	// Bucket has the objects of a token that is kept in a bucket, and is nil for any other source.
	Bucket *bucket.Store
	open   func() (discovery.Source, error)
}

// source is one discovery source: a token, which can bootstrap a cluster, or something that supplies addresses.
type source struct {
	BootstrapSource                  // of a list, only the flag
	hint            discovery.Hinter // nil for a token
	initialList     discovery.Source // see Sources.InitialList
	listed          []string         // see Sources.Listed
}

// sourceReaders has a function for each kind of source, which returns nil if its flag is not given.
var sourceReaders = []func(SourceOptions, Settings) (*source, error){readV2, readV3, readSRV, readStatic, readCommand}

// readSources reads all sources. At most one of them may bootstrap a cluster. The others only supply addresses.
func readSources(o SourceOptions, s Settings) (Sources, error) {
	all := Sources{HostsMayGrow: o.ResolveHosts != nil}
	state := o.InitialClusterState
	if state != joiner.StateNew && state != joiner.StateExisting {
		return all, exit.Usagef("--initial-cluster-state=%s is not new or existing", format.Printable(state)).About("initial-cluster-state")
	}

	for _, read := range sourceReaders {
		src, err := read(o, s)
		if err != nil {
			return all, err
		}
		if err := all.add(src); err != nil {
			return all, err
		}
	}

	if state == joiner.StateNew && all.bootstrapFlag == "" {
		return all, exit.Usagef("--initial-cluster-state=new needs a list of the initial members: "+
			"give --initial-cluster or --discovery-srv, or use --hosts with --new").About("initial-cluster-state", "initial-cluster")
	}

	return all, nil
}

// add adds a source, which may be nil. It rejects a second source that would bootstrap a cluster.
func (s *Sources) add(src *source) error {
	if src == nil {
		return nil
	}

	s.Listed = append(s.Listed, src.listed...)
	if src.hint != nil {
		s.Hints = append(s.Hints, src.hint)
	}

	isToken := src.open != nil
	switch other := s.bootstrapFlag; {
	case !isToken && src.initialList == nil:
		return nil
	case other != "" && src.Flag == joiner.SourceHosts:
		return exit.Usagef("%s and --hosts with --new would both bootstrap a cluster: leave out --new",
			other).About(strings.TrimPrefix(other, "--"))
	case other != "":
		return exit.Usagef("%s and %s would both bootstrap a cluster: give only one of them "+
			"(with --initial-cluster-state=existing, a list is only used to find members)", other, src.Flag).
			About(strings.TrimPrefix(other, "--"), strings.TrimPrefix(src.Flag, "--"))
	}

	s.bootstrapFlag, s.InitialList = src.Flag, src.initialList
	if isToken {
		s.Bootstrap = src.BootstrapSource
	}
	return nil
}

// Connect creates the clients for the sources. It sends no request yet.
func (s Sources) Connect() (discovery.Several, error) {
	several := discovery.Several{Hints: s.Hints}
	if s.Bootstrap.Flag == "" {
		return several, nil
	}
	var err error
	if several.Bootstrapping, err = s.Bootstrap.open(); err != nil {
		return several, exit.Usagef("%s: %w", s.Bootstrap.Flag, err).About(strings.TrimPrefix(s.Bootstrap.Flag, "--"))
	}
	return several, nil
}

// readV2 reads --discovery, the URL of a token at a discovery service or in a bucket.
func readV2(o SourceOptions, s Settings) (*source, error) {
	url := o.DiscoveryURL
	if url == "" {
		return nil, nil
	}
	if bucket.IsURL(url) {
		return readBucketToken(url, s)
	}
	files := discovery.Config{CA: s.Client.CA, Cert: s.Client.Cert, Key: s.Client.Key}
	open := func() (discovery.Source, error) { return discovery.NewV2(url, files) }
	return &source{Flag: "--discovery", Token: url, open: open}, nil
}

// readBucketToken reads the URL of a token in a bucket. etcd's cluster token omits the endpoint and the region, so that
// hosts agree on it even if they reach the bucket in different ways.
func readBucketToken(url string, s Settings) (*source, error) {
	at, err := bucket.Parse(url)
	var store *bucket.Store
	if err == nil {
		store, err = bucket.Open(at, s.Bucket)
	}
	if err != nil {
		return nil, exit.Usagef("--discovery: %w", err).About("discovery")
	}
	open := func() (discovery.Source, error) { return tokenstore.Open(store) }
	return &source{Flag: "--discovery", Token: at.Path(), Bucket: store, open: open}, nil
}

// ClusterToken returns the cluster token that etcd gets for --discovery.
func (o SourceOptions) ClusterToken() string {
	if at, err := bucket.Parse(o.DiscoveryURL); err == nil {
		return at.Path()
	}
	return o.DiscoveryURL
}

// readStatic reads --initial-cluster, which may be derived from --hosts.
func readStatic(o SourceOptions, _ Settings) (*source, error) {
	if o.InitialCluster == "" {
		return nil, nil
	}

	token, err := clusterToken(o)
	if err != nil {
		return nil, err
	}

	list, err := discovery.NewStatic(format.OneLineList(o.InitialCluster), token)
	if err != nil {
		return nil, exit.Usagef("--initial-cluster: %w", err).About("initial-cluster")
	}

	src := &source{Flag: "--initial-cluster", hint: list}
	if o.fromHosts {
		src.Flag = joiner.SourceHosts
		list.FromHosts()
	}

	src.listed = list.Hint(context.Background()).PeerURLs
	switch {
	case !isNew(o) && !o.whenEmpty:
	case o.ResolveHosts != nil:
		src.initialList = dnsHosts{list, o.ResolveHosts, token}
	default:
		src.initialList = list
	}
	return src, nil
}

// readSRV reads --discovery-srv.
func readSRV(o SourceOptions, s Settings) (*source, error) {
	if o.SRVDomain == "" {
		return nil, nil
	}

	token, err := clusterToken(o)
	if err != nil {
		return nil, err
	}

	records, err := discovery.NewSRV(discovery.SRVConfig{
		Domain:   o.SRVDomain,
		Service:  o.SRVName,
		Server:   o.SRVServer,
		Token:    token,
		Name:     s.Policy.Name,
		PeerURLs: s.Policy.PeerURLs,
	})
	if err != nil {
		return nil, exit.Usagef("--discovery-srv: %w", err).About("discovery-srv")
	}

	src := &source{Flag: "--discovery-srv", hint: records}
	if isOnlyList := o.InitialCluster == ""; isNew(o) || (o.whenEmpty && isOnlyList) {
		src.initialList = records
	}
	return src, nil
}

// readCommand reads --discovery-command, which only supplies addresses and never bootstraps a cluster.
func readCommand(o SourceOptions, s Settings) (*source, error) {
	line := o.Command
	if line == "" {
		return nil, nil
	}
	command, err := discovery.NewCommand(line, s.peerScheme())
	if err != nil {
		return nil, exit.Usagef("--discovery-command: %w", err).About("discovery-command")
	}
	return &source{hint: command}, nil
}

// withoutBootstrap keeps only what supplies addresses.
func (o SourceOptions) withoutBootstrap() SourceOptions {
	o.InitialClusterState = joiner.StateExisting
	o.whenEmpty = false
	o.DiscoveryURL = ""
	o.V3.Token = ""
	o.V3Endpoints = ""
	return o
}

// joiningRestored returns the policy of a host on which repair --join has named a restored cluster. The host finds that
// cluster through the members in record, as if they were given with --endpoints.
func joiningRestored(p joiner.Policy, record statedir.Peers) joiner.Policy {
	p.Endpoints = true
	if hasLimit := p.Size != 0; hasLimit && record.Size > 0 {
		p.Size = max(p.Size, record.Size)
	}
	return p
}

func isNew(o SourceOptions) bool { return o.InitialClusterState == joiner.StateNew }

// clusterToken returns the cluster token for a static list or SRV records. etcd gets a generated one instead, so
// it only keeps hosts with different tokens from bootstrapping together.
func clusterToken(o SourceOptions) (string, error) {
	const maxLength = 1024
	token := o.InitialClusterToken
	if token == "" || len(token) > maxLength {
		return "", exit.Usagef("--initial-cluster-token: the token is %d bytes long, but must have 1 to %d", len(token), maxLength).About("initial-cluster-token")
	}
	return token, nil
}

// dnsHosts is a list from --hosts whose names may stand for a group of hosts. It queries DNS for every observation, so
// that the decision can see whether the answer changes.
type dnsHosts struct {
	discovery.Source // the list as it was first resolved
	resolve          func(context.Context) (string, error)
	token            string
}

// Look returns the hosts that DNS lists now.
func (h dnsHosts) Look(ctx context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindStatic, Token: h.token}
	if text, err := h.resolve(ctx); err != nil {
		d.Error = err.Error()
	} else if list, err := discovery.NewStatic(text, h.token); err != nil {
		d.Invalid = err.Error()
	} else {
		d = list.Look(ctx)
	}
	d.Source = joiner.SourceHosts
	d.FromDNS = true
	return d
}

// readV3 reads the flags of etcd's v3 discovery.
func readV3(o SourceOptions, _ Settings) (*source, error) {
	conf := o.V3
	switch conf.Endpoints = SplitList(o.V3Endpoints); {
	case conf.Token == "" && len(conf.Endpoints) == 0:
		return nil, nil
	case conf.Token == "":
		return nil, exit.Usagef("--discovery-endpoints needs --discovery-token").About("discovery-endpoints", "discovery-token")
	case len(conf.Endpoints) == 0:
		return nil, exit.Usagef("--discovery-token needs --discovery-endpoints").About("discovery-token", "discovery-endpoints")
	}

	login, err := readDiscoveryUser(o)
	if err != nil {
		return nil, err
	}

	conf.User = login.User
	conf.Password = login.Password
	open := func() (discovery.Source, error) { return discovery.NewV3(conf) }
	return &source{Flag: "--discovery-token", Token: conf.Token, open: open}, nil
}

// readDiscoveryUser reads --discovery-user, as NAME or as etcd's NAME:PASSWORD, and its
// password.
func readDiscoveryUser(o SourceOptions) (etcdapi.Credentials, error) {
	name, inUser, inline := strings.Cut(o.V3.User, ":")
	passwords := []string{o.V3.Password}
	if inline {
		passwords = append(passwords, inUser)
	}

	if file := o.V3PasswordFile; file != "" {
		password, err := boundedfile.Line(file)
		if err != nil {
			return etcdapi.Credentials{}, exit.Usagef("--discovery-password-file: %w", err).About("discovery-password-file")
		}
		passwords = append(passwords, password)
	}

	return discoveryCredentials(name, passwords)
}

// discoveryCredentials pairs a user with the one password that is not empty. It rejects two
// passwords, and a user or a password alone.
func discoveryCredentials(name string, passwords []string) (etcdapi.Credentials, error) {
	login := etcdapi.Credentials{User: name}
	for _, p := range passwords {
		switch {
		case p == "":
		case login.Password != "":
			return login, exit.Usagef("--discovery-user has two passwords: give either --discovery-password-file "+
				"or ELASTIC_ETCD_DISCOVERY_PASSWORD").About("discovery-user", "discovery-password-file")
		default:
			login.Password = p
		}
	}

	if (login.User == "") != (login.Password == "") {
		return login, exit.Usagef("--discovery-user needs a password, and a password needs --discovery-user: give both "+
			"(--discovery-password-file=FILE or ELASTIC_ETCD_DISCOVERY_PASSWORD)").About("discovery-user", "discovery-password-file")
	}

	return login, nil
}
