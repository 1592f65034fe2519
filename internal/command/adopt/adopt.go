// Package adopt finds the configuration for a host whose etcd runs without elastic-etcd. It asks the
// unit and the cluster, tries the result, and changes nothing.
package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// command names the author of the file.
const command = "adopt"

// Proposal is the configuration for a member.
type Proposal struct {
	File     confwrite.File
	Cluster  joiner.Cluster
	Self     joiner.Member
	Warnings []string
}

// adoption is a proposal in the making. flags and options say the same, as text and as values.
type adoption struct {
	unit     *etcdunit.Target
	env      environ.Vars
	flags    Flags
	options  settings.Options
	warnings []string
	open     func(settings.Settings) (observer, error)
}

// Propose returns the configuration for the etcd of a unit. given are the flags that Keep has
// returned, and o has their values.
func Propose(ctx context.Context, t *etcdunit.Target, given Flags, o settings.Options, env environ.Vars) (Proposal, error) {
	a := &adoption{unit: t, env: env, options: o, open: openHost}
	return a.propose(ctx, given)
}

func (a *adoption) propose(ctx context.Context, given Flags) (Proposal, error) {
	a.flags = Flags{"unit": a.unit.Name}
	maps.Copy(a.flags, given)
	if err := a.locate(ctx); err != nil {
		return Proposal{}, err
	}
	status, err := a.connect(ctx)
	if err != nil {
		return Proposal{}, err
	}
	c := status.Cluster
	self := c.Members[slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == status.Self })]
	a.takeMembers(c)
	if err := a.takeIdentity(self); err != nil {
		return Proposal{}, err
	}
	a.takeVersion(ctx, self)
	if err := a.rehearse(ctx, c); err != nil {
		return Proposal{}, err
	}
	a.warnOfCluster(status, self)
	return Proposal{confwrite.File{By: command, Variables: a.flags.Variables()}, c, self, a.warnings}, nil
}

func (a *adoption) input(o settings.Options) confload.Input {
	return confload.Input{Options: o, Env: a.env, Root: a.unit.HostRoot, Unit: a.unit}
}

// learn sets a flag in the configuration, unless it was given.
func (a *adoption) learn(flag, value string) { a.flags[flag] = cmp.Or(a.flags[flag], value) }

func (a *adoption) warnf(format string, args ...any) {
	a.warnings = append(a.warnings, fmt.Sprintf(format, args...))
}

// locate finds the data and the client port of the running etcd, with etcd's defaults for what its
// settings leave out.
func (a *adoption) locate(ctx context.Context) (err error) {
	if a.options, err = confload.Options(ctx, a.options, a.unit); err != nil {
		return err
	}
	o := &a.options
	if o.DataDir == "" {
		o.DataDir, o.Given.DataDir = a.unit.Unit.Path(cmp.Or(o.Name, "default")+".etcd"), true
		a.learn("data-dir", o.DataDir)
	}
	o.Sources.Endpoints = cmp.Or(o.Sources.Endpoints, strings.Join(o.OwnClientURLs, ","), a.unit.Etcd.Get("listen-client-urls"))
	return nil
}

// takeMembers sets the endpoints and the size. Learners count, as they do when a host joins.
func (a *adoption) takeMembers(c joiner.Cluster) {
	var urls []string
	for _, m := range c.Members {
		urls = append(urls, endpointOf(m))
	}
	slices.Sort(urls)
	endpoints := strings.Join(union(settings.SplitList(a.flags["endpoints"]), nonEmpty(urls...)), ",")
	a.flags["endpoints"], a.options.Sources.Endpoints = endpoints, endpoints
	if a.flags["cluster-size"] == "" && !a.options.Fleet.Group {
		a.flags["cluster-size"], a.options.ClusterSize = strconv.Itoa(len(c.Members)), len(c.Members)
	}
}

// endpointOf returns a client URL of a member, "" if it has none. Many members also advertise a
// loopback address, which leads elsewhere on another host.
func endpointOf(m joiner.Member) string {
	for _, url := range nonEmpty(append([]string{m.Health.Reached}, m.ClientURLs...)...) {
		if !joiner.Loopback(url) {
			return url
		}
	}
	return m.Health.Reached
}

// takeIdentity sets the name and the peer URLs that the member has, if etcd's settings say otherwise.
// etcd ignores the peer URLs of its settings once it has data, so they may be outdated, and the next
// start would move the member there.
func (a *adoption) takeIdentity(self joiner.Member) error {
	o := &a.options
	if o.Name != self.Name {
		if a.flags["name"] != "" {
			return exit.Usagef("--name=%q, but the member of this host is %q: leave the flag out", o.Name, self.Name)
		}
		a.flags["name"], o.Name, o.Given.Name = self.Name, self.Name, true
	}
	const flag = "initial-advertise-peer-urls"
	urls := strings.Join(self.PeerURLs, ",")
	if slices.Equal(slices.Sorted(slices.Values(settings.SplitList(o.PeerURLs))), slices.Sorted(slices.Values(self.PeerURLs))) {
		return nil
	}
	if a.flags[flag] != "" {
		return exit.Usagef("--%s=%s, but the member of this host is at %s: leave the flag out", flag, o.PeerURLs, urls)
	}
	if o.Given.PeerURLs {
		a.warnf("etcd's settings have the peer URLs %s, but the cluster knows this member at %s, which the configuration keeps", o.PeerURLs, urls)
	}
	a.flags[flag], o.PeerURLs, o.Given.PeerURLs = urls, urls, true
	return nil
}

// takeVersion says how a join finds the version of etcd, if the unit does not show it. A binary is
// better than a number, because it follows upgrades.
func (a *adoption) takeVersion(ctx context.Context, self joiner.Member) {
	o := &a.options
	own, err := confload.EtcdRelease(ctx, *o, a.unit)
	given := o.EtcdVersion != "" || o.EtcdBinary != ""
	shownByUnit := err == nil && own.Known()
	if given || shownByUnit {
		return
	}
	for _, p := range etcdProcesses(ctx, a.unit.Manager) {
		if p.unit == a.unit.Name && p.program != "" && boundedfile.OnlyRoot("/", p.program) == nil { // root will run it
			a.flags["etcd-binary"], o.EtcdBinary = p.program, p.program
			return
		}
	}
	if version := self.Details.Version; version != "" {
		a.flags["etcd-version"], o.EtcdVersion = version, version
		a.warnf("%s does not show the version of its etcd: change %s whenever you upgrade etcd", a.unit.Name, environ.OfFlag("etcd-version"))
	}
}
