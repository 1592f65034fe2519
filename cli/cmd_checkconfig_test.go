package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestCheckConfig checks that each mistake is reported on one line, with its location and the remedy.
func TestCheckConfig(t *testing.T) {
	const good = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:1\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	for conf, want := range map[string]struct {
		code int
		says string
	}{
		good:                                                   {0, "is valid"},
		strings.ReplaceAll(good, "\n", "\r\n"):                 {0, "is valid"},
		good + "ELASTIC_ETCD_STANBY=true\n":                    {78, ":4: ELASTIC_ETCD_STANBY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_STANDBY?\n"},
		good + "ETCD_LISTN_PEER_URLS=x\n":                      {0, ":4: warning: ETCD_LISTN_PEER_URLS is not a variable of etcd 2.3 to 3.7: did you mean ETCD_LISTEN_PEER_URLS?\n"},
		good + "ELASTIC_ETCD_DISCOVERY=@DISCOVERY_URL@\n":      {78, ":4: ELASTIC_ETCD_DISCOVERY still contains the placeholder @DISCOVERY_URL@: fill in the real value\n"},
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
	if want := "/proc/cmdline: elastic_etcd.discovry is not a flag of elastic-etcd: did you mean discovery?\n"; code != 78 || stdout != want {
		t.Errorf("exit code %d, %s; want %s", code, stdout, want)
	}
	code, stdout, _ = onHost(t, root, nil, "check-config -o=json")
	if code != 78 || !strings.Contains(stdout, `"place": "/proc/cmdline",`) {
		t.Errorf("as JSON: exit code %d, %s", code, stdout)
	}
}
