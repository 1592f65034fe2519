package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
)

func checkFixedHost(t *testing.T, conf, cmdline string) (code int, output string) {
	t.Helper()
	root := configuredHost(t, map[string]string{
		"proc/cmdline": cmdline,
		"secret":       secret.New().Reveal(),
		confFile:       "ETCD_DATA_DIR=$DIR/data\nELASTIC_ETCD_ADDRESS=127.0.0.1\n" + conf,
	})
	code, stdout, stderr := onHost(t, root, nil, "check-config")
	return code, stdout + stderr
}

const threeHosts = "ELASTIC_ETCD_HOSTS=127.0.0.1,127.0.0.2,127.0.0.3\n"

func TestCheckWhenEmpty(t *testing.T) {
	const flag = "ELASTIC_ETCD_BOOTSTRAP_WHEN_EMPTY=true\n"
	const withSecret = flag + "ELASTIC_ETCD_SECRET_FILE=$DIR/secret\n"
	for conf, want := range map[string]string{
		flag + threeHosts: "needs a secret",
		withSecret + "ELASTIC_ETCD_HOSTS=127.0.0.1\n":                             "needs at least two hosts",
		withSecret + "ELASTIC_ETCD_ENDPOINTS=https://127.0.0.1:1\n":               "needs the list of all hosts",
		withSecret + threeHosts + "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n":      "excludes --new",
		withSecret + threeHosts + "ELASTIC_ETCD_GROUP=true\n":                     "needs fixed hosts",
		withSecret + threeHosts + "ELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n": "and a discovery token",
	} {
		code, output := checkFixedHost(t, conf, "")
		if want = ":3: --bootstrap-when-empty " + want; code != 78 || !strings.Contains(output, want) {
			t.Errorf("%q: exit code %d, %s; want 78 and %s", conf, code, output, want)
		}
	}
}

func TestCheckNamesAStandingNew(t *testing.T) {
	const warning = " warning: the settings have --initial-cluster-state=new"
	for name, c := range map[string]struct{ conf, cmdline, place string }{
		"in the file":   {"ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n", "", "elastic-etcd.conf:4:"},
		"in the kernel": {"", "elastic_etcd.initial-cluster-state=new", "/proc/cmdline:"},
		"nowhere":       {},
		"overridden":    {"ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n", "elastic_etcd.initial-cluster-state=existing", ""},
	} {
		code, output := checkFixedHost(t, threeHosts+c.conf, c.cmdline)
		if code != 0 || strings.Contains(output, c.place+warning) != (c.place != "") {
			t.Errorf("%s: exit code %d, %s; want a warning at %q", name, code, output, c.place)
		}
	}
}

func TestIgnoredTokenIsNamed(t *testing.T) {
	const variable, want = "ETCD_INITIAL_CLUSTER_TOKEN=blue", " --initial-cluster-token=blue "
	_, output := checkFixedHost(t, threeHosts+"ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n"+variable+"\n", "")
	if !strings.Contains(output, want) {
		t.Errorf("check-config prints %q, want %q in it", output, want)
	}

	const url = "http://127.0.0.1:1"
	for _, format := range []string{"env", "flags"} {
		line := "-o " + format + " --name=a --data-dir=" + t.TempDir() + " --initial-advertise-peer-urls=" + url +
			" --initial-cluster=a=" + url + " --initial-cluster-state=new --dead-after=100ms --timeout=5s"
		if _, _, stderr := onHost(t, t.TempDir(), []string{variable}, line); !strings.Contains(stderr, want) {
			t.Errorf("-o %s logs %q, want %q in it", format, stderr, want)
		}
	}
}
