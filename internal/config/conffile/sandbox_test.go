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

func TestCheckReadable(t *testing.T) {
	hidesHome := generator.Execution{Hidden: []string{"/home"}, Mounted: []string{"/home/bound", "/tmp", "/var/tmp"}}
	for _, c := range []struct {
		dataDir, walDir string
		isHidden        bool
	}{
		{"/srv/etcd", "", false}, {"/home/bound/etcd", "", false},
		{"/home/etcd", "", true}, {"/srv/etcd", "/var/tmp/wal", true},
	} {
		if err := CheckReadable(generator.Unit{Execution: hidesHome}, c.dataDir, c.walDir); (err != nil) != c.isHidden {
			t.Errorf("CheckReadable(%q, %q) = %v, want an error: %t", c.dataDir, c.walDir, err, c.isHidden)
		}
	}
}
