package detach

import (
	"context"
	"errors"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// A host without data or membership has no settings worth copying. But etcd's own settings often still say
// initial-cluster-state=new, so without elastic-etcd, it would bootstrap a second cluster.

// stoppedHost is what detach knows about a host whose etcd is not running.
type stoppedHost struct {
	policy      joiner.Policy
	observation joiner.Observation // with the Sightings at all former addresses
	// stateFiles describe the former cluster. A new one at the same addresses would have the same ID.
	stateFiles []string
	// knowsMembers reports that a timer has kept the record of the members current.
	knowsMembers bool
}

func (c Command) inspectThisHost(ctx context.Context) (stoppedHost, error) {
	s, err := c.Settings(ctx, c.Config.Config)
	if err != nil {
		return stoppedHost{}, err
	}

	s.WaitsForAllAddresses = true
	h, err := host.New(s, logging.NewReporter(c.Log), host.Options{})
	if err != nil {
		return stoppedHost{}, err
	}
	defer h.Close()

	_, o, err := h.Observe(ctx)
	if err != nil {
		return stoppedHost{}, exit.Refused(err)
	}

	if c.New {
		o.OwnInitialPeers = ownInitialPeers(s)
		named, _ := address.ParseHosts(c.Hosts) // run has rejected a wrong list
		o.Sightings = h.Survey(ctx, formerMembers(s, named), o)
	}

	files := []string{string(s.PeersFile()), string(s.Cluster.File)}
	return stoppedHost{
		policy:       s.Policy,
		observation:  o,
		stateFiles:   filter.Drop(files, func(path string) bool { return path == "" }),
		knowsMembers: s.PeersFile().Read().Cluster != 0 && host.TimerRecordsPeers(ctx),
	}, nil
}

func ownInitialPeers(s settings.Settings) (urls []string) {
	for _, entry := range settings.SplitList(s.EtcdConf.Get("initial-cluster")) {
		_, url, _ := strings.Cut(entry, "=")
		urls = append(urls, url)
	}
	return urls
}

// formerMembers returns the recorded peers, those with which etcd's own settings would bootstrap, and the hosts that the
// operator has named. A host without a port is also asked at this host's peer port.
func formerMembers(s settings.Settings, named []address.Host) (members []joiner.Member) {
	record := s.PeersFile().Read()
	urls := slices.Concat(record.Listed, record.Unlisted, ownInitialPeers(s))
	for _, own := range s.Policy.PeerURLs {
		u, err := url.Parse(own)
		if err != nil {
			continue
		}

		ownPort, _ := strconv.Atoi(u.Port())
		for _, h := range named {
			urls = append(urls, address.URL(u.Scheme, h.Host, h.Port))
			if h.Port == address.PeerPort && ownPort != h.Port {
				urls = append(urls, address.URL(u.Scheme, h.Host, ownPort))
			}
		}
	}

	for _, url := range urls {
		members = append(members, joiner.Member{PeerURLs: []string{url}})
	}
	return members
}

// planWithoutMember is planHandover for an etcd that is not running.
func (c Command) planWithoutMember(ctx context.Context, u generator.Unit, config generator.Config, choices *statedir.DetachChoices, r *report) error {
	h, err := c.inspect(ctx)
	if err != nil {
		return err
	}

	if joiner.MayBeMember(h.policy, h.observation) {
		return c.refuseStoppedMember(u, h.observation.Disk)
	}

	r.steps = append(r.steps, step{"stop " + u.Name, func() error { return c.stopUnlessStarted(ctx, u.Name) }})
	guard := guardOf(u.Name)
	if !c.New {
		r.guard = guard.to
		r.steps = append(r.steps, c.recorded(*choices, "write "+guard.to, func() error { return guard.write(c.root) }))
		return nil
	}

	if derivesURLs(config) {
		return exit.Refused(errors.New("etcd has no settings of its own on this host, so --new would start a cluster on localhost")).
			WithHintf("to see how to start afresh, run: `elastic-etcd status`")
	}
	if refusal, isRefused := joiner.RefusedFreshStart(h.policy, h.observation); isRefused {
		return exit.OfPlan(refusal)
	}
	if !h.knowsMembers && c.Hosts == "" {
		return exit.Refused(errors.New("no timer has kept this host's record of the members current, " +
			"so the cluster may still run on hosts that it does not know, and a fresh start could give two clusters")).
			WithHintf("add --hosts with the addresses of all hosts that may have a member, including this one")
	}

	choices.Leftovers = slices.Concat(choices.Leftovers, h.stateFiles, []string{guard.to})
	return nil
}

// refuseStoppedMember also says how to give up a cluster of one, whose host cannot leave.
func (c Command) refuseStoppedMember(u generator.Unit, d joiner.Disk) error {
	shutdown := confwrite.ShutdownAdvice(c.Config, etcdunit.IsGenerated(u))
	if len(d.Members) != 1 || shutdown == nil {
		return exit.Refused(errNotRunning(u))
	}

	keep := advice.Of("to keep etcd, run: `systemctl start %s && elastic-etcd detach --yes`", u.Name)
	return exit.Refused(errNotRunning(u)).WithHint(shutdown).WithForm(advice.Form{
		Verdict: "This host cannot be detached while etcd is stopped",
		Cause:   "Its settings are not known to work. It has the only member of its cluster.",
		Steps:   []advice.Advice{keep, advice.Of("otherwise, %s", shutdown)},
	})
}

// stopUnlessStarted ends a start that is waiting for a cluster. That start may have joined one since the observation.
func (c Command) stopUnlessStarted(ctx context.Context, unit string) error {
	u, err := c.systemd.Unit(ctx, unit)
	switch {
	case err != nil:
		return err
	case u.MainPID != 0:
		return errors.New("etcd has started in the meantime")
	}
	return c.systemd.Stop(ctx, unit)
}

// removeGuard returns the step that removes the guard of an earlier detach from a host that runs a member again.
func (c Command) removeGuard(u generator.Unit) []step {
	path := guardOf(u.Name).to
	if _, err := os.Lstat(c.root + path); err != nil {
		return nil
	}
	return []step{{"remove " + path, func() error { return atomicfile.Remove(c.root + path) }}}
}

// guardOf returns the drop-in that keeps etcd from bootstrapping. Unlike a variable, it also works with flags and YAML.
// etcd's own settings may name another data directory, so it lets a start pass only if elastic-etcd decides it again.
func guardOf(unit string) fileCopy {
	path := generator.DropInPath("/etc/systemd/system", unit, "99-no-member.conf")
	text := "# This host is no member, and etcd's own settings could bootstrap a second cluster.\n" +
		"# Remove this file once they are right, and run: systemctl daemon-reload\n" +
		"[Unit]\nAssertPathExists=" + confwrite.Path + "\n"
	return fileCopy{to: path, text: text, mode: 0o644}
}
