package generator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSlips(t *testing.T) {
	for text, want := range map[string]string{
		"ETCD_DATA_DIR=/var/lib/etcd # on the SSD":                     "a comment",
		"ETCD_NAME=\"n1\"\t# first\r":                                  "a comment",
		"ETCD_NAME='n1' ; first":                                       "a comment",
		"ETCD_WAL_DIR= # none":                                         "a comment",
		"ETCD_NAME=$HOSTNAME":                                          "a variable",
		`ETCD_DATA_DIR="/srv/${NAME}"`:                                 "a variable",
		"ETCD_NAME=$(hostname -s)":                                     "a command",
		"ETCD_NAME=`hostname`":                                         "a command",
		"ETCD_NAME=etcd-%H":                                            "a specifier",
		`ETCD_DATA_DIR="~/etcd"`:                                       `"~"`,
		"ETCD_NAME=“n1”":                                               "typographic",
		"ETCD_NAME=n1\u00a0":                                           "invisible",
		`ETCD_NAME="n1";`:                                              `";"`,
		`ETCD_NAME=n1"`:                                                "a quote",
		"ETCD_NAME={{ host }}":                                         "template",
		"ETCD_NAME=n1 ETCD_DATA_DIR=/srv":                              "another variable",
		"ETCD_NAME=\"n1\nETCD_DATA_DIR=\"/srv\"":                       "next line",
		"export ETCD_NAME=n1":                                          "export",
		"\ufeffETCD_NAME=n1":                                           "byte order mark",
		"ETCD_NAME: n1":                                                "not NAME=value",
		"ETCD_NAME=$A\nETCD_NAME=n1":                                   "",
		"# ETCD_NAME=$A # b":                                           "",
		`ETCD_NAME="a # b"`:                                            "",
		"ETCD_NAME='$a `b` %H # c;'":                                   "",
		`ETCD_NAME=\$a\ \#b`:                                           "",
		`ETCD_NAME="50%h %n"`:                                          "",
		"ETCD_DATA_DIR=%S/etcd":                                        "a specifier",
		`ETCD_LOG_ROTATION_CONFIG_JSON={"maxsize": 100}`:               "",
		"ETCD_DATA_DIR=/home/o'brien/etcd":                             "",
		"ETCD_NAME=n1\nexport ETCD_NAME":                               "",
		"ETCD_NAME=n1'":                                                "a quote",
		"ETCD_LOG_LEVEL=info ETCD_DATA_DIR=/srv":                       "another variable",
		"ETCD_LOG_LEVEL=\"info\nETCD_DATA_DIR=/srv":                    "next line",
		"ETCD_NAME=a#b":                                                "",
		"ETCD_NAME = öre ":                                             "",
		"ETCD_DATA_DIR=/srv/my etcd~":                                  "",
		"ETCD_INITIAL_CLUSTER=\"a=http://a,\\\nb=http://b\"":           "",
		"ETCD_LISTEN_PEER_URLS=http://[fe80::1%25eth0]:2380":           "",
		"ELASTIC_ETCD_PASSWORD=~a$b#`c%H';":                            "",
		`ELASTIC_ETCD_DISCOVERY_COMMAND=awk '{print $NF}' "$HOME/all"`: "",
		"ETCD_OPTS=--name $(hostname)\nexport PATH=$PATH:/opt":         "",
	} {
		got := appendSyntaxErrors(nil, "f", "# settings\n\n"+text+"\n")
		switch {
		case want == "" && len(got) > 0:
			t.Errorf("%q: %v", text, got)
		case want != "" && (len(got) != 1 || got[0].Line != 3 || got[0].Doubtful || !strings.Contains(got[0].Why, want)):
			t.Errorf("%q: %v, want %q in line 3", text, got, want)
		}
	}
}

// A line that may be intentional, or that does not affect the member's name, paths or URLs, does not
// prevent a join.
func TestSyntaxWarnings(t *testing.T) {
	for _, text := range []string{
		"ETCD_INITIAL_CLUSTER_TOKEN=pa$sword",
		"ELASTIC_ETCD_DISCOVERY=https://me:pa$sword@example.org/token",
		"ETCD_INITIAL_CLUSTER=\"a=http://a,\n  b=http://b\"",
		"ETCD_INITIAL_CLUSTER_STATE=new # only at first",
		"export ETCD_SNAPSHOT_COUNT=1000",
	} {
		if got := appendSyntaxErrors(nil, "f", text+"\n"); len(got) != 1 || !got[0].Doubtful {
			t.Errorf("%q: %+v, want one warning", text, got)
		}
	}
}

// A member may have run with a syntax error for years, so the generator reports it but writes the normal
// drop-in.
func TestGenerateWithSyntaxError(t *testing.T) {
	for line, named := range map[string]bool{"ETCD_NAME=$HOSTNAME": true, "ELASTIC_ETCD_PASSWORD=a #b": false} {
		root, out := tree(t, map[string]string{etc: disco + line, "usr/lib/systemd/system/etcd.service": "[Service]\nExecStart=/usr/bin/etcd\n", "proc/cmdline": ""}), t.TempDir()
		err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out)
		if named != (err != nil) || named && !strings.Contains(err.Error(), etc+":2: ETCD_NAME has a variable") {
			t.Errorf("%s: %v", line, err)
		}
		if wiring, _ := os.ReadFile(filepath.Join(out, "etcd.service.d", WiringName)); !strings.Contains(string(wiring), `"apply"`) {
			t.Errorf("%s: etcd is kept down:\n%s", line, wiring)
		}
	}
}
