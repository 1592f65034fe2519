package joiner

import (
	"errors"
	"regexp"
	"slices"
	"testing"
)

// spelledFlag matches a flag of elastic-etcd in a hint, which has one dash. With two, it is a flag of
// etcd or of a command to type, such as etcdctl's --endpoints.
var spelledFlag = regexp.MustCompile(`(?:^|[\s(])-([a-z][a-z0-9-]+)`)

func flagsIn(text string) (names []string) {
	for _, m := range spelledFlag.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// TestHintFlags: in all cases, the flags in the text of a hint are those in its data. If this fails,
// pass the flag to advise instead of spelling it.
func TestHintFlags(t *testing.T) {
	for _, c := range allCases(t) {
		for _, plan := range c.plans() {
			if got, want := plan.HintFlags(), flagsIn(plan.Hint); !slices.Equal(got, want) {
				t.Errorf("%s: the flags are %q, but the hint names %q: %s", c.name, got, want, plan.Hint)
			}
		}
		s, _ := StatusOf(c.policy, c.obs)
		if _, why := s.CanStop(); !slices.Equal(s.CanStopFlags(), flagsIn(why)) {
			t.Errorf("%s: the flags are %q, but CanStop says: %s", c.name, s.CanStopFlags(), why)
		}
	}
}

// TestValueIsNoFlag: a name or a path of the user stays text, whatever it looks like.
func TestValueIsNoFlag(t *testing.T) {
	plan := refuse(NameInUse, "text", "move away: /a -name %s")
	if plan.Hint != "move away: /a -name %s" || len(plan.HintFlags()) > 0 {
		t.Errorf("the hint is %q, with the flags %q", plan.Hint, plan.HintFlags())
	}
}

func TestRefusalKeepsFlags(t *testing.T) {
	plan := orRefuse("write", &Refusal{Err: errors.New("read-only"), Hint: "pass -data-dir or -wal-dir", HintFlags: "data-dir wal-dir"})
	if got := plan.HintFlags(); !slices.Equal(got, []string{"data-dir", "wal-dir"}) {
		t.Errorf("the flags are %q", got)
	}
}

func TestDoubtHasTheHintOfARestore(t *testing.T) {
	s := Sighting{URL: "http://10.0.0.2:2380", Denied: AuthRequired, Error: "user name is empty"}
	if text, hint := s.Doubt(); text != s.doubted().Text || hint != s.doubted().Hint {
		t.Errorf("a recovery says %q and %q, a restore %+v", text, hint, s.doubted())
	}
}
