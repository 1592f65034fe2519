// Package adopt implements the adopt command, which puts a running etcd under the control of elastic-etcd. It derives
// a configuration from etcd's systemd unit and from the cluster, and tests it in a dry run of the next start. With
// --yes, it has package confwrite install that configuration.
//
// Normally the configuration makes the systemd generator of elastic-etcd add "elastic-etcd apply" to etcd's unit, which
// then decides each start. A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such
// as an ExecStartPre=, or in a oneshot unit that precedes it. A host with a hook needs no generator for that, so adopt
// only adds to it: see hook.go.
//
// With --all, adopt also installs a secret, and enables the timers for maintenance and snapshots. That secret only
// signs what elastic-etcd stores, and issues no certificates for etcd.
//
// A draft is the configuration that the host would have with the proposed file. Before it writes, adopt records its
// command line as a job (statedir.Job), and removes that at the end, so the next run can finish one that was
// interrupted.
package adopt

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// command is the name that the header of the configuration file gives as its author.
const command = "adopt"

// Proposal is the configuration that adopt proposes for this host's member.
type Proposal struct {
	File     confwrite.File
	Cluster  joiner.Cluster
	Self     joiner.Member
	Warnings []advice.Advice
	// NewPeerURLs is the result of correctedPeerURLs.
	NewPeerURLs []string
}

// adoption holds a proposal while it is being built. The fields flags and options contain the same settings, as text
// and as parsed values.
type adoption struct {
	unit     *etcdunit.Start
	env      environ.Vars
	flags    Flags
	options  settings.Options
	warnings []advice.Advice
	open     func(settings.Settings) (observer, error)
}

// propose returns a configuration for the etcd that the unit runs. The parameter given holds the flags that FlagsToStore
// returned, and a.options must hold their parsed values.
func (a *adoption) propose(ctx context.Context, given Flags) (Proposal, error) {
	a.flags = Flags{"unit": a.unit.Name}
	maps.Copy(a.flags, given)
	if err := a.locateEtcd(ctx); err != nil {
		return Proposal{}, err
	}

	status, err := a.connect(ctx)
	if err != nil {
		return Proposal{}, err
	}

	c := status.Cluster
	self := c.Members[slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == status.Self })]
	corrected := correctedPeerURLs(c, a.options.PeerURLs)
	if corrected != nil {
		self.PeerURLs = corrected
		c.Members = []joiner.Member{self}
	}

	a.deriveMembers(c)
	if err := a.deriveIdentity(self, c.Members); err != nil {
		return Proposal{}, err
	}

	a.deriveVersion(ctx, self)
	if err := a.dryRun(ctx, c); err != nil {
		return Proposal{}, err
	}

	a.warnOfCluster(status, self)
	for _, r := range risk.OfIgnoredSettings(a.unit.Etcd) {
		a.warnf("%s. %s", r.Text, r.Remedy.Joined())
	}
	return Proposal{a.file(), c, self, a.warnings, corrected}, nil
}

func (a *adoption) file() confwrite.File {
	return confwrite.File{By: command, Variables: a.flags.Variables()}
}

func (a *adoption) input(o settings.Options) confload.Input {
	return confload.Input{Options: o, Env: a.env, Root: a.unit.HostRoot, Unit: a.unit}
}

// setDefault sets a flag in the configuration, unless the operator has given it.
func (a *adoption) setDefault(flag, value string) { a.flags[flag] = cmp.Or(a.flags[flag], value) }

func (a *adoption) warnf(format string, args ...any) {
	a.warnings = append(a.warnings, advice.Of(format, args...))
}

// locateEtcd finds the data directory and the client URLs of the running etcd. Where etcd's settings do not specify them,
// it uses etcd's defaults.
func (a *adoption) locateEtcd(ctx context.Context) (err error) {
	if a.options, err = confload.Options(ctx, a.options, a.unit); err != nil {
		return err
	}
	o := &a.options
	if o.DataDir == "" {
		o.DataDir, o.Given.DataDir = a.unit.Unit.Path(cmp.Or(o.Name, "default")+".etcd"), true
		a.setDefault("data-dir", o.DataDir)
	}
	o.Sources.Endpoints = cmp.Or(o.Sources.Endpoints, strings.Join(o.OwnClientURLs, ","), a.unit.Etcd.Get("listen-client-urls"))
	return nil
}

