package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestCheckConfig checks that each mistake is reported with its location and the remedy.
func TestCheckConfig(t *testing.T) {
	const good = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	for conf, want := range map[string]struct {
		code int
		says string
	}{
		good:                                                   {0, "is valid"},
		strings.ReplaceAll(good, "\n", "\r\n"):                 {0, "is valid"},
		good + "ELASTIC_ETCD_STANBY=true\n":                    {78, ":4\nerror: ELASTIC_ETCD_STANBY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_STANDBY?\n"},
		good + "ETCD_LISTN_PEER_URLS=x\n":                      {0, ":4\nwarning: ETCD_LISTN_PEER_URLS is not a variable of etcd 2.3 to 3.7: did you mean ETCD_LISTEN_PEER_URLS?\n"},
		good + "ELASTIC_ETCD_DISCOVERY=@DISCOVERY_URL@\n":      {78, ":4\nerror: ELASTIC_ETCD_DISCOVERY still contains the placeholder @DISCOVERY_URL@: fill in the real value\n"},
		good + "ELASTIC_ETCD_DISCOVERY=ftp://h/x\n":            {78, ":4: --discovery: "},
		good + "ELASTIC_ETCD_CACERT=/nonexistent\n":            {78, "/nonexistent"},
		good + "ELASTIC_ETCD_LEARNER=no\n":                     {78, ":4: --learner"},
		good + "ELASTIC_ETCD_PEER_PROXY=on\n":                  {78, ":4: --peer-proxy=on is not auto, yes or no"},
		good + "ELASTIC_ETCD_LANDLOCK=on\n":                    {78, ":4: --landlock=on is not auto, yes or no"},
		good + "\nfoo\nbar\n":                                  {78, ":6: the line is not ELASTIC_ETCD_NAME=value"},
		"\ufeff" + good:                                        {78, ":1: the file starts with a byte order mark: save it as UTF-8 without BOM"},
		"ETCD_NAME=a\n":                                        {78, "no setting says where the cluster is: set ELASTIC_ETCD_HOSTS, or set ELASTIC_ETCD_DISCOVERY"},
		"ELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n":        {78, "no name"},
		"ETCD_NAME=a\nELASTIC_ETCD_ENDPOINTS=http://127.1:1\n": {0, "warning: this host has no peer URL"},
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: conf})
		code, stdout, stderr := onHost(t, root, environ.Vars{"ELASTIC_ETCD_NAME=x"}, "check-config")
		if code != want.code || stderr != "" || !strings.Contains(stdout, want.says) {
			t.Errorf("%q: exit code %d, %s%s; want %d and %s", conf, code, stdout, stderr, want.code, want.says)
		}
	}

	if code, _, stderr := onHost(t, t.TempDir(), nil, "check-config"); code != 6 || !strings.Contains(stderr, "no configuration") {
		t.Errorf("without a configuration: exit code %d, %s", code, stderr)
	}
}

// TestCheckKernel: options of the kernel command line are checked, too.
func TestCheckKernel(t *testing.T) {
	root := configuredHost(t, map[string]string{"proc/cmdline": "ro elastic_etcd.v=2 elastic_etcd.discovry=http://127.0.0.1:1/x"})
	code, stdout, _ := onHost(t, root, nil, "check-config")
	const want = `The configuration has 1 error
It comes from the kernel command line.

/proc/cmdline
error: elastic_etcd.discovry is not a flag of elastic-etcd: did you mean discovery?
`
	if code != 78 || stdout != want {
		t.Errorf("exit code %d, %s; want %s", code, stdout, want)
	}
	code, stdout, _ = onHost(t, root, nil, "check-config -o=json")
	if code != 78 || !strings.Contains(stdout, `"place": "/proc/cmdline",`) {
		t.Errorf("as JSON: exit code %d, %s", code, stdout)
	}
}

