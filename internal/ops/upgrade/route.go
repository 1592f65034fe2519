// Package upgrade moves the members of a cluster to another release of etcd, from the packages that stand
// side by side. route.go has the rules, which are pure functions. Member carries out a step on this host,
// and Cluster orders the steps on all hosts.
package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Goal is the version that the operator asks for: the installed release of a minor, or exactly one release.
type Goal struct {
	Minor joiner.Version
	Exact joiner.Release // zero for any
}

// ParseGoal reads a minor such as 3.7, or a release such as 3.7.3.
func ParseGoal(text string) (g Goal, err error) {
	if g.Minor, err = etcdbin.ParseMinor(text); err != nil {
		return g, fmt.Errorf("version %.80q: expected a minor version such as 3.7, or a release such as 3.7.3", text)
	}
	if g.Minor.Major != 3 || g.Minor.Minor < etcdbin.Oldest.Minor || g.Minor.Minor > 99 {
		return g, fmt.Errorf("there is no package of etcd %s: the oldest packaged version is %s", g.Minor, etcdbin.Oldest)
	}
	g.Exact, _ = joiner.ParseRelease(text)
	return g, nil
}

func (g Goal) String() string {
	if g.Exact.Known() {
		return g.Exact.String()
	}
	return g.Minor.String()
}

// Facts are what one host knows.
type Facts struct {
	Policy      joiner.Policy
	Observation joiner.Observation // with the data of the API v2
	Installed   []joiner.Release   // what the binaries of its packages report
	OnlyV2Reads bool               // the requests of the API v2 in its log are all quorum reads
}

// status returns the cluster, or why an upgrade cannot be planned now.
func (f Facts) status() (joiner.Status, error) {
	s, found := joiner.StatusOf(f.Policy, f.Observation)
	if denial, denied := joiner.ShutOut(f.Policy, f.Observation); denied {
		return s, host.ExitUnlessDone(denial)
	}
	if copied := joiner.CopiedData(f.Policy, f.Observation); copied != nil {
		return s, host.ExitUnlessDone(*copied)
	}
	switch v := s.Cluster.Version; {
	case !found || !s.Quorum:
		return s, host.ExitUnlessDone(joiner.WhyNot(f.Policy, f.Observation))
	case s.Self == 0:
		return s, exit.Refused(errors.New("this host is not a member: run this command on the host of a member"))
	case v.Major == 3 && v.Minor == 0, !v.Known():
		return s, exit.NotNow(fmt.Errorf("cluster %s has not agreed on a version yet: start all its members", s.Cluster.ID))
	case v.Major != 3 || v.Minor+1 < etcdbin.Oldest.Minor:
		return s, exit.Refused(fmt.Errorf("cluster %s has version %s, but the oldest packaged version is %s: upgrade it to 3.4 by hand first (docs/restart.md)", s.Cluster.ID, v, etcdbin.Oldest))
	}
	return s, nil
}

// FirstStep returns the minor with which the members begin their way to a goal. Each later minor follows.
func (f Facts) FirstStep(goal Goal) (first joiner.Version, err error) {
	s, err := f.status()
	if err != nil {
		return first, err
	}
	c := s.Cluster
	if c.Downgrading && goal.Minor.Minor <= c.Version.Minor { // the operator has enabled that
		return goal.Minor, nil
	}
	for _, m := range c.Members {
		if goal.isBelow(releaseOf(m)) {
			return first, exit.Refused(fmt.Errorf("member %q runs etcd %s, which is newer than %s: %s", m.Name, releaseOf(m), goal, downHint))
		}
	}
	switch {
	case goal.Minor.Minor < c.Version.Minor:
		return first, exit.Refused(fmt.Errorf("cluster %s has version %s, which is newer than %s: %s", c.ID, c.Version, goal, downHint))
	case goal.Minor == c.Version, f.patchesFirst(c):
		return c.Version, nil
	}
	return after(c.Version), nil
}

const downHint = "upgrade can go back by only one minor version, and only after etcdctl downgrade enable (docs/restart.md)"