// deriveMembers sets the endpoints and the cluster size from the member list. Learners count towards the size, as they
// do when a host joins.
func (a *adoption) deriveMembers(c joiner.Cluster) {
	var urls []string
	for _, m := range c.Members {
		urls = append(urls, reachableURL(m))
	}
	slices.Sort(urls)
	endpoints := strings.Join(union(settings.SplitList(a.flags["endpoints"]), nonEmpty(urls...)), ",")
	a.flags["endpoints"], a.options.Sources.Endpoints = endpoints, endpoints
	if a.flags["cluster-size"] == "" && !a.options.Fleet.Group {
		a.flags["cluster-size"], a.options.ClusterSize = strconv.Itoa(len(c.Members)), len(c.Members)
	}
}

// reachableURL returns a client URL of a member, or "" if it has none. Many members also advertise a loopback URL.
// Such a URL is avoided, because other hosts cannot reach the member there. Unlike firstaid.EndpointOf, it returns a
// loopback URL only if the member has answered there, and it does not check whether that was a peer URL.
func reachableURL(m joiner.Member) string {
	for _, url := range nonEmpty(append([]string{m.Health.Reached}, m.ClientURLs...)...) {
		if !joiner.Loopback(url) {
			return url
		}
	}
	return m.Health.Reached
}

// deriveIdentity sets the name and the peer URLs that the cluster lists for the member, if etcd's settings differ. Once
// etcd has data, it ignores the peer URLs in its settings, so those URLs may be outdated. If the configuration kept
// them, elastic-etcd would move the member to the outdated URLs at the next start.
func (a *adoption) deriveIdentity(self joiner.Member, members []joiner.Member) error {
	o := &a.options
	if o.Name != self.Name && !a.takesNameFromUnit(members) {
		if a.flags["name"] != "" {
			return exit.Usagef("--name=%q, but the member of this host is %q: omit the flag", o.Name, self.Name)
		}
		a.flags["name"], o.Name, o.Given.Name = self.Name, self.Name, true
	}

	urls := strings.Join(self.PeerURLs, ",")
	if slices.Equal(slices.Sorted(slices.Values(settings.SplitList(o.PeerURLs))), slices.Sorted(slices.Values(self.PeerURLs))) {
		return nil
	}

	if a.flags[peerURLsFlag] != "" {
		return exit.Usagef("--%s=%s, but the member of this host is at %s: omit the flag", peerURLsFlag, o.PeerURLs, urls)
	}

	if o.Given.PeerURLs {
		a.warnf("etcd's settings have the peer URLs %s, but the cluster lists this member at %s, so the configuration uses the latter", o.PeerURLs, urls)
	}

	a.flags[peerURLsFlag], o.PeerURLs, o.Given.PeerURLs = urls, urls, true
	return nil
}

// takesNameFromUnit reports whether etcd's settings are known to give the member a name that no member has yet. etcd
// renames its member at the next start then, with or without elastic-etcd.
func (a *adoption) takesNameFromUnit(members []joiner.Member) bool {
	o := a.options
	isFromUnit := o.Name != "" && !o.Given.Name && a.unit.Etcd.IsComplete()
	isTaken := slices.ContainsFunc(members, func(m joiner.Member) bool { return m.Name == o.Name })
	return isFromUnit && !isTaken
}

// deriveVersion configures how a later join finds out the version of etcd, if the unit does not reveal it. It prefers
// the path of a binary to a version number, because the binary shows an upgrade before the new etcd runs.
func (a *adoption) deriveVersion(ctx context.Context, self joiner.Member) {
	o := &a.options
	own, err := confload.EtcdRelease(ctx, *o, a.unit)
	given := o.EtcdVersion != "" || o.EtcdBinary != ""
	shownByUnit := err == nil && own.Known()
	if given || shownByUnit {
		return
	}

	for _, p := range etcdproc.Servers(a.unit.HostRoot) {
		if p.Unit != a.unit.Name || !survivesUpgrade(p.Program) {
			continue
		}
		// Only root may be able to modify the binary, because root will run it.
		if boundedfile.OnlyRoot("/", p.Program) == nil {
			a.flags["etcd-binary"], o.EtcdBinary = p.Program, p.Program
			return
		}
	}

	if version := self.Details.Version; version != "" {
		a.flags["etcd-version"], o.EtcdVersion = version, version
		a.warnf("%s does not show the version of its etcd, so elastic-etcd learns of an upgrade only once the new etcd runs", a.unit.Name)
	}
}

