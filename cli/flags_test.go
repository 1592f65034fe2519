package cli

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"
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

// A script may write --keys-only=$EMPTY. The flag library rejects that.
func TestSwitchTakesAnEmptyValue(t *testing.T) {
	_, _, stderr := elastic(t, nil, "snapshot", "get", "--keys-only=", "/a", filepath.Join(t.TempDir(), "missing.db"))
	if !strings.Contains(stderr, "missing.db") {
		t.Errorf("the command did not get as far as its snapshot: %s", stderr)
	}
	if code, _, stderr := elastic(t, nil, "status", "--help="); code != 0 {
		t.Errorf("status --help= exits with %d, want 0: %s", code, stderr)
	}
}
