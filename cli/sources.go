package cli

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// defaultClusterToken is etcd's own default of --initial-cluster-token.
const defaultClusterToken = "etcd-cluster"

// sources are the sources of a command line, before they are opened.
type sources struct {
	founding foundingSource
	hints    []discovery.Hinter
}

// foundingSource is the source that founds a cluster; no flag = there is none.
type foundingSource struct {
	flag  string // as users give it
	token string // the cluster token for etcd
	open  func() (discovery.Source, error)
}

// given is one source of a command line.
type given struct {
	foundingSource
	hint   discovery.Hinter // nil = the source gives no other addresses
	founds bool
}

// sourceReaders has a function for each kind of source. It returns nil if its flag is not given.
var sourceReaders = []func(sourceOptions, settings) (*given, error){readV2, readV3, readSRV, readStatic, readCommand}

// readSources reads all sources. At most one founds, the others are hints.
func readSources(o sourceOptions, s settings) (sources, error) {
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
		if err := all.take(g); err != nil {
			return all, err
		}
	}
	if state == joiner.StateNew && all.founding.flag == "" {
		return all, exit.Usagef("-initial-cluster-state=new needs the founders: give -initial-cluster or -discovery-srv").About("initial-cluster-state", "initial-cluster")
	}
	return all, nil
}

func (s *sources) take(g *given) error {
	switch {
	case g == nil:
		return nil
	case !g.founds:
		s.hints = append(s.hints, g.hint)
		return nil
	case s.founding.flag != "":
		return exit.Usagef("%s and %s would both found a cluster: give one of them (with -initial-cluster-state=existing, a list is only a hint)", s.founding.flag, g.flag).
			About(strings.TrimPrefix(s.founding.flag, "-"), strings.TrimPrefix(g.flag, "-"))
	}
	s.founding = g.foundingSource
	if g.hint != nil {
		s.hints = append(s.hints, g.hint)
	}
	return nil
}

// connect opens the sources. It sends no request yet.
func (s sources) connect() (discovery.Several, error) {
	several := discovery.Several{Hints: s.hints}
	if s.founding.flag == "" {
		return several, nil
	}
	var err error
	if several.Founding, err = s.founding.open(); err != nil {
		return several, exit.Usagef("%s: %w", s.founding.flag, err).About(strings.TrimPrefix(s.founding.flag, "-"))
	}
	return several, nil
}

func readV2(o sourceOptions, s settings) (*given, error) {
	url := o.DiscoveryURL
	if url == "" {
		return nil, nil
	}
	files := discovery.Config{CA: s.client.CA, Cert: s.client.Cert, Key: s.client.Key}
	open := func() (discovery.Source, error) { return discovery.NewV2(url, files) }
	return &given{foundingSource: foundingSource{"-discovery", url, open}, founds: true}, nil
}

func readStatic(o sourceOptions, _ settings) (*given, error) {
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
		return &given{foundingSource{"-initial-cluster", token, open}, nil, true}, nil
	}
	return &given{hint: list}, nil
}

func readSRV(o sourceOptions, s settings) (*given, error) {
	if o.SRVDomain == "" {
		return nil, nil
	}
	token, err := clusterToken(o)
	if err != nil {
		return nil, err
	}
	records, err := discovery.NewSRV(discovery.SRVConfig{
		Domain: o.SRVDomain, Service: o.SRVName, Server: o.SRVServer,
		Token: token, Name: s.policy.Name, PeerURLs: s.policy.PeerURLs,
	})
	if err != nil {
		return nil, exit.Usagef("-discovery-srv: %w", err).About("discovery-srv")
	}
	open := func() (discovery.Source, error) { return records, nil }
	return &given{foundingSource{"-discovery-srv", token, open}, records, isNew(o)}, nil
}

func readCommand(o sourceOptions, s settings) (*given, error) {
	line := o.Command
	if line == "" {
		return nil, nil
	}
	scheme, _, _ := strings.Cut(s.policy.PeerURLs[0], "://")
	command, err := discovery.NewCommand(line, scheme)
	if err != nil {
		return nil, exit.Usagef("-discovery-command: %w", err).About("discovery-command")
	}
	return &given{hint: command}, nil
}

func isNew(o sourceOptions) bool { return o.InitialClusterState == joiner.StateNew }

// clusterToken returns the token of a cluster that a list founds. It goes into the
// founder record and the configuration, so its length is limited.
func clusterToken(o sourceOptions) (string, error) {
	const most = 1024
	token := o.InitialClusterToken
	if token == "" || len(token) > most {
		return "", exit.Usagef("-initial-cluster-token: the token has %d bytes, want 1 to %d", len(token), most).About("initial-cluster-token")
	}
	return token, nil
}

// hinted returns the addresses that hints lead to. Their number is limited: an attacker
// who controls a source could make this host ask the world.
func hinted(hints []joiner.Hint) (peerURLs, clientURLs []string) {
	for _, h := range hints {
		peerURLs = append(peerURLs, h.PeerURLs[:min(len(h.PeerURLs), maxFollowed)]...)
		clientURLs = append(clientURLs, h.ClientURLs[:min(len(h.ClientURLs), maxFollowed)]...)
	}
	return peerURLs, clientURLs
}

func hintText(h joiner.Hint) string {
	if h.Error != "" {
		return h.Source + ": " + h.Error
	}
	return fmt.Sprintf("%s: %s", h.Source, strings.Join(append(append([]string(nil), h.PeerURLs...), h.ClientURLs...), " "))
}