// survivesUpgrade reports whether the next version of etcd is likely to have the same path. A number in it, as in
// /opt/etcd-v3.5.21/etcd, is usually a version or a digest.
func survivesUpgrade(program string) bool {
	return program != "" && !strings.ContainsAny(program, "0123456789")
}

// dryRun makes the decision that the next start would make with the proposed settings. It returns an error if etcd
// would not be allowed to start, and warns if the host could not rejoin after losing its disk.
func (a *adoption) dryRun(ctx context.Context, c joiner.Cluster) error {
	s, err := confload.Resolve(ctx, a.input(a.options), confload.DryRun)
	if err != nil {
		return err
	}

	s.Policy.Promotes = true
	h, err := a.open(s)
	if err != nil {
		return err
	}
	defer h.Close()

	_, seen, err := h.Observe(ctx)
	if err != nil {
		return exit.Refused(err)
	}

	warnings, err := checkPeers(ctx, h, a.unit, s.Policy, a.file())
	if err != nil {
		return err
	}

	a.warnings = append(a.warnings, advice.Texts(warnings...)...)

	seen.Disk.Members = c.Members // with any corrected peer URLs
	if plan := joiner.Decide(s.Policy, seen); plan.Step != joiner.StepEmit {
		return exit.Refused(exit.Errorf("the next start of etcd would be refused: %w", exit.OfPlan(plan)))
	}

	if plan, blocked := joiner.BlocksRejoin(s.Policy, seen, c); blocked && len(c.Members) > 1 {
		a.warnf("after the loss of its disk this host could not join again: %s", format.WithHint(plan.Text, environ.InFile(plan.Advice()).String()))
	}

	if file := a.flags["password-file"]; readableByAll(file) {
		a.warnf("every user can read the password: run `chmod o-r %s`", file)
	}

	return nil
}

func readableByAll(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().Perm()&0o004 != 0
}

// warnOfCluster warns about wrong client URLs, about unreachable members, which may make the derived cluster size too large,
// about a learner on this host, and about a cluster without fault tolerance.
func (a *adoption) warnOfCluster(s joiner.Status, self joiner.Member) {
	for _, m := range s.Cluster.Members {
		r, hasWrongURL := risk.OfClientURLs(m, s.Cluster.Members)
		if hasWrongURL {
			a.warnf("%s. %s", r.Text, r.Remedy)
		}
		switch {
		case !hasWrongURL && slices.Contains(m.PeerURLs, m.Health.Reached):
			a.warnf("member %q has answered only at its peer port: unless it was just slow, clients cannot reach it at %s. "+
				"On that host, check the firewall, and etcd's advertise-client-urls and listen-client-urls", m.Name, strings.Join(m.ClientURLs, ","))
		case m.Health.IsDisplaced():
			a.warnf("member %s does not take part, because %s: if its etcd logs \"cluster ID mismatch\", "+
				"run `elastic-etcd adopt` on that host, which prints how to let it join", m.ID, m.Health.Stranger)
		case m.Health.Reached == "":
			a.warnf("member %s at %q does not answer, but counts towards the cluster size: "+
				"if it is permanently gone, evict it and lower %s", m.ID, m.PeerURLs, environ.OfFlag("cluster-size"))
		}
	}

	if self.Learner {
		a.warnf("this member is a learner, and the next start of etcd promotes it to a voter, and so does elastic-etcd maintain")
	}

	if s.Voters < 3 {
		a.warnf("a cluster of %s loses its quorum if a single disk fails, and then no host can join: "+
			"save snapshots with elastic-etcd snapshot save", format.Count(s.Voters, "voter", "voters"))
	}
}
