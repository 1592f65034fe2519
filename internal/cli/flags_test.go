package cli

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestUnitNeedsNoSuffix(t *testing.T) {
	for name, want := range map[string]string{
		"etcd-member":  "etcd-member.service",
		"etcd@3.6":     "etcd@3.6.service",
		"etcd.service": "etcd.service",
		"etcd.socket":  "etcd.socket",
		"../etcd":      "../etcd",
		"":             "",
	} {
		for source, in := range map[string]input{
			"flag":     {args: []string{"setup", "--unit", name}},
			"variable": {args: []string{"setup"}, env: []string{"ELASTIC_ETCD_UNIT=" + name}},
		} {
			a := newApp(in, nil, nil)
			c := &cli.Command{Flags: []cli.Flag{a.flags.unit()}, Action: func(context.Context, *cli.Command) error { return nil }}
			if err := c.Run(t.Context(), in.args); err != nil {
				t.Fatal(err)
			}

			if got := givenFlags(c)["unit"]; got != want {
				t.Errorf("unit from the %s %q = %q, want %q", source, name, got, want)
			}
		}
	}
}

// A script may write --keys-only=$EMPTY, which the flag library would reject.
func TestSwitchTakesAnEmptyValue(t *testing.T) {
	_, _, stderr := elastic(t, nil, "snapshot", "get", "--keys-only=", "/a", filepath.Join(t.TempDir(), "missing.db"))
	if !strings.Contains(stderr, "missing.db") {
		t.Errorf("the command did not get as far as its snapshot: %s", stderr)
	}
}

// The line of a hook and the variables are also read without the flag library, and must be understood in the same way.
func TestSwitchesAreKnownWithoutTheFlagLibrary(t *testing.T) {
	root := blankApp().root()
	want := map[string]bool{}
	_ = root.Walk(func(c *cli.Command) error {
		for _, f := range c.Flags {
			on, isSwitch := f.(*cli.BoolFlag)
			switch {
			case isSwitch && len(on.GetEnvVars()) > 0:
				want[on.GetEnvVars()[0]] = true
			case isSwitch && (c == root || c == root.Command("apply")):
				want[environ.OfFlag(on.Name)] = true
			}
		}
		return nil
	})

	got := map[string]bool{}
	for _, name := range environ.Switches() {
		got[environ.OfFlag(name)] = true
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("environ.Switches (-want +got):\n%s", diff)
	}
}
