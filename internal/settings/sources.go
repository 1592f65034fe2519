package settings

import (
	"strings"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// DefaultClusterToken is etcd's own default of --initial-cluster-token.
const DefaultClusterToken = "etcd-cluster"

// sources are the sources of a command line, before they are opened.
type sources struct {
	Founding foundingSource
	Hints    []discovery.Hinter
}

// foundingSource is the source that founds a cluster; no flag = there is none.
type foundingSource struct {
	Flag  string // as users give it
	Token string // the cluster token for etcd
	open  func() (discovery.Source, error)
}

// source is one source of a command line.
type source struct {
	foundingSource
	hint   discovery.Hinter // nil = the source gives no other addresses
	founds bool
}

// sourceReaders has a function for each kind of source. It returns nil if its flag is not given.
var sourceReaders = []func(SourceOptions, Settings) (*source, error){readV2, readV3, readSRV, readStatic, readCommand}

// readSources reads all sources. At most one founds, the others are hints.
func readSources(o SourceOptions, s Settings) (sources, error) {
	var all sources
	state := o.InitialClusterState
	if state != joiner.StateNew && state != joiner.StateExisting {
		return all, exit.Usagef("-initial-cluster-state=%s is not new or existing", format.Printable(state)).About("initial-cluster-state")
	}
	for _, read := range sourceReaders {
		g, err := read(o, s)
		if err != nil {
			return all, err
		}
		if err := all.add(g); err != nil {
			return all, err
		}
	}
	if state == joiner.StateNew && all.Founding.Flag == "" {
		return all, exit.Usagef("-initial-cluster-state=new needs the founders: give -initial-cluster or -discovery-srv").About("initial-cluster-state", "initial-cluster")
	}
	return all, nil
}

func (s *sources) add(g *source) error {
	switch {
	case g == nil:
		return nil
	case !g.founds:
		s.Hints = append(s.Hints, g.hint)
		return nil
	case s.Founding.Flag != "":
		return exit.Usagef("%s and %s would both found a cluster: give one of them (with -initial-cluster-state=existing, a list is only a hint)", s.Founding.Flag, g.Flag).
			About(strings.TrimPrefix(s.Founding.Flag, "-"), strings.TrimPrefix(g.Flag, "-"))
	}
	s.Founding = g.foundingSource
	if g.hint != nil {
		s.Hints = append(s.Hints, g.hint)
	}
	return nil
}

// Connect opens the sources. It sends no request yet.
func (s sources) Connect() (discovery.Several, error) {
	several := discovery.Several{Hints: s.Hints}
	if s.Founding.Flag == "" {
		return several, nil
	}
	var err error
	if several.Founding, err = s.Founding.open(); err != nil {
		return several, exit.Usagef("%s: %w", s.Founding.Flag, err).About(strings.TrimPrefix(s.Founding.Flag, "-"))
	}
	return several, nil
}

func readV2(o SourceOptions, s Settings) (*source, error) {
	url := o.DiscoveryURL
	if url == "" {
		return nil, nil
	}
	files := discovery.Config{CA: s.Client.CA, Cert: s.Client.Cert, Key: s.Client.Key}
	open := func() (discovery.Source, error) { return discovery.NewV2(url, files) }
	return &source{foundingSource: foundingSource{"-discovery", url, open}, founds: true}, nil
}

func readStatic(o SourceOptions, _ Settings) (*source, error) {
	if o.InitialCluster == "" {
		return nil, nil
	}
	token, err := clusterToken(o)
	if err != nil {
		return nil, err
	}
	list, err := discovery.NewStatic(o.InitialCluster, token)
	if err != nil {
		return nil, exit.Usagef("-initial-cluster: %w", err).About("initial-cluster")
	}
	open := func() (discovery.Source, error) { return list, nil }
	if isNew(o) {
		return &source{foundingSource{"-initial-cluster", token, open}, nil, true}, nil
	}
	return &source{hint: list}, nil
}

func readSRV(o SourceOptions, s Settings) (*source, error) {
	if o.SRVDomain == "" {
		return nil, nil
	}
	token, err := clusterToken(o)
	if err != nil {
		return nil, err
	}
	records, err := discovery.NewSRV(discovery.SRVConfig{
		Domain: o.SRVDomain, Service: o.SRVName, Server: o.SRVServer,
		Token: token, Name: s.Policy.Name, PeerURLs: s.Policy.PeerURLs,
	})
	if err != nil {
		return nil, exit.Usagef("-discovery-srv: %w", err).About("discovery-srv")
	}
	open := func() (discovery.Source, error) { return records, nil }
	return &source{foundingSource{"-discovery-srv", token, open}, records, isNew(o)}, nil
}

func readCommand(o SourceOptions, s Settings) (*source, error) {
	line := o.Command
	if line == "" {
		return nil, nil
	}
	scheme, _, _ := strings.Cut(s.Policy.PeerURLs[0], "://")
	command, err := discovery.NewCommand(line, scheme)
	if err != nil {
		return nil, exit.Usagef("-discovery-command: %w", err).About("discovery-command")
	}
	return &source{hint: command}, nil
}

func isNew(o SourceOptions) bool { return o.InitialClusterState == joiner.StateNew }

// clusterToken returns the token of a cluster that a list founds. It goes into the
// founder record and the configuration, so its length is limited.
func clusterToken(o SourceOptions) (string, error) {
	const most = 1024
	token := o.InitialClusterToken
	if token == "" || len(token) > most {
		return "", exit.Usagef("-initial-cluster-token: the token has %d bytes, want 1 to %d", len(token), most).About("initial-cluster-token")
	}
	return token, nil
}
