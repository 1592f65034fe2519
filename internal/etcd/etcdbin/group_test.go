package etcdbin

import (
	"cmp"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestChooseInGroup(t *testing.T) {
	used := Record{InUse: true}
	ready := joiner.Versions{Cluster: v(6), JoinsGroup: true}
	blocked := joiner.Versions{Cluster: v(6), JoinsGroup: true, NoUpgrade: "a member is not ready"}
	for name, c := range map[string]struct {
		Facts
		want  string
		waits bool // unless the distribution's etcd fits
	}{
		"only the next":                    {Facts{Record: used, Versions: ready, Installed: packages(7)}, "3.7", false},
		"only the next, not ready":         {Facts{Record: used, Versions: blocked, Installed: packages(7)}, "3.7", true},
		"both":                             {Facts{Record: used, Versions: ready, Installed: packages(6, 7)}, "3.7", false},
		"both, not ready":                  {Facts{Record: used, Versions: blocked, Installed: packages(6, 7)}, "3.6", false},
		"one step at a time":               {Facts{Record: used, Versions: ready, Installed: packages(6, 7, 8)}, "3.7", false},
		"setup names the cluster's":        {Facts{Record: Record{InUse: true, BootstrapWith: v(6)}, Versions: ready, Installed: packages(6, 7)}, "3.6", false},
		"setup names the next":             {Facts{Record: Record{BootstrapWith: v(7)}, OwnVersion: v(6), Versions: ready, Installed: packages(7)}, "3.7", false},
		"two ahead":                        {Facts{Record: used, Versions: ready, Installed: packages(8)}, "3.8", true},
		"an old image":                     {Facts{Record: used, Versions: ready, Installed: packages(5)}, "3.5", true},
		"own etcd is the cluster's":        {Facts{OwnVersion: v(6), Versions: ready, Installed: packages(7)}, "own", false},
		"own etcd is the next":             {Facts{OwnVersion: v(7), Versions: ready, Installed: packages(6)}, "own", false},
		"own etcd is the next, not ready":  {Facts{OwnVersion: v(7), Versions: blocked, Installed: packages(6)}, "3.6", false},
		"own etcd is two ahead":            {Facts{OwnVersion: v(8), Versions: ready}, "own", true},
		"own etcd is too old":              {Facts{OwnVersion: v(4), Versions: ready, Installed: packages(7)}, "3.7", false},
		"an upgraded member boots again":   {Facts{Record: Record{InUse: true, Minor: v(7)}, HasData: true, Data: v(6), Cluster: v(6), Installed: packages(6, 7)}, "3.7", false},
		"an old member with both, as well": {Facts{Record: Record{InUse: true, Minor: v(6)}, HasData: true, Data: v(6), Cluster: v(6), Installed: packages(6, 7)}, "3.6", false},
	} {
		p, err := Choose(c.Facts)
		if got := cmp.Or(p.Etcd, "own"); err != nil || got != c.want || c.IsFallback(p) != c.waits {
			t.Errorf("%s: got %s, second best %t, error %v; want %s, %t", name, got, c.IsFallback(p), err, c.want, c.waits)
		}
	}
}
