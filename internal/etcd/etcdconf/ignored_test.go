package etcdconf

import (
	"os"
	"strings"
	"testing"
)

func TestIgnored(t *testing.T) {
	type env = map[string]string
	const withFile = "/usr/bin/etcd --config-file @/etcd.yml" // it has name and data-dir
	hostName, _ := os.Hostname()
	for name, c := range map[string]struct {
		unit wrapped
		want string
	}{
		"no file":            {wrapped{command: "/usr/bin/etcd --quota-backend-bytes=9", env: env{"ETCD_SNAPSHOT_COUNT": "9"}}, ""},
		"only a file":        {wrapped{command: withFile}, ""},
		"a flag":             {wrapped{command: withFile + " --quota-backend-bytes=9"}, "quota-backend-bytes"},
		"a variable":         {wrapped{command: withFile, env: env{"ETCD_SNAPSHOT_COUNT": "9"}}, "snapshot-count"},
		"a flag in a script": {wrapped{script: "exec " + withFile + " --quota-backend-bytes=9"}, "quota-backend-bytes"},
		"a variable names the file": {
			wrapped{command: "/usr/bin/etcd --quota-backend-bytes=9", env: env{"ETCD_CONFIG_FILE": "@/etcd.yml", "ETCD_SNAPSHOT_COUNT": "9"}},
			"quota-backend-bytes snapshot-count",
		},
		"a script's variables": {wrapped{command: withFile, env: env{"ETCD_OPTS": "-x", "ETCD_VERSION": "3.6"}}, ""},
		"the file has it too":  {wrapped{command: withFile + " --name=n1"}, ""},
		"the file is missing":  {wrapped{command: "/usr/bin/etcd --config-file @/missing.yml --quota-backend-bytes=9"}, ""},
		"the variables of a package": {
			wrapped{command: "/usr/bin/etcd --config-file " + write(t, t.TempDir(), "etcd.yml", "snapshot-count: 9\n"), env: env{
				"ETCD_NAME": hostName, "ETCD_DATA_DIR": "/var/lib/etcd/default", "ETCD_UNSUPPORTED_ARCH": "arm64",
			}},
			"",
		},
	} {
		conf, _ := c.unit.config(t)
		if got := strings.Join(conf.Ignored(), " "); got != c.want {
			t.Errorf("%s: Ignored() = %q, want %q", name, got, c.want)
		}
	}
}

func TestOwnDecisionIsNotIgnored(t *testing.T) {
	dir := t.TempDir()
	file := write(t, dir, "etcd.yml", "name: n1\n")
	merged := write(t, dir, "merged.yml", "name: n1\ninitial-cluster-state: existing\n")
	own := write(t, dir, "own.env", "ETCD_CONFIG_FILE="+merged+"\nETCD_INITIAL_CLUSTER=n1=http://10.0.0.1:2380\n")

	u := unitWith(t, "/bin/etcd", "/bin/etcd")
	u.Environment["ETCD_CONFIG_FILE"] = file
	u.EnvironmentFiles = []string{own}
	if got := OfUnit(u, "/another.env").Ignored(); len(got) == 0 {
		t.Fatal("the unit does not read the file of the decision")
	}
	if got := OfUnit(u, own).Ignored(); len(got) > 0 {
		t.Errorf("Ignored() = %q, want none", got)
	}
}