func (g Goal) isBelow(r joiner.Release) bool {
	return r.Minor > g.Minor.Minor || (g.Exact.Version == r.Version && r.Patch > g.Exact.Patch)
}

// patchesFirst reports whether the members take a newer release of their own minor before the next one.
// They must if theirs has a defect that harms the upgrade. If etcd's maintainers merely ask for it, they
// do if it is installed.
func (f Facts) patchesFirst(c joiner.Cluster) bool {
	installed, _ := f.installed(c.Version)
	return slices.ContainsFunc(c.Members, func(m joiner.Member) bool {
		r := releaseOf(m)
		askedFor := r.Patch < joiner.LeastBefore(after(c.Version)).Patch && r.Patch < installed.Patch
		return r.Version == c.Version && (askedFor || harmsUpgrade(r))
	})
}

func harmsUpgrade(r joiner.Release) bool {
	return slices.ContainsFunc(joiner.Defects(), func(d joiner.Defect) bool { return slices.Contains(d.During, joiner.DuringUpgrade) && d.Affects(r) })
}

// Route is the way of one host.
type Route struct {
	From joiner.Release // what its member runs; only the minor, and a patch of 0, if it is down
	// Steps are the packages that it runs in turn. It leaves out those that it has passed.
	Steps    []joiner.Release
	Warnings []string
}

// Route returns this host's way from a first step to the goal, or the first obstacle on it that does not pass.
func (f Facts) Route(first joiner.Version, goal Goal) (r Route, err error) {
	s, err := f.status()
	if err != nil {
		return r, err
	}
	r.From = f.running(s)
	if r.Steps, err = f.packages(r.From, first, goal, s.Cluster.Downgrading); err != nil {
		return r, err
	}
	o := f.Observation
	if f.outgrowsV2Reads(s.Cluster) {
		o.Disk.V2.Logged = false
	}
	if len(r.Steps) > 0 && r.Steps[0].Version == after(r.From.Version) && r.From.Minor > s.Cluster.Version.Minor {
		o = withMembersAt(o, r.From) // the others are on their way through the former step
	}
	for _, step := range r.Steps {
		o.EtcdRelease, o.EtcdVersion = step, step.Version
		if plan := joiner.DecideUpgrade(f.Policy, o); plan.Step == joiner.StepRefuse {
			return r, host.ExitUnlessDone(plan)
		}
		then, _ := joiner.StatusOf(f.Policy, o)
		r.Warnings = append(r.Warnings, then.Cluster.UnmetConditions(step.Version)...)
		o = withMembersAt(o, step)
	}
	return r, nil
}

// outgrowsV2Reads reports whether the raft snapshot that the step to 3.6 forces leaves the API v2 behind. It does
// not while a member serves that API, because more requests may follow.
func (f Facts) outgrowsV2Reads(c joiner.Cluster) bool {
	own := f.Observation.Disk
	return f.OnlyV2Reads && own.Running && !own.V2.Saved && c.V2.At == ""
}

// running returns the release of this host's member.
func (f Facts) running(s joiner.Status) joiner.Release {
	if r := releaseOf(s.Own()); r.Known() {
		return r
	}
	return joiner.Release{Version: cmp.Or(f.Observation.Disk.StorageVersion, s.Cluster.Version)}
}

