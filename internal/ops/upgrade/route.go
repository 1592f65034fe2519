package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Goal is the version that the operator asks for. It is either an exact release, or a minor version, which stands for
// whichever release of it is installed.
type Goal struct {
	Minor joiner.Version
	Exact joiner.Release // zero if any release will do
}

// ParseGoal parses a minor version such as 3.7, or a release such as 3.7.5.
func ParseGoal(text string) (g Goal, err error) {
	if g.Minor, err = etcdbin.ParseMinor(text); err != nil {
		return g, fmt.Errorf("version %.80q: expected a minor version such as 3.7, or a release such as 3.7.5", text)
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

// Facts are what one host knows when it plans an upgrade.
type Facts struct {
	Policy      joiner.Policy
	Observation joiner.Observation // including the data of the v2 API
	Installed   []joiner.Release   // the releases that the binaries of its packages report
	OnlyV2Reads bool               // all v2 requests in its write-ahead log are quorum reads
}

// status returns the status of the cluster, and an error if no upgrade can be planned now.
func (f Facts) status() (joiner.Status, error) {
	s, found := joiner.StatusOf(f.Policy, f.Observation)
	if denial, denied := joiner.ShutOut(f.Policy, f.Observation); denied {
		return s, exit.UnlessDone(denial)
	}

	if copied := joiner.CopiedData(f.Policy, f.Observation); copied != nil {
		return s, exit.UnlessDone(*copied)
	}

	v := s.Cluster.Version
	switch {
	case !found || !s.Quorum:
		return s, exit.UnlessDone(joiner.WhyNot(f.Policy, f.Observation))
	case s.Self == 0:
		return s, exit.Refused(errors.New("this host is not a member: run this command on the host of a member"))
	case v.Major == 3 && v.Minor == 0, !v.Known():
		return s, exit.NotNow(fmt.Errorf("cluster %s has not agreed on a version yet: start all its members", s.Cluster.ID))
	case v.Major != 3 || v.Minor < etcdbin.OldestUpgradable.Minor:
		return s, exit.Refused(fmt.Errorf("cluster %s has version %s, and elastic-etcd can upgrade only "+
			"etcd %s and later: %s", s.Cluster.ID, v, etcdbin.OldestUpgradable, etcdbin.MoveHint()))
	}

	return s, nil
}

// FirstStep returns the first minor version that the members must install. Every later minor version up to the goal
// follows.
func (f Facts) FirstStep(goal Goal) (first joiner.Version, err error) {
	s, err := f.status()
	if err != nil {
		return first, err
	}

	c := s.Cluster
	if c.Downgrading && goal.Minor.Minor <= c.Version.Minor { // the operator has enabled a downgrade
		return goal.Minor, nil
	}

	for _, m := range c.Members {
		if goal.isBelow(releaseOf(m)) {
			return first, exit.Refused(fmt.Errorf("member %q runs etcd %s, which is newer than %s: %s", m.Name, releaseOf(m), goal, downgradeHint))
		}
	}

	switch {
	case goal.Minor.Minor < c.Version.Minor:
		return first, exit.Refused(fmt.Errorf("cluster %s has version %s, which is newer than %s: %s", c.ID, c.Version, goal, downgradeHint))
	case goal.Minor == c.Version, f.needsPatchFirst(c):
		return c.Version, nil
	}

	return etcdbin.NextMinor(c.Version), nil
}

const downgradeHint = "upgrade can go back by only one minor version, and only after etcdctl downgrade enable (docs/restart.md)"

func (g Goal) isBelow(r joiner.Release) bool {
	hasNewerPatch := g.Exact.Version == r.Version && r.Patch > g.Exact.Patch
	return r.Minor > g.Minor.Minor || hasNewerPatch
}

// needsPatchFirst reports whether the members must install a newer patch release of their current minor version before
// they move to the next. The patch is required if their release has a defect that harms the upgrade. If etcd's
// maintainers only recommend a newer patch release, the members use it if it is installed.
func (f Facts) needsPatchFirst(c joiner.Cluster) bool {
	installed, _ := f.installedRelease(c.Version)
	return slices.ContainsFunc(c.Members, func(m joiner.Member) bool {
		r := releaseOf(m)
		recommended := r.Patch < joiner.LeastBefore(etcdbin.NextMinor(c.Version)).Patch && r.Patch < installed.Patch
		needsPatch := recommended || harmsUpgrade(r)
		return r.Version == c.Version && needsPatch
	})
}

func harmsUpgrade(r joiner.Release) bool {
	return slices.ContainsFunc(joiner.Defects(), func(d joiner.Defect) bool { return slices.Contains(d.During, joiner.DuringUpgrade) && d.Affects(r) })
}

// Route lists the releases that one host goes through.
type Route struct {
	From joiner.Release // the release that its member runs; if it is down, the minor version with patch 0
	// Steps are the releases that it will run, one after the other. Those that it has already passed are left out.
	Steps    []joiner.Release
	Warnings []string
}

// Route returns this host's route to the goal, beginning with the minor version firstStep. It returns an error for the
// first obstacle that waiting would not remove.
func (f Facts) Route(firstStep joiner.Version, goal Goal) (r Route, err error) {
	s, err := f.status()
	if err != nil {
		return r, err
	}

	r.From = f.runningRelease(s)
	if r.Steps, err = f.remainingSteps(r.From, firstStep, goal, s.Cluster.Downgrading); err != nil {
		return r, err
	}

	o := f.Observation
	if f.snapshotRemovesV2Reads(s.Cluster) {
		o.Disk.V2.Logged = false
	}

	beginsWithNextMinor := len(r.Steps) > 0 && r.Steps[0].Version == etcdbin.NextMinor(r.From.Version)
	if beginsWithNextMinor && r.From.Minor > s.Cluster.Version.Minor {
		o = withMembersAt(o, r.From) // assume that the other members will complete the previous step
	}

	for _, step := range r.Steps {
		o.EtcdRelease = step
		o.EtcdVersion = step.Version
		if plan := joiner.DecideUpgrade(f.Policy, o); plan.Step == joiner.StepRefuse {
			return r, exit.UnlessDone(plan)
		}
		statusAtStep, _ := joiner.StatusOf(f.Policy, o)
		r.Warnings = append(r.Warnings, statusAtStep.Cluster.UnmetConditions(step.Version, o.AuthIsOff)...)
		o = withMembersAt(o, step)
	}

	return r, nil
}

// snapshotRemovesV2Reads reports whether the raft snapshot that is forced before the step to 3.6 (see raftsnapshot.go)
// removes the last v2 requests from the log that etcd replays. It does not if the last raft snapshot has v2 keys or
// users (V2.Saved), or while a member serves the v2 API (V2.At), because more requests may follow.
func (f Facts) snapshotRemovesV2Reads(c joiner.Cluster) bool {
	own := f.Observation.Disk
	return f.OnlyV2Reads && own.Running && !own.V2.Saved && c.V2.At == ""
}

// runningRelease returns the release of this host's member.
func (f Facts) runningRelease(s joiner.Status) joiner.Release {
	if r := releaseOf(s.Own()); r.Known() {
		return r
	}
	return joiner.Release{Version: cmp.Or(f.Observation.Disk.StorageVersion, s.Cluster.Version)}
}

// remainingSteps returns the installed release for each step that this host has not yet passed.
func (f Facts) remainingSteps(running joiner.Release, first joiner.Version, goal Goal, downgrading bool) (steps []joiner.Release, err error) {
	var missing []string
	for minor := first; minor.Minor <= goal.Minor.Minor; minor = etcdbin.NextMinor(minor) {
		installed, found := f.installedRelease(minor)
		isGoal := minor == goal.Minor
		isOlder := found && installed.Version == running.Version && installed.Patch < running.Patch
		isPassed := minor.Minor < running.Minor || isOlder
		switch {
		case !isGoal && !downgrading && isPassed:
			// This host is already beyond that step, as after an interrupted upgrade.
		case !found:
			missing = append(missing, etcdbin.PackageName(minor))
		case isGoal && goal.Exact.Known() && installed != goal.Exact:
			return nil, exit.Refused(fmt.Errorf("the package %s has etcd %s, and not %s: install that release, or give --to=%s",
				etcdbin.PackageName(minor), installed, goal, minor))
		case isOlder:
			return nil, exit.Refused(fmt.Errorf("this host runs etcd %s, and the package %s has the older %s: install a newer one",
				running, etcdbin.PackageName(minor), installed))
		case minor.Minor < running.Minor && !downgrading:
			return nil, exit.Refused(fmt.Errorf("this host runs etcd %s, which is newer than %s: %s", running, goal, downgradeHint))
		default:
			steps = append(steps, installed)
		}
	}

	if len(missing) > 0 {
		return nil, exit.Refused(fmt.Errorf("the upgrade to etcd %s needs packages that are not installed: %s", goal, strings.Join(missing, " ")))
	}

	return steps, nil
}

// withMembersAt returns the observation as it will be once all members run the release r or a later one.
func withMembersAt(o joiner.Observation, r joiner.Release) joiner.Observation {
	o.Clusters = slices.Clone(o.Clusters)
	for i := range o.Clusters {
		c := &o.Clusters[i]
		c.Version = r.Version
		c.Members = slices.Clone(c.Members)
		for j := range c.Members {
			m := &c.Members[j]
			running := releaseOf(*m)
			hasOlderPatch := running.Minor == r.Minor && running.Patch < r.Patch
			if running.Minor < r.Minor || hasOlderPatch {
				m.Version, m.Details.Version = r.Version, r.String()
			}
		}
	}

	if r.Version.HasV2() && !harmsUpgrade(r) { // this release repairs lost promotions when it starts
		o.Disk.LostPromotions = 0
	}

	return o
}

// CheckReplacement returns nil if it is safe right now to replace this host's etcd by the target release. If
// exit.Retryable accepts the error, the caller should wait and try again.
func (f Facts) CheckReplacement(target joiner.Release) error {
	s, err := f.status()
	if err != nil {
		return err
	}

	if from := f.runningRelease(s); target.Version == etcdbin.NextMinor(from.Version) {
		if err := CheckStepComplete(s, from.Version); err != nil && from.Minor > s.Cluster.Version.Minor {
			return err
		}
		if err := checkConverted(s.Own(), from.Version); err != nil {
			return err
		}
	}

	o := f.Observation
	o.EtcdRelease = target
	o.EtcdVersion = target.Version
	return exit.UnlessDone(joiner.DecideUpgrade(f.Policy, o))
}

// CheckStepComplete returns nil once the cluster has completed the step to a minor version. Otherwise the error says
// what is missing.
func CheckStepComplete(s joiner.Status, minor joiner.Version) error {
	for _, m := range s.Cluster.Members {
		if !m.Version.Known() || m.Version.Minor < minor.Minor {
			return exit.NotNow(fmt.Errorf("member %q is not known to run etcd %s yet", m.Name, minor))
		}
		if err := checkConverted(m, minor); err != nil {
			return err
		}
	}
	if !s.Quorum || s.Cluster.Version.Minor < minor.Minor {
		return exit.NotNow(fmt.Errorf("etcd has not raised the version of the cluster to %s yet", minor))
	}
	return nil
}

// checkConverted returns an error while a member's data is in the format of an older minor version.
func checkConverted(m joiner.Member, minor joiner.Version) error {
	if format := m.Details.StorageVersion; format.Known() && format.Minor < minor.Minor {
		return exit.NotNow(fmt.Errorf("etcd has not converted the data of member %q to %s yet", m.Name, minor))
	}
	return nil
}

func (f Facts) installedRelease(minor joiner.Version) (joiner.Release, bool) {
	if i := slices.IndexFunc(f.Installed, func(r joiner.Release) bool { return r.Version == minor }); i >= 0 {
		return f.Installed[i], true
	}
	return joiner.Release{}, false
}

// releaseOf returns the release that a member has reported, or the zero value.
func releaseOf(m joiner.Member) joiner.Release {
	r, _ := joiner.ParseRelease(m.Details.Version)
	return r
}
