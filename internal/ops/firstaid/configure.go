package firstaid

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Checker validates a configuration as check-config does: one that has not been written yet, or the installed one.
type Checker interface {
	CheckDraft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) (warnings []string, err error)
	CheckHost(ctx context.Context) (warnings []string, err error)
}

// Config is the least configuration with which elastic-etcd decides the start of etcd. It only says where the members
// are, so the host never bootstraps a cluster. The file is marked as written by adopt, so that adopt can complete it
// later, and detach can remove it.
type Config struct {
	// Options are those that the configured host will have.
	Options settings.Options

	change    confwrite.Change
	host      confwrite.Host
	checker   Checker
	isPending bool // the change is prepared, and not yet installed
}

// Effect says what Install does, for an operator who has to agree to it.
const Effect = "This host gets " + confwrite.Path + ", so that elastic-etcd decides each start of its etcd."

// Configure returns the configuration for the observed cluster, or why the host cannot have it. It changes nothing.
// given are the global flags of the command.
func (h *Host) Configure(ctx context.Context, t *etcdunit.Target, f Facts, given confwrite.Flags, checker Checker,
) (*Config, error) {
	if os.Geteuid() != 0 {
		return nil, exit.Refused(errors.New("this command has to configure the host: run it as root"))
	}
	if login := (examination{h, f}).needsLogin(); login != nil {
		return nil, exit.Refused(errors.New("etcd has auth enabled, and this command lacks a login that it accepts")).
			WithHintf("put the password of etcd's user root into %[1]s, which only root may read, "+
				"and add --user=root --password-file=%[1]s", passwordFile)
	}

	flags, err := given.ForStorage()
	if err != nil {
		return nil, err
	}

	c := &Config{Options: h.Options, host: confwrite.ThisHost(t), checker: checker, isPending: true}
	c.Options.Sources.InitialCluster, c.Options.Sources.SRVDomain = "", ""
	c.Options.Sources.Endpoints, c.Options.Given.Source = strings.Join(h.endpoints(f, t.Current()), ","), true
	if !c.Options.Given.ClusterSize {
		c.Options.ClusterSize, c.Options.Given.ClusterSize = h.size(f), true
	}

	maps.Copy(flags, h.derived)
	delete(flags, "timeout") // it is meant for this command
	flags["unit"], flags["endpoints"] = h.Unit, c.Options.Sources.Endpoints
	flags["cluster-size"] = strconv.Itoa(c.Options.ClusterSize)
	file := confwrite.File{By: "adopt", Variables: flags.Variables()}
	if c.change, err = c.host.Prepare(file); err != nil {
		if h.Install != nil {
			err = exit.Refused(errors.New("elastic-etcd is not installed, but systemd has to run it before etcd")).
				WithHint(advice.Of("%s; then run this command again, as elastic-etcd", h.Install))
		}
		return nil, err
	}

	if _, err := checker.CheckDraft(ctx, file.Draft(), t); err != nil {
		return nil, err
	}
	return c, nil
}

// Install writes the configuration and reloads systemd, unless c is nil or has done so before.
func (c *Config) Install(ctx context.Context, log *logrus.Logger) error {
	if c == nil || !c.isPending {
		return nil
	}

	err := c.change.Install(ctx, func(ctx context.Context) error {
		_, err := c.checker.CheckHost(ctx)
		return err
	})
	if err != nil {
		return err
	}

	c.isPending = false
	log.Infof("wrote %s, so elastic-etcd now decides each start of etcd on this host", confwrite.Path)

	// A start needs none of the units, so a failure must not stop the work.
	if units := c.host.PrepareUnits(); !units.IsEmpty() {
		if err := errors.Join(units.Apply(), c.host.Reload(ctx)); err != nil {
			log.Warnf("the units of elastic-etcd are missing until you run elastic-etcd adopt: %v", err)
		}
	}
	return nil
}

// endpoints returns a client URL for each known member. If no member answers, the data and etcd's initial-cluster may
// have only peer URLs. The other hosts are then taken to serve clients as this one does.
func (h *Host) endpoints(f Facts, start *etcdunit.Start) []string {
	members := examination{h, f}.members()
	// The missing members may come back before this host needs them.
	if !f.Status.Quorum || f.Status.Voters < len(h.listed) {
		for _, entry := range settings.SplitList(h.Options.Sources.InitialCluster) {
			if _, peerURL, _ := strings.Cut(entry, "="); !hasURL(members, []string{peerURL}) {
				members = append(members, joiner.Member{PeerURLs: []string{peerURL}})
			}
		}
	}

	own, _, _ := strings.Cut(cmp.Or(start.Etcd.Get("advertise-client-urls"), "http://localhost:2379"), ",")
	all := settings.SplitList(h.Options.Sources.Endpoints)
	for _, m := range members {
		all = append(all, cmp.Or(EndpointOf(m), withHost(own, hostOf(m))))
	}

	slices.Sort(all)
	all = filter.Drop(slices.Compact(all), func(url string) bool { return url == "" })
	if len(all) == 0 {
		return []string{own}
	}
	return all
}

// size returns the number of members that the cluster should have. That is the length of its member list if this host
// is in it. Otherwise that list may be too short, because the cluster has been recovered or has removed this host, so
// the lists in this host's data and in etcd's initial-cluster are considered too.
func (h *Host) size(f Facts) int {
	listed := f.Status.Cluster.Members
	if hasURL(listed, f.Policy.PeerURLs) {
		return len(listed)
	}

	// The first member of a cluster that has grown may list only itself, and its data no longer has it once it is
	// removed. Then only the member list shows that a place is free: a complete cluster has three, five or seven.
	size := max(len(listed), len(f.Seen.Disk.Members), len(h.listed), 1)
	looksComplete := len(listed) >= 3 && len(listed)%2 == 1
	if f.Status.Quorum && len(h.listed) <= 1 && !looksComplete {
		return max(size, len(listed)+1)
	}
	return size
}

// EndpointOf returns a client URL of a member, or "" if it has none. Many members also advertise a loopback URL. Such a
// URL is avoided, because other hosts cannot reach the member there.
func EndpointOf(m joiner.Member) string {
	urls := m.ClientURLs
	if reached := m.Health.Reached; reached != "" && !slices.Contains(m.PeerURLs, reached) {
		urls = append([]string{reached}, urls...)
	}

	if i := slices.IndexFunc(urls, func(url string) bool { return !joiner.Loopback(url) }); i >= 0 {
		return urls[i]
	}
	return cmp.Or(urls...)
}

// hostOf returns the host in a member's first peer URL, or "".
func hostOf(m joiner.Member) string {
	u, err := url.Parse(cmp.Or(m.PeerURLs...))
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// withHost replaces the host of a URL. It returns "" if that is not possible.
func withHost(rawURL, host string) string {
	u, err := url.Parse(rawURL)
	if err != nil || host == "" {
		return ""
	}
	u.Host = net.JoinHostPort(host, cmp.Or(u.Port(), "2379"))
	return u.String()
}
