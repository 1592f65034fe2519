package detach

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

const generated, runtime, etc = "/run/systemd/generator/etcd.service.d/", "/run/systemd/system/etcd.service.d/", "/etc/systemd/system/etcd.service.d/"

// The copies neither call elastic-etcd, nor read a file in /run, nor bootstrap a cluster.
func TestCopies(t *testing.T) {
	files := map[string]string{
		etc + "own.conf": "[Service]\nNice=1\n",
		generated + "10-elastic-etcd-frequent.conf": "[Unit]\nWants=elastic-etcd-frequent.timer\n",
		generated + "10-elastic-etcd.conf":          "[Service]\nRestart=always\nExecCondition=+/usr/bin/elastic-etcd apply\n",
		runtime + "99-elastic-etcd.conf":            "[Service]\nEnvironmentFile=/run/100%%.env\n",
		runtime + "zz-elastic-etcd-command.conf":    "[Service]\nEnvironmentFile=/run/100%%.env\nExecStart=/usr/libexec/elastic-etcd/etcd\n",
	}
	u := generator.Unit{Name: "etcd.service", DropIns: slices.Sorted(maps.Keys(files))}
	files["/run/100%.env"] = `ETCD_INITIAL_CLUSTER_STATE="new"`
	got, err := planCopies(u, func(path string) ([]byte, error) { return []byte(files[path]), nil })
	const reads = "[Service]\nEnvironmentFile=" + etc + "detached-1.env\n"
	want := []fileCopy{
		{generated + "10-elastic-etcd.conf", etc + "10-detached.conf", "[Service]\nRestart=always\n", 0o644},
		{"/run/100%.env", etc + "detached-1.env", `ETCD_INITIAL_CLUSTER_STATE="existing"`, 0o600},
		{runtime + "99-elastic-etcd.conf", etc + "99-detached.conf", reads, 0o644},
		{runtime + "zz-elastic-etcd-command.conf", etc + "zz-detached-command.conf", reads + "ExecStart=/usr/libexec/elastic-etcd/etcd\n", 0o644},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestRefusals(t *testing.T) {
	wired := generator.Unit{Name: "etcd.service", DropIns: []string{generated + generator.WiringName}}
	running := wired
	running.MainPID = 7
	group := generator.Config{Files: []string{"/etc/a.conf"}, Vars: map[string]string{"ELASTIC_ETCD_GROUP": "true", "ELASTIC_ETCD_HOSTS": "a"}}
	for want, err := range map[string]error{
		"nothing to detach":    checkConfig(generator.Config{}, generator.Cmdline{}),
		"outside /etc":         checkConfig(generator.Config{Files: []string{"/run/a.conf"}}, generator.Cmdline{}),
		"--group=false":        checkConfig(group, generator.Cmdline{}),
		"generator's drop-in":  checkUnit(generator.Unit{}, ""),
		"from a file":          checkUnit(running, "/etc/etcd.yml"),
		"not running":          checkUnit(wired, ""),
		"elastic-etcd restart": checkUnit(running, ""),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