func TestCheckCompaction(t *testing.T) {
	const good = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	inFile := func(yaml string) string {
		file := filepath.Join(t.TempDir(), "etcd.yml")
		if err := os.WriteFile(file, []byte("name: a\ninitial-advertise-peer-urls: http://127.0.0.1:1\n"+yaml), 0o644); err != nil {
			t.Fatal(err)
		}
		return "ETCD_AUTO_COMPACTION_RETENTION=1h\nETCD_CONFIG_FILE=" + file + "\n"
	}

	for _, c := range []struct{ conf, manifest, remedy string }{
		{"", "", "set ETCD_AUTO_COMPACTION_RETENTION=1h"},
		{"ETCD_AUTO_COMPACTION_RETENTION=0\n", "", "change auto-compaction-retention"},
		{"ETCD_AUTO_COMPACTION_MODE=revision\n", "", "RETENTION=10000"},
		{inFile(""), "", "set ELASTIC_ETCD_AUTO_COMPACTION=1h in the configuration of elastic-etcd, unless"},
		{inFile("") + "ELASTIC_ETCD_AUTO_COMPACTION=1h\n", "", ""},
		{inFile("auto-compaction-retention: \"0\"\n"), "", "etcd.yml, unless"},
		{inFile("auto-compaction-retention: \"8\"\n") + "ELASTIC_ETCD_ETCD_VERSION=3.5.16\n", "", "without a mode"},
		{inFile("auto-compaction-retention: \"8\"\n") + "ELASTIC_ETCD_ETCD_VERSION=3.6.16\n", "", ""},
		{"ETCD_AUTO_COMPACTION_RETENTION=8\nELASTIC_ETCD_ETCD_VERSION=3.5.16\n", "", ""},
		{"ETCD_AUTO_COMPACTION_MODE=revision\nETCD_AUTO_COMPACTION_RETENTION=1h\n", "", "a number such as 10000"},
		{"ETCD_AUTO_COMPACTION_RETENTION=30m\n", "", ""},
		{"ELASTIC_ETCD_AUTO_COMPACTION=1h\n", "", ""},
		{"", "- kube-apiserver\n", ""},
		{"", "- --etcd-compaction-interval=0m30s\n# - --etcd-compaction-interval=0\n", ""},
		{"", "- --etcd-compaction-interval=0s\n", "RETENTION=1h\n"},
		{"ELASTIC_ETCD_USER=root\nELASTIC_ETCD_PASSWORD=x\n", "- kube-apiserver\n", "RETENTION=1h\n"},
	} {
		files := map[string]string{"proc/cmdline": "", confFile: good + c.conf}
		if c.manifest != "" {
			files["etc/kubernetes/manifests/kube-apiserver.yaml"] = c.manifest
		}
		code, stdout, _ := onHost(t, configuredHost(t, files), nil, "check-config")
		if code != 0 || strings.Contains(stdout, "never compacts") != (c.remedy != "") || !strings.Contains(stdout, c.remedy) {
			t.Errorf("%+v: exit code %d, %s", c, code, stdout)
		}
	}
}

func TestCheckMaintenance(t *testing.T) {
	const good = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	for line, mistake := range map[string]string{
		"DEFRAG_HOURS=2-5am":     "not a window of hours",
		"DEFRAG_HOURS=2-5":       "",
		"DEFRAG=yes":             "not one of",
		"DEFRAG=now":             "every minute",
		"DEFRAG=no":              "",
		"DEFRAG_DESPITE=defects": "neither",
		"HASHES=weekly":          "not daily",
		"SNAPSHOT_KEEP=ten":      "whole number",
		"SNAPSHOT_KEEP=0":        "at least 1",
		"SNAPSHOT_EVERY=5s":      "from 10s",
		"SNAPSHOT_EVERY=off":     "",
		"SNAPSHOT_BUDGET=4":      "such as 500MB",
		"SNAPSHOT_KEEP=10":       "",

		"ENDPOINTS_FORMAT=yaml\nELASTIC_ETCD_ENDPOINTS_FILE=/var/lib/x":                     "not text, env or json",
		"ENDPOINTS_FILE=/var/lib/x":                                                         "",
		"SNAPSHOT_RECIPIENT=AGE-SECRET-KEY-1HIDDEN":                                         "it is a secret key",
		"SNAPSHOT_RECIPIENT=age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p": "",
	} {
		files := map[string]string{"proc/cmdline": "", confFile: good + "ELASTIC_ETCD_" + line + "\n"}
		code, stdout, stderr := onHost(t, configuredHost(t, files), nil, "check-config")
		named := code == 78 && strings.Contains(stdout, ".conf:4: ") && strings.Contains(stdout, mistake)
		if mistake == "" && code != 0 || mistake != "" && !named || strings.Contains(stdout+stderr, "HIDDEN") {
			t.Errorf("%s: exit code %d, %s%s", line, code, stdout, stderr)
		}
	}
}

// TestCheckDroppedSecret checks that a dropped secret in the secret file causes only a warning. The host works despite
// that line, so it must not make check-config fail, which would also fail setup and the Ansible role.
func TestCheckDroppedSecret(t *testing.T) {
	old := secret.New()
	ca, err := old.CA()
	if err != nil {
		t.Fatal(err)
	}

	root := configuredHost(t, map[string]string{
		"proc/cmdline":     "",
		"secret":           old.Reveal() + "\n" + secret.New().Reveal() + "\n",
		"tls/dropped.json": `{"dropped":[{"id":"` + ca.ID + `"}]}`,
		confFile: "ETCD_NAME=a\nETCD_DATA_DIR=$DIR/data\nETCD_INITIAL_ADVERTISE_PEER_URLS=https://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n" +
			"ELASTIC_ETCD_SECRET_FILE=$DIR/secret\nELASTIC_ETCD_TLS_DIR=$DIR/tls\n",
	})
	if err := os.Chmod(filepath.Join(root, "secret"), 0o600); err != nil {
		t.Fatal(err)
	}

	code, stdout, stderr := onHost(t, root, nil, "check-config")
	if want := "warning: the secret " + ca.ID + " is ignored"; code != 0 || !strings.Contains(stdout, want) {
		t.Errorf("exit code %d, %s%s; want 0 and %s", code, stdout, stderr, want)
	}
}
