package confload

import (
	"context"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestDataDirIsNotGuessedWithoutUnit(t *testing.T) {
	for _, c := range []struct {
		loaded      bool
		given, want string
	}{{true, "", "n1.etcd"}, {false, "", ""}, {false, "/nonexistent", "/nonexistent"}} {
		in := Input{Options: defaults(), Unit: unitWith("NAME=n1", "INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380")}
		in.Unit.Manager, in.Unit.Unit.Loaded = noMounts{}, c.loaded
		in.Options.DataDir, in.Options.Given.DataDir = c.given, c.given != ""
		s, err := Resolve(t.Context(), in, Observer)
		if err != nil || !strings.HasSuffix(s.Policy.DataDir, c.want) || strings.Contains(s.NoDataDir, "etcd.service is missing") != (c.want == "") {
			t.Errorf("%+v: got %q, %q, %v", c, s.Policy.DataDir, s.NoDataDir, err)
		}
	}
}

type noMounts struct{ *generator.Manager }

func (noMounts) Unmounted(context.Context, string) (string, error) { return "", nil }
