package joiner

import (
	"slices"
	"testing"
)

// A defect that one version never fixes is either in the next version too, or known to be fixed there.
func TestEveryVersionIsInTheDefects(t *testing.T) {
	for _, d := range Defects() {
		for _, some := range d.Affected {
			next := some.Minor.Next()
			if some.Fixed != notFixed || next.IsNewerThanSupported() {
				continue
			}

			isListed := slices.ContainsFunc(d.Affected, func(r Releases) bool { return r.Minor == next })
			if !isListed && d.FixedMinor != next {
				t.Errorf("%s has no fix in %s, want %s in Affected or as FixedMinor", d.Name, some.Minor, next)
			}
		}
	}
}

func TestEveryVersionHasUpgradeConditions(t *testing.T) {
	for _, from := range supportedVersions {
		to := from.Next()
		isListed := slices.ContainsFunc(upgradeConditions, func(c upgradeCondition) bool { return c.to == to })
		if slices.Contains(supportedVersions, to) && !isListed {
			t.Errorf("upgradeConditions lacks %s, want a row, even if it has no condition", to)
		}
	}
}

func TestDefectsOfANewerEtcd(t *testing.T) {
	lastPatch := Release{Version: NewestVersion(), Patch: 999}
	for _, newer := range []Version{NewestVersion().Next(), {Major: NewestVersion().Major + 1}} {
		for _, d := range Defects() {
			if got, want := d.Affects(Release{Version: newer}), d.Affects(lastPatch); got != want {
				t.Errorf("%s affects %s: %t, want %t", d.Name, newer, got, want)
			}
		}
	}
}
