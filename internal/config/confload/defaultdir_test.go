package confload

import (
	"cmp"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
)

func TestChooseDefaultDir(t *testing.T) {
	const root, disk = "/n1.etcd", "/disk/n1.etcd"
	for name, c := range map[string]struct {
		dirs     defaultDirs
		withData []string
		want     string
	}{
		"etcd runs after a cd":          {dirs: defaultDirs{ofEtcd: disk}, want: disk},
		"only the hook runs after a cd": {dirs: defaultDirs{ofEtcd: root, ofHook: disk}, want: root},
		"an unknown wrapper":            {dirs: defaultDirs{ofHook: disk}, want: disk},
		"a command behind that wrapper": {defaultDirs{last: disk}, []string{disk}, disk},
		"a restore behind that wrapper": {dirs: defaultDirs{last: disk, lastHadData: true}, want: disk},
		"the cd was ignored":            {defaultDirs{ofEtcd: disk, ofHook: disk}, []string{root}, root},
		"that host is repaired":         {dirs: defaultDirs{ofEtcd: disk, last: root, lastHadData: true}, want: root},
		"its data is moved": {
			defaultDirs{ofEtcd: disk, last: root, lastHadData: true}, []string{disk}, disk,
		},
		"its first start has failed":    {dirs: defaultDirs{ofEtcd: disk, last: root}, want: disk},
		"a hook in a scratch directory": {dirs: defaultDirs{ofHook: "/run/a/n1.etcd"}, want: root},
		"WorkingDirectory= and a cd":    {dirs: defaultDirs{ofUnit: disk, ofHook: "/opt/n1.etcd"}, want: disk},
	} {
		c.dirs.ofUnit = cmp.Or(c.dirs.ofUnit, root)
		if got := c.dirs.choose(func(dir string) bool { return slices.Contains(c.withData, dir) }); got != c.want {
			t.Errorf("%s: the data directory is %s, want %s", name, got, c.want)
		}
	}
}

func TestDefaultDirFollowsACd(t *testing.T) {
	dir := t.TempDir()
	u := unitWith("NAME=n1", "INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380").Unit
	u.Command = []string{"/bin/sh", "-c", "cd " + dir + " && exec /usr/bin/etcd"}
	s, err := Resolve(t.Context(), Input{Options: defaults(), Unit: etcdunit.Of(u).Next()}, Member)
	if want := dir + "/n1.etcd"; err != nil || s.Policy.DataDir != want {
		t.Errorf("the data directory is %q (%v), want %q", s.Policy.DataDir, err, want)
	}
}