// packages returns the installed release of each step that a host has not passed.
func (f Facts) packages(running joiner.Release, first joiner.Version, goal Goal, downgrading bool) (steps []joiner.Release, err error) {
	var missing []string
	for minor := first; minor.Minor <= goal.Minor.Minor; minor = after(minor) {
		installed, found := f.installed(minor)
		isGoal := minor == goal.Minor
		isOlder := found && installed.Version == running.Version && installed.Patch < running.Patch
		switch {
		case !isGoal && !downgrading && (minor.Minor < running.Minor || isOlder):
		case !found:
			missing = append(missing, etcdbin.PackageName(minor))
		case isGoal && goal.Exact.Known() && installed != goal.Exact:
			return nil, exit.Refused(fmt.Errorf("the package %s has etcd %s, and not %s: install that release, or give --to=%s", etcdbin.PackageName(minor), installed, goal, minor))
		case isOlder:
			return nil, exit.Refused(fmt.Errorf("this host runs etcd %s, and the package %s has the older %s: install a newer one", running, etcdbin.PackageName(minor), installed))
		case minor.Minor < running.Minor && !downgrading:
			return nil, exit.Refused(fmt.Errorf("this host runs etcd %s, which is newer than %s: %s", running, goal, downHint))
		default:
			steps = append(steps, installed)
		}
	}
	if len(missing) > 0 {
		return nil, exit.Refused(fmt.Errorf("the upgrade to etcd %s needs packages that are not installed: %s", goal, strings.Join(missing, " ")))
	}
	return steps, nil
}

// withMembersAt returns the observation as it will be once all members run a release or a later one.
func withMembersAt(o joiner.Observation, r joiner.Release) joiner.Observation {
	o.Clusters = slices.Clone(o.Clusters)
	for i := range o.Clusters {
		c := &o.Clusters[i]
		c.Version, c.Members = r.Version, slices.Clone(c.Members)
		for j := range c.Members {
			m := &c.Members[j]
			if has := releaseOf(*m); has.Minor < r.Minor || (has.Minor == r.Minor && has.Patch < r.Patch) {
				m.Version, m.Details.Version = r.Version, r.String()
			}
		}
	}
	if r.Version.HasV2() && !harmsUpgrade(r) { // its start repairs them
		o.Disk.LostPromotions = 0
	}
	return o
}

// MayGo returns nil if this host's etcd may be replaced by a release now. An error that exit.Retryable
// accepts is worth waiting for.
func (f Facts) MayGo(to joiner.Release) error {
	s, err := f.status()
	if err != nil {
		return err
	}
	if from := f.running(s); to.Version == after(from.Version) {
		if err := Settled(s, from.Version); err != nil && from.Minor > s.Cluster.Version.Minor {
			return err
		}
		if err := converted(s.Own(), from.Version); err != nil {
			return err
		}
	}
	o := f.Observation
	o.EtcdRelease, o.EtcdVersion = to, to.Version
	return host.ExitUnlessDone(joiner.DecideUpgrade(f.Policy, o))
}

// Settled returns nil once a cluster has completed the step to a minor, and otherwise what is missing.
func Settled(s joiner.Status, minor joiner.Version) error {
	for _, m := range s.Cluster.Members {
		if !m.Version.Known() || m.Version.Minor < minor.Minor {
			return exit.NotNow(fmt.Errorf("member %q is not known to run etcd %s yet", m.Name, minor))
		}
		if err := converted(m, minor); err != nil {
			return err
		}
	}
	if !s.Quorum || s.Cluster.Version.Minor < minor.Minor {
		return exit.NotNow(fmt.Errorf("etcd has not raised the version of the cluster to %s yet", minor))
	}
	return nil
}

// converted returns an error while the data of a member has the format of an older minor.
func converted(m joiner.Member, minor joiner.Version) error {
	if format := m.Details.StorageVersion; format.Known() && format.Minor < minor.Minor {
		return exit.NotNow(fmt.Errorf("etcd has not converted the data of member %q to %s yet", m.Name, minor))
	}
	return nil
}

func (f Facts) installed(minor joiner.Version) (joiner.Release, bool) {
	if i := slices.IndexFunc(f.Installed, func(r joiner.Release) bool { return r.Version == minor }); i >= 0 {
		return f.Installed[i], true
	}
	return joiner.Release{}, false
}

// releaseOf returns the zero value for a member that has not told its release.
func releaseOf(m joiner.Member) joiner.Release {
	r, _ := joiner.ParseRelease(m.Details.Version)
	return r
}

func after(v joiner.Version) joiner.Version {
	return joiner.Version{Major: v.Major, Minor: v.Minor + 1}
}
