package joiner

import (
	"fmt"
	"slices"
)

// upgradeCondition is something that etcd's maintainers recommend before the upgrade to a minor version. It only
// leads to a warning. A condition that is known to prevent harm is a Defect instead, and leads to a refusal.
type upgradeCondition struct {
	to       Version
	minPatch int64  // the patch level that all members of the previous minor version should run, or 0
	text     string // for a condition of another kind
}

var upgradeConditions = []upgradeCondition{
	{to: Version{3, 5}, text: "etcd does not support this rolling upgrade while auth is on: until all members run 3.5, do not add users or change passwords with etcdctl (password-emptied, etcd#11943), and do not run etcdctl auth status, which crashes older 3.4 releases; meanwhile, a client with a password and several endpoints can stall for seconds, because 3.4 and 3.5 reject each other's auth tokens"},
	{to: Version{3, 6}, minPatch: 32},
	{to: Version{3, 7}, minPatch: 11},
}

// LeastBefore returns the release that etcd's maintainers ask for on all members before the upgrade to a
// minor version, or the zero value.
func LeastBefore(to Version) Release {
	for _, condition := range upgradeConditions {
		if condition.to == to && condition.minPatch > 0 {
			return Release{Version{to.Major, to.Minor - 1}, condition.minPatch}
		}
	}
	return Release{}
}

// UnmetConditions returns a warning for each condition that the members of an older minor version do not meet.
func (c Cluster) UnmetConditions(to Version) (warnings []string) {
	older := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return !m.release().Known() || m.Version.atLeast(to) })
	for _, condition := range upgradeConditions {
		if condition.to != to || len(older) == 0 {
			continue
		}
		if condition.text != "" {
			warnings = append(warnings, condition.text)
		}
		if i := slices.IndexFunc(older, func(m Member) bool { return m.release().Patch < condition.minPatch }); i >= 0 {
			m := older[i]
			warnings = append(warnings, fmt.Sprintf("etcd's maintainers ask for %s or later on all members before %s, and member %s runs %s",
				Release{m.Version, condition.minPatch}, to, describe(m), m.release()))
		}
	}
	return warnings
}
