package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// defaultClusterToken is etcd's own default of --initial-cluster-token.
const defaultClusterToken = "etcd-cluster"

// sourceFlags say where members are and how a cluster is founded. They have the names
// of etcd's flags, where etcd has one.
func (a *app) sourceFlags() []cli.Flag {
	return group("Where to find the cluster",
		a.text("discovery", "", "discovery `URL` of the cluster, as elastic-etcd discovery new prints it"),
		a.text("endpoints", "", "client `URLs` of running members, comma-separated"),
		a.text("initial-cluster", "", "members as `name=url[,name=url...]`: where to look, and who founds with -initial-cluster-state=new"),
		a.text("initial-cluster-state", joiner.StateExisting, "`new|existing`: with new, the listed members may found the cluster, if it never existed"),
		a.text("initial-cluster-token", defaultClusterToken, "`token` of a cluster that a list founds, the same on all hosts"),
		a.text("discovery-srv", "", "`domain` with the DNS SRV records of etcd (_etcd-server-ssl._tcp, _etcd-server._tcp, and those of clients)"),
		a.text("discovery-srv-name", "", "`suffix` of the service names in these records"),
		a.text("discovery-srv-server", "", "`host:port` of the DNS server for these records (default: the servers of the system)"),
		a.text("discovery-command", "", "`command` that prints peer addresses of members: address (port 2380), host:port or URL; run without a shell"),
		&cli.IntFlag{Name: "client-port", Value: 2379, Usage: "client `port` of members of which only the peer URL is known", Sources: a.variable("client-port")},
	)
}

// etcd3Flags are those of the discovery protocol of etcd 3.6.
func (a *app) etcd3Flags() []cli.Flag {
	return group("Discovery token in an etcd 3",
		a.text("discovery-token", "", "`token` of the cluster, for the discovery protocol of etcd 3.6 and later"),
		a.text("discovery-endpoints", "", "client `URLs` of the etcd with the token, comma-separated"),
		a.text("discovery-cacert", "", "CA `file` to verify https discovery endpoints"),
		a.text("discovery-cert", "", "client certificate `file` for discovery endpoints"),
		a.text("discovery-key", "", "key `file` of -discovery-cert"),
		a.text("discovery-user", "", "`name` of a user of the etcd with the token"),
		a.text("discovery-password-file", "", "`file` with the password of -discovery-user (or set ELASTIC_ETCD_DISCOVERY_PASSWORD)"),
		// Hidden, because other users can read command lines. It works, because etcd has it.
		&cli.StringFlag{Name: "discovery-password", Sources: a.variable("discovery-password"), Hidden: true},
		a.yesNo("discovery-insecure-transport", true, "use no TLS for endpoints without a scheme, unless TLS files are given"),
		a.yesNo("discovery-insecure-skip-tls-verify", false, "accept any server certificate of discovery endpoints"),
		a.span("discovery-dial-timeout", 2*time.Second, "time limit to connect to an endpoint"),
		a.span("discovery-request-timeout", 5*time.Second, "time limit of a request"),
		a.span("discovery-keepalive-time", 2*time.Second, "silence after which a connection is probed"),
		a.span("discovery-keepalive-timeout", 6*time.Second, "time limit for the answer to a probe"),
	)
}

func (a *app) yesNo(name string, value bool, usage string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: name, Value: value, Usage: usage, Sources: a.variable(name)}
}

func (a *app) span(name string, value time.Duration, usage string) *cli.DurationFlag {
	return &cli.DurationFlag{Name: name, Value: value, Usage: usage, Sources: a.variable(name)}
}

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

// reader reads a source from the flag that gives it, and from those that go with it.
type reader struct {
	flag string
	read func(values, settings) (*given, error)
}

func readers() []reader {
	return []reader{
		{"discovery", readV2},
		{"discovery-token", readV3},
		{"discovery-srv", readSRV},
		{"initial-cluster", readStatic},
		{"discovery-command", readCommand},
	}
}

// readSources reads all sources. At most one founds, the others are hints.
func readSources(c values, s settings) (sources, error) {
	var all sources
	state := c.String("initial-cluster-state")
	if state != joiner.StateNew && state != joiner.StateExisting {
		return all, exit.Usagef("-initial-cluster-state=%s is not new or existing", format.Printable(state))
	}
	for _, r := range readers() {
		g, err := r.read(c, s)
		if err != nil {
			return all, err
		}
		if err := all.take(g); err != nil {
			return all, err
		}
	}
	if state == joiner.StateNew && all.founding.flag == "" {
		return all, exit.Usagef("-initial-cluster-state=new needs the founders: give -initial-cluster or -discovery-srv")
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
		return exit.Usagef("%s and %s would both found a cluster: give one of them (with -initial-cluster-state=existing, a list is only a hint)", s.founding.flag, g.flag)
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
		return several, exit.Usagef("%s: %w", s.founding.flag, err)
	}
	return several, nil
}

func readV2(c values, s settings) (*given, error) {
	url := c.String("discovery")
	if url == "" {
		return nil, nil
	}
	files := discovery.Config{CA: s.client.CA, Cert: s.client.Cert, Key: s.client.Key}
	open := func() (discovery.Source, error) { return discovery.NewV2(url, files) }
	return &given{foundingSource: foundingSource{"-discovery", url, open}, founds: true}, nil
}

func readStatic(c values, _ settings) (*given, error) {
	if c.String("initial-cluster") == "" {
		return nil, nil
	}
	token, err := clusterToken(c)
	if err != nil {
		return nil, err
	}
	list, err := discovery.NewStatic(c.String("initial-cluster"), token)
	if err != nil {
		return nil, exit.Usagef("-initial-cluster: %w", err)
	}
	open := func() (discovery.Source, error) { return list, nil }
	if isNew(c) {
		return &given{foundingSource{"-initial-cluster", token, open}, nil, true}, nil
	}
	return &given{hint: list}, nil
}

func readSRV(c values, s settings) (*given, error) {
	if c.String("discovery-srv") == "" {
		return nil, nil
	}
	token, err := clusterToken(c)
	if err != nil {
		return nil, err
	}
	records, err := discovery.NewSRV(discovery.SRVConfig{
		Domain: c.String("discovery-srv"), Service: c.String("discovery-srv-name"), Server: c.String("discovery-srv-server"),
		Token: token, Name: s.policy.Name, PeerURLs: s.policy.PeerURLs,
	})
	if err != nil {
		return nil, exit.Usagef("-discovery-srv: %w", err)
	}
	open := func() (discovery.Source, error) { return records, nil }
	return &given{foundingSource{"-discovery-srv", token, open}, records, isNew(c)}, nil
}

func readCommand(c values, s settings) (*given, error) {
	line := c.String("discovery-command")
	if line == "" {
		return nil, nil
	}
	scheme, _, _ := strings.Cut(s.policy.PeerURLs[0], "://")
	command, err := discovery.NewCommand(line, scheme)
	if err != nil {
		return nil, exit.Usagef("-discovery-command: %w", err)
	}
	return &given{hint: command}, nil
}

func isNew(c values) bool { return c.String("initial-cluster-state") == joiner.StateNew }

// clusterToken returns the token of a cluster that a list founds. It goes into the
// founder record and the configuration, so its length is limited.
func clusterToken(c values) (string, error) {
	const most = 1024
	token := c.String("initial-cluster-token")
	if token == "" || len(token) > most {
		return "", exit.Usagef("-initial-cluster-token: the token has %d bytes, want 1 to %d", len(token), most)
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
