package patroni

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

type files map[string]string

// process is what /proc shows of a Patroni.
func process(pid, cgroup, file, environ string) files {
	return files{
		"/proc/" + pid + "/cmdline": "/usr/bin/python3\x00/usr/bin/patroni\x00" + file + "\x00",
		"/proc/" + pid + "/cgroup":  "0::" + cgroup + "\n",
		"/proc/" + pid + "/environ": environ,
	}
}

func rootWith(t *testing.T, all ...files) string {
	root, merged := t.TempDir(), files{}
	for _, f := range all {
		maps.Copy(merged, f)
	}

	for name, text := range merged {
		if err := os.MkdirAll(filepath.Dir(root+name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return root
}

const (
	main15    = "scope: \"15-main\"\nnamespace: \"/postgresql-common/\"\nname: db1\n"
	pg1       = "scope: pg1\nname: db1\n"
	bySystemd = "INVOCATION_ID=1\x00"
)

var debian = files{
	"/lib/systemd/system/patroni.service":  "ExecStart=/usr/bin/patroni /etc/patroni/config.yml\n",
	"/lib/systemd/system/patroni@.service": "ExecStart=/usr/bin/patroni /etc/patroni/%i.yml\n",
	"/etc/patroni/dcs.yml":                 "zookeeper:\n  hosts: 127.0.0.1:2181\n",
	"/etc/patroni/14-old.yml":              "scope: 14-old\nnamespace: /postgresql-common/\n",
	"/etc/patroni/15-copy.yml":             main15,
	"/etc/patroni/15-main.yml":             main15,
	"/etc/patroni/broken.yml":              "scope: [",
}

func TestLocate(t *testing.T) {
	pgdg := files{"/usr/lib/systemd/system/patroni.service": "ExecStart=/usr/bin/patroni /etc/patroni/patroni.yml\n", "/etc/patroni/patroni.yml": pg1}
	own := files{"/srv/ha.yml": pg1 + "etcd3:\n  username: u\n  password: 1234\n"}
	ownNode := Config{Name: "db1", Scope: "pg1", HasLogin: true}
	for name, c := range map[string]struct {
		host []files
		dir  string
		want Local
	}{
		"aliases that multiply":     {[]files{{"/etc/patroni/a.yml": pg1 + "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 100) + "]\n"}}, "/service/pg1", Local{}},
		"nothing":                   {nil, "/service/pg1", Local{}},
		"Debian":                    {[]files{debian}, "/postgresql-common/15-main", Local{File: "/etc/patroni/15-main.yml", Units: []string{"patroni@15-main"}}},
		"Debian's other cluster":    {[]files{debian}, "/postgresql-common/14-old", Local{File: "/etc/patroni/14-old.yml", Units: []string{"patroni@14-old"}}},
		"another namespace":         {[]files{debian}, "/service/15-main", Local{}},
		"an empty namespace":        {[]files{{"/etc/patroni/a.yml": pg1 + "namespace: ''\n"}}, "/pg1", Local{File: "/etc/patroni/a.yml"}},
		"Debian's single unit":      {[]files{debian, {"/etc/patroni/config.yml": pg1}}, "/service/pg1", Local{File: "/etc/patroni/config.yml", Units: []string{"patroni"}}},
		"a file that no unit reads": {[]files{debian, {"/etc/patroni/patroni.yml": pg1}}, "/service/pg1", Local{File: "/etc/patroni/patroni.yml"}},
		"two files for one cluster": {[]files{debian, {"/etc/patroni/a.yml": pg1, "/etc/patroni/b.yml": pg1}}, "/service/pg1", Local{File: "/etc/patroni/a.yml"}},
		"PGDG":                      {[]files{pgdg}, "/service/pg1", Local{File: "/etc/patroni/patroni.yml", Units: []string{"patroni"}}},
		"a unit that runs":          {[]files{pgdg, own, process("7", "/system.slice/ha.service", "/srv/ha.yml", bySystemd)}, "/service/pg1", Local{"/srv/ha.yml", []string{"ha"}, &ownNode}},
		"a user's process":          {[]files{own, process("7", "/user.slice/user-1.slice/user@1.service/ha.service", "/srv/ha.yml", bySystemd)}, "/service/pg1", Local{}},
		"a container":               {[]files{own, process("7", "/system.slice/docker-1.scope", "/srv/ha.yml", bySystemd)}, "/service/pg1", Local{}},
		"a child of cron":           {[]files{own, process("7", "/system.slice/cron.service", "/srv/ha.yml", "")}, "/service/pg1", Local{}},
		"variables override the file": {[]files{own, process("7", "/system.slice/ha.service", "/srv/ha.yml", bySystemd+"PATRONI_NAMESPACE=db\x00PATRONI_ETCD3_USE_PROXIES=on")}, "/db/pg1",
			Local{"", []string{"ha"}, &Config{Name: "db1", Namespace: "db", Scope: "pg1", HasLogin: true, UsesProxies: true}}},
		"a directory, with Citus": {[]files{{"/srv/d/1.yml": pg1, "/srv/d/2.yaml": "citus: {group: 2}\netcd3: {use_proxies: true}"}, process("7", "/system.slice/ha.service", "/srv/d", bySystemd)}, "/service/pg1/2",
			Local{"/srv/d", []string{"ha"}, &Config{Name: "db1", Scope: "pg1", CitusGroup: "2", UsesProxies: true}}},
	} {
		if got := Locate(rootWith(t, c.host...), []Cluster{{Dir: c.dir}})[0].Local; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v with %+v, want %+v with %+v", name, got, got.Node, c.want, c.want.Node)
		}
	}
}

func TestLocalDirs(t *testing.T) {
	want := []string{"/postgresql-common/14-old/", "/postgresql-common/15-main/"}
	if got := LocalDirs(rootWith(t, debian)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
