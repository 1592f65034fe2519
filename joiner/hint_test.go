package joiner

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// spelledFlag matches a flag in a hint, with its dashes.
	spelledFlag = regexp.MustCompile(`(?:^|[\s(])(--?)([a-z][a-z0-9-]+)`)
	// typedCommand matches a command in a hint, or a flag of etcd. These are no settings of elastic-etcd.
	typedCommand = regexp.MustCompile(`(: etcd --|etcdctl member |elastic-etcd setup --|repair --join=|repair --for-restore|repair --fresh-start)[^;]*|uses --wal-dir`)
)

// flagsIn returns the flags in a text that hint.go declares, and those with one dash, which is wrong.
func flagsIn(declared, text string) (names []string) {
	for _, m := range spelledFlag.FindAllStringSubmatch(typedCommand.ReplaceAllString(text, ""), -1) {
		switch dashes, name := m[1], m[2]; {
		case dashes == "-":
			names = append(names, dashes+name)
		case strings.Contains(declared, `advice.Flag = "`+name+`"`):
			names = append(names, name)
		}
	}
	return names
}

// TestHintFlags: in every case, the flags in the text of a hint match HintFlags. If this fails, pass the flag to
// advice.Of instead of spelling it out.
func TestHintFlags(t *testing.T) {
	declared, err := os.ReadFile("hint.go")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range allCases(t) {
		for _, plan := range c.plans() {
			if got, want := plan.Advice().Flags(), flagsIn(string(declared), plan.Hint); !slices.Equal(got, want) {
				t.Errorf("%s: the flags are %q, but the hint names %q: %s", c.name, got, want, plan.Hint)
			}
		}
		s, _ := StatusOf(c.policy, c.obs)
		if _, why := s.CanStop(); !slices.Equal(s.CanStopFlags(), flagsIn(string(declared), why)) {
			t.Errorf("%s: the flags are %q, but CanStop says: %s", c.name, s.CanStopFlags(), why)
		}
	}
}

// TestValueIsNoFlag: a name or a path from the user is treated as plain text, even if it looks like a flag.
func TestValueIsNoFlag(t *testing.T) {
	plan := refuse(NameInUse, "text", "move away: /a -name %s")
	if plan.Hint != "move away: /a -name %s" || len(plan.Advice().Flags()) > 0 {
		t.Errorf("the hint is %q, with the flags %q", plan.Hint, plan.Advice().Flags())
	}
}

func TestRefusalKeepsFlags(t *testing.T) {
	plan := refusalOf("write", &Refusal{Err: errors.New("read-only"), Hint: "pass --data-dir or --wal-dir", HintFlags: "data-dir wal-dir"})
	if got := plan.Advice().Flags(); !slices.Equal(got, []string{"data-dir", "wal-dir"}) {
		t.Errorf("the flags are %q", got)
	}
}

func TestDoubtHasTheHintOfARestore(t *testing.T) {
	s := Sighting{URL: "http://10.0.0.2:2380", Denied: AuthRequired, Error: "user name is empty"}
	if text, hint := s.Doubt(); text != s.unidentifiedRefusal().Text || hint != s.unidentifiedRefusal().Hint {
		t.Errorf("a recovery says %q and %q, a restore %+v", text, hint, s.unidentifiedRefusal())
	}
}
