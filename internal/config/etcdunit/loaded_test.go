package etcdunit

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSkipped(t *testing.T) {
	files := []settingsFile{
		{"default", map[string]string{"ETCD_NAME": "n1", "ETCD_INITIAL_CLUSTER": "n1=x", "ETCD_CERT_FILE": "c", "ETCD_LOG_LEVEL": "warn"}},
		{"conf", map[string]string{"ETCD_NAME": "n1", "ETCD_DATA_DIR": "d", "ETCD_LOG_LEVEL": "info", "ELASTIC_ETCD_HOSTS": "h"}},
		{"piece", map[string]string{"ETCD_PROXY": "off"}},
	}
	u := generator.Unit{Environment: map[string]string{"ETCD_DATA_DIR": "d"}, Unset: []string{"ETCD_INITIAL_CLUSTER", "ETCD_PROXY"}}
	for name, c := range map[string]struct{ env, want string }{
		"all loaded":                    {"ETCD_NAME=n1 ETCD_DATA_DIR=d ETCD_CERT_FILE=c ETCD_LOG_LEVEL=info ELASTIC_ETCD_HOSTS=h", ""},
		"one value was changed":         {"ETCD_NAME=n1 ETCD_DATA_DIR=d ETCD_CERT_FILE=c ETCD_LOG_LEVEL=info ELASTIC_ETCD_HOSTS=old", ""},
		"others supply the same values": {"ETCD_NAME=n1 ETCD_DATA_DIR=d ETCD_CERT_FILE=c ETCD_LOG_LEVEL=warn", "conf"},
		"etcd's own file":               {"ETCD_NAME=n1 ETCD_DATA_DIR=d ETCD_LOG_LEVEL=info ELASTIC_ETCD_HOSTS=h", "default"},
		"both":                          {"ETCD_DATA_DIR=d", "default conf"},
	} {
		if got := skippedFiles(files, u, strings.Fields(c.env)); !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: skipped %q, want %q", name, got, c.want)
		}
	}
}

// mislabelled is a kernel that denies systemd the file with this name.
type mislabelled struct {
	selinux.Kernel
	name string
}

func (mislabelled) Systemd() selinux.Label { return "u:r:init_t" }
func (k mislabelled) File(path string) selinux.Label {
	if filepath.Base(path) == k.name {
		return "u:r:admin_home_t"
	}
	return "u:r:etc_t"
}

func (mislabelled) Denies(_, object selinux.Label, _ string, _ ...string) bool {
	return object.Type() != "etc_t"
}

func TestCheckLoadable(t *testing.T) {
	root := t.TempDir()
	main, own, other := root+"/etc/elastic-etcd/elastic-etcd.conf", root+"/etcd", root+"/locale"
	for path, text := range map[string]string{main: "ELASTIC_ETCD_SECRET_FILE=/s\n", own: "ETCD_NAME=n1\n", other: "LANG=C\n"} {
		if _, err := generator.Write(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	conf, err := conffile.Read(root)
	if err != nil {
		t.Fatal(err)
	}

	const gate = "elastic-etcd apply --gate --unit=etcd.service"
	for name, c := range map[string]struct {
		files                  []string
		command, denied, wants string
		env                    map[string]string
	}{
		"readable":                 {files: []string{own, main}, command: gate},
		"by a pattern":             {files: []string{filepath.Dir(main) + "/*.conf"}, command: gate},
		"our file's label":         {files: []string{own, main}, command: gate, denied: "elastic-etcd.conf", wants: "admin_home_t"},
		"before the first reload":  {denied: "elastic-etcd.conf", wants: "admin_home_t"},
		"the label of etcd's file": {files: []string{own, main}, command: gate, denied: "etcd", wants: "admin_home_t"},
		"a file without settings":  {files: []string{other, main}, command: gate, denied: "locale"},
		"the list was reset":       {files: []string{own}, command: gate, wants: "without ELASTIC_ETCD_SECRET_FILE"},
		"flags in its place":       {command: gate + " --secret-file=/s"},
		"variables in its place":   {command: gate, env: map[string]string{"ELASTIC_ETCD_SECRET_FILE": "/t"}},
		"plain etcd":               {files: []string{own}},
	} {
		u := generator.Unit{Name: "etcd.service", EnvironmentFiles: c.files, Environment: c.env, Decision: strings.Fields(c.command)}
		err := checkLoadable(mislabelled{name: c.denied}, u, conf)
		if (err == nil) != (c.wants == "") || (err != nil && !strings.Contains(err.Error(), c.wants)) {
			t.Errorf("%s: got %v, want %q", name, err, c.wants)
		}
	}

	if err := os.Remove(main); err != nil {
		t.Fatal(err)
	}

	if err := checkLoadable(mislabelled{}, generator.Unit{EnvironmentFiles: []string{main}, Decision: strings.Fields(gate)}, nil); err != nil {
		t.Errorf("a host without a configuration: %v", err)
	}
}

func TestUndelivered(t *testing.T) {
	resume := joiner.EtcdConfig{Name: "n1", InitialClusterState: joiner.StateExisting, More: []joiner.Setting{{Flag: "pre-vote", Value: "true"}}}
	join, secured := resume, resume
	join.InitialCluster = []joiner.Peer{{Name: "n1", URLs: []string{"http://10.0.0.1:2380"}}}
	secured.More = []joiner.Setting{{Flag: "peer-cert-file", Value: "/c"}}
	for want, decision := range map[string]joiner.EtcdConfig{"": resume, "ETCD_INITIAL_CLUSTER": join, "ETCD_PEER_CERT_FILE": secured} {
		if got := undeliveredVariable(decision, nil); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := undeliveredVariable(decision, map[string]string{want: "set"}); got != "" {
			t.Errorf("with %s: got %q", want, got)
		}
	}
}
