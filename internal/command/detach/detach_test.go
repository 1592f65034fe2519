package detach

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

const generated, runtime, etc = "/run/systemd/generator/etcd.service.d/", "/run/systemd/system/etcd.service.d/", "/etc/systemd/system/etcd.service.d/"

const (
	decision  = runtime + "99-elastic-etcd.conf"
	command   = runtime + "zz-elastic-etcd-command.conf"
	merged    = "/run/elastic-etcd/etcd.service.yml"
	variables = "/run/elastic-etcd/etcd.service.env"
	yamlCopy  = "/etc/etcd.service.detached.yml"
)

func public(text string) file  { return file{text: text, mode: 0o644} }
func private(text string) file { return file{text: text, mode: 0o600} }
func ofEtcd(text string) file  { return file{text: text, mode: 0o400, uid: 7, gid: 8} }

// plan returns the copies for a host with these files, by their paths.
func plan(files map[string]file, execStart string) (map[string]file, error) {
	u := generator.Unit{Name: "etcd.service", Command: strings.Fields(execStart)}
	u.DropIns = slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(path string) bool { return !strings.HasSuffix(path, ".conf") })
	copies, err := planCopies(u, unusedLabel(u), func(path string) (file, error) { return files[path], nil })

	byPath := map[string]file{}
	for _, c := range copies {
		byPath[c.to] = c.file
	}
	return byPath, err
}

// The copies neither call elastic-etcd, nor read a file in /run, nor bootstrap a cluster.
func TestCopies(t *testing.T) {
	const readsCopy = "EnvironmentFile=" + etc + "detached-1.env\n"
	wiring := public("Restart=always\nExecCondition=+/usr/bin/elastic-etcd apply\n")
	for name, c := range map[string]struct {
		execStart   string
		files, want map[string]file
	}{
		"not restarted since the adoption": {files: map[string]file{generated + "10-elastic-etcd.conf": wiring}},
		"variables and another program": {
			files: map[string]file{
				etc + "own.conf": public("Nice=1\n"),
				generated + "10-elastic-etcd-frequent.conf": public("[Unit]\nWants=elastic-etcd-frequent.timer\n"),
				generated + "10-elastic-etcd.conf":          wiring,
				decision:                                    public("EnvironmentFile=/run/100%%.env\n"),
				command:                                     public("EnvironmentFile=/run/100%%.env\nExecStart=/usr/libexec/elastic-etcd/etcd\n"),
				"/run/100%.env":                             private(`ETCD_INITIAL_CLUSTER_STATE="new"`),
			},
			want: map[string]file{
				etc + "10-detached.conf":         public("Restart=always\n"),
				etc + "detached-1.env":           private(`ETCD_INITIAL_CLUSTER_STATE="existing"`),
				etc + "99-detached.conf":         public(readsCopy),
				etc + "zz-detached-command.conf": public(readsCopy + "ExecStart=/usr/libexec/elastic-etcd/etcd\n"),
			},
		},
		"YAML, and a shell": {
			execStart: "sh -c etcd --config-file " + merged,
			files: map[string]file{
				decision:        public("EnvironmentFile=" + merged + ".env\n"),
				command:         public("EnvironmentFile=" + merged + ".env\nExecStart=sh -c 'etcd --config-file " + merged + "'\n"),
				merged + ".env": private("ETCD_CONFIG_FILE=" + merged),
				merged:          ofEtcd("initial-cluster-state: new\n"),
			},
			want: map[string]file{
				yamlCopy:                         ofEtcd("initial-cluster-state: existing\n"),
				etc + "detached-1.env":           private("ETCD_CONFIG_FILE=" + yamlCopy),
				etc + "99-detached.conf":         public(readsCopy),
				etc + "zz-detached-command.conf": public(readsCopy + "ExecStart=sh -c 'etcd --config-file " + yamlCopy + "'\n"),
			},
		},
		"detached before": {
			files: map[string]file{etc + "99-detached.conf": public("Environment=A=1\n"), decision: public("Environment=B=2\n")},
			want:  map[string]file{etc + "99-detached2.conf": public("Environment=B=2\n")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := plan(c.files, c.execStart)
			if err != nil {
				t.Fatal(err)
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("copies = %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestUnitThatReadsTheDeliveryItself(t *testing.T) {
	for execStart, delivered := range map[string]file{"/usr/local/bin/script": public(""), "etcd --config-file " + merged: private("")} {
		_, err := plan(map[string]file{decision: public("EnvironmentFile=" + variables + "\n"), variables: delivered}, execStart)
		if err == nil {
			t.Errorf("%s is accepted, want a refusal", execStart)
		}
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
		"generator's drop-in":  checkUnit(generator.Unit{}, group),
		"not running":          checkUnit(wired, group),
		"elastic-etcd restart": checkUnit(running, group),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
