package conffile

import (
	"context"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

type oneUnit generator.Unit

func (u oneUnit) Unit(context.Context, string) (generator.Unit, error) { return generator.Unit(u), nil }

func TestShortIntervalNeedsAShorterTimer(t *testing.T) {
	for _, c := range []struct {
		every   string
		dropIns []string
		want    int
	}{{"20s", nil, 1}, {"20s", []string{"override.conf"}, 0}, {"auto", nil, 0}} {
		timer := oneUnit{Loaded: true, DropIns: c.dropIns}
		if got := new(Config).checkFrequentTimer(t.Context(), timer, c.every); len(got) != c.want {
			t.Errorf("%s with the drop-ins %q: got %v, want %d warnings", c.every, c.dropIns, got, c.want)
		}
	}
}
