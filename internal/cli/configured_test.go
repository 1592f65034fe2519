package cli

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const confFile = "etc/elastic-etcd/elastic-etcd.conf"

// configuredHost returns a root directory with a configuration. $DIR is the root itself.
func configuredHost(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for path, text := range files {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "$DIR", root)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// onHost runs a command line on the host below a root directory.
func onHost(t *testing.T, root string, env environ.Vars, line string) (code int, stdout, stderr string) {
	t.Helper()
	var out, log bytes.Buffer
	env = append(slices.Clone(env), "ELASTIC_ETCD_HISTORY_DIR=no", closedClientPort) // root would write to the history of this machine
	a := newApp(input{args: strings.Fields("elastic-etcd " + line), env: env, hostRoot: root}, &out, &log)
	code = a.run(t.Context())
	return code, out.String(), log.String()
}

// TestPlainCommands: the precedence is flag, environment, kernel command line, files, and etcd's own
// settings.
func TestPlainCommands(t *testing.T) {
	files := map[string]string{
		"proc/cmdline": "ro elastic_etcd.name=kernel\n",
		confFile:       "ELASTIC_ETCD_NAME=file\nETCD_NAME=etcd\nETCD_DATA_DIR=$DIR/data\nELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nELASTIC_ETCD_TIMEOUT=200ms\nELASTIC_ETCD_DEAD_AFTER=100ms\n",
	}
	for _, c := range []struct {
		line    string
		env     environ.Vars
		without string // a line that is removed
		says    string
	}{
		{"plan -name=flag", environ.Vars{"ELASTIC_ETCD_NAME=environ"}, "", "This host  flag at"},
		{"plan", environ.Vars{"ELASTIC_ETCD_NAME=environ"}, "", "This host  environ at"},
		{"plan", nil, "", "This host  kernel at"},
		{"plan", nil, "elastic_etcd.name=kernel", "This host  file at"},
		{"plan", nil, "ELASTIC_ETCD_NAME=file", "This host  etcd at"},
		{"plan", nil, "", `/data"`},
		{"plan --unit=etcd.service", nil, "", "This host  kernel at"},
	} {
		host := map[string]string{}
		for path, text := range files {
			text = strings.ReplaceAll(text, c.without, "")
			if c.without == "ELASTIC_ETCD_NAME=file" {
				text = strings.ReplaceAll(text, "elastic_etcd.name=kernel", "")
			}
			host[path] = text
		}
		code, stdout, stderr := onHost(t, configuredHost(t, host), c.env, c.line)
		if code != 75 || stderr != "" || !strings.Contains(stdout, c.says) {
			t.Errorf("%s with %q: exit code %d, %s, %s; want %s", c.line, c.env, code, stdout, stderr, c.says)
		}
	}
}

// TestOtherHost: this host's configuration is ignored for another unit or another cluster, and if it
// is disabled.
func TestOtherHost(t *testing.T) {
	const conf = "ELASTIC_ETCD_NAME=file\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n"
	for line, cmdline := range map[string]string{
		"plan --config=no":                      "ro",
		"plan -endpoints=http://127.0.0.1:1":    "ro",
		"promote -endpoints=http://127.0.0.1:1": "ro",
		"plan":                                  "elastic_etcd=no",
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": cmdline, confFile: conf})
		if code, stdout, stderr := onHost(t, root, nil, line); code != exit.CodeUsage || !strings.Contains(stderr, "no name") {
			t.Errorf("%s with %s: exit code %d, %s%s", line, cmdline, code, stdout, stderr)
		}
	}
}

// TestGivenSource checks that with --unit, a discovery source on the command line replaces those in the configuration
// files.
func TestGivenSource(t *testing.T) {
	root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: "ELASTIC_ETCD_NAME=file\nELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\nELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n"})
	code, stdout, stderr := onHost(t, root, nil, "plan --unit=etcd.service -endpoints=http://127.0.0.1:1 -timeout=200ms -dead-after=100ms")
	if code != 75 || !strings.Contains(stdout, "This host  file at") || strings.Contains(stdout, "Discovery  ") {
		t.Errorf("exit code %d, %s%s; want 75, the name from the file, and no discovery", code, stdout, stderr)
	}
}

// TestBadConfiguration: a command names the file and the line of a mistake.
func TestBadConfiguration(t *testing.T) {
	for conf, want := range map[string]struct {
		code int
		says string
	}{
		"foo\n":              {78, ":1: the line is not ELASTIC_ETCD_NAME=value"},
		"ETCD_NAME=a\nfoo\n": {78, "check-config"},
		"ETCD_NAME=a\nELASTIC_ETCD_CLUSTER_SIZE=many\n":                                 {2, `:2: ELASTIC_ETCD_CLUSTER_SIZE is "many", which is not valid: write a whole number`},
		"ETCD_NAME=a\nELASTIC_ETCD_DEAD_AFTER=5min\n":                                   {2, `:2: ELASTIC_ETCD_DEAD_AFTER is "5min", which is not valid: write 5m (`},
		"ETCD_NAME=a\nELASTIC_ETCD_GROUP=yes\n":                                         {2, `:2: ELASTIC_ETCD_GROUP is "yes", which is not valid: write true (`},
		"ETCD_NAME=a\nELASTIC_ETCD_PRIORITY=high\n":                                     {2, ":2: --priority=high"},
		"ETCD_NAME=a\nELASTIC_ETCD_AUTH=off\n":                                          {2, ":2: --auth=off"},
		"ETCD_NAME=a\nELASTIC_ETCD_TIMEOUT=5s\n":                                        {2, ":2: --timeout=5s"},
		"ETCD_NAME=a\nELASTIC_ETCD_DISCOVRY=http://127.0.0.1:1/x\n":                     {6, ":2: ELASTIC_ETCD_DISCOVRY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_DISCOVERY?"},
		"ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URL=http://10.0.0.1:2380\n":           {6, ":2: warning: ETCD_INITIAL_ADVERTISE_PEER_URL is not a variable of etcd 2.3 to 3.7: did you mean ETCD_INITIAL_ADVERTISE_PEER_URLS?"},
		"ETCD_NAME=a\nETCD_DATA_DIR=$DIR/d\nELASTIC_ETCD_DISCOVERY=http://@SERVER@/x\n": {2, ":3: ELASTIC_ETCD_DISCOVERY still contains the placeholder @SERVER@"},
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: conf})
		code, stdout, stderr := onHost(t, root, nil, "plan")
		if code != want.code || !strings.Contains(stderr, want.says) {
			t.Errorf("%q: exit code %d, %s%s; want %d and %s", conf, code, stdout, stderr, want.code, want.says)
		}
	}
}

// TestUnusableFiles: the error names a file that other users can write, or that is not a regular file.
func TestUnusableFiles(t *testing.T) {
	for says, spoil := range map[string]func(path string) error{
		"elastic-etcd.conf can be written by": func(path string) error { return os.Chmod(path, 0o666) },
		"elastic-etcd.conf":                   func(path string) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o755)) },
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: "ETCD_NAME=a\n"})
		if err := spoil(filepath.Join(root, confFile)); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"check-config", "plan"} {
			code, stdout, stderr := onHost(t, root, nil, line)
			if code != 78 || !strings.Contains(stdout+stderr, says) {
				t.Errorf("%s: exit code %d, %s%s; want %s", line, code, stdout, stderr, says)
			}
		}
	}
}

// TestNoSecretShown: neither a mistake nor a correct line shows a password.
func TestNoSecretShown(t *testing.T) {
	for _, conf := range []string{
		"ELASTIC_ETCD_PASWORD=hidden\n",
		"ELASTIC_ETCD_PASSWORD=hidden\n",
		"ELASTIC_ETCD_PASSWORD=\"a\nhidden=\"\n",
		"ELASTIC_ETCD_USER=root:hidden\nELASTIC_ETCD_PASSWORD_FILE=/nonexistent\n",
		"ELASTIC_ETCD_ENDPOINTS=http://root:hidden@127.0.0.1:1\n",
		"ELASTIC_ETCD_DISCOVERY=http://root:hidden@127.0.0.1:x/y\n",
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: "ETCD_NAME=a\nETCD_DATA_DIR=$DIR/d\n" + conf})
		for _, line := range []string{"check-config", "plan -timeout=200ms -dead-after=100ms"} {
			if code, stdout, stderr := onHost(t, root, nil, line); code == 0 || strings.Contains(stdout+stderr, "hidden") {
				t.Errorf("%s with %q: exit code %d, %s%s", line, conf, code, stdout, stderr)
			}
		}
	}
}

// TestDataCheckConfigured follows the hint of a refusal: it sets the variable in the configuration
// of the host.
func TestDataCheckConfigured(t *testing.T) {
	dir := realData(t)
	if err := os.Truncate(filepath.Join(dir, "member/snap/db"), 4096); err != nil {
		t.Fatal(err)
	}

	conf := "ETCD_NAME=n3\nETCD_DATA_DIR=" + dir + "\nELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nELASTIC_ETCD_ETCD_VERSION=3.6.16\n"
	for setting, want := range map[string]struct {
		code int
		says string
	}{
		"":                               {78, "ELASTIC_ETCD_DATA_CHECK=warn"},
		"ELASTIC_ETCD_DATA_CHECK=warn\n": {0, "etcd decides whether it starts"},
		"ELASTIC_ETCD_DATA_CHECK=no\n":   {exit.CodeUsage, "is not refuse or warn"},
	} {
		code, stdout, stderr := onHost(t, configuredHost(t, map[string]string{confFile: conf + setting}), nil, "plan")
		if said := strings.Join(strings.Fields(stdout+stderr), " "); code != want.code || !strings.Contains(said, want.says) {
			t.Errorf("with %q: exit code %d, %s", setting, code, said)
		}
	}
}

// TestTypoInEnvironment checks that a mistyped environment variable is reported, even if nothing else is wrong.
// Variables of other programs, and those that the host's configuration files set, are not reported as part of the
// environment.
func TestTypoInEnvironment(t *testing.T) {
	const says = "elastic-etcd: environment: ELASTIC_ETCD_DISCOVRY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_DISCOVERY?\n"
	env := environ.Vars{"ELASTIC_ETCD_DISCOVRY=http://127.0.0.1:1/x", "ELASTIC_ETCD_CHAOS_ROUNDS=3", "ETCD_NAM=x", "ELASTIC_ETCD_" + strings.Repeat("X", 1<<20) + "=x"}
	for _, line := range []string{"-name=a", "status", "plan -name=a", "explain testdata/removal.json"} {
		if _, _, stderr := onHost(t, t.TempDir(), env, line); strings.Count(stderr, "environment: ") != 1 || !strings.HasPrefix(stderr, says) {
			t.Errorf("%s: %.300s", line, stderr)
		}
	}
	root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: "ELASTIC_ETCD_DISCOVRY=http://127.0.0.1:1/x\n"})
	if _, _, stderr := onHost(t, root, env, "apply -name=a --root="+root); strings.Contains(stderr, "environment: ") || !strings.Contains(stderr, ":1: ELASTIC_ETCD_DISCOVRY") {
		t.Errorf("apply: %s", stderr)
	}
}

func TestBadFileDoesNotKeepAMemberDown(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"a mistyped line":                {confFile: "ETCD_NAME=n3\nfoo\n"},
		"a value that systemd never saw": {confFile: "ELASTIC_ETCD_DEAD_AFTER=5min\n"},
		"a damaged copy of the settings": {confFile: "ETCD_NAME=n3\n", settingsCopy: "{"},
	} {
		t.Run(name, func(t *testing.T) {
			root := configuredHost(t, files)
			line := "apply --name=n3 --endpoints=http://127.0.0.1:1 --etcd-version=3.6.16 --root=" + root + " --data-dir=" + realData(t)

			if code, _, stderr := onHost(t, root, nil, line); code != 0 {
				t.Errorf("exit status = %d, want 0: %s", code, stderr)
			}
		})
	}
}

func TestRestoreAcceptsAConfiguredKeyPair(t *testing.T) {
	root := configuredHost(t, map[string]string{confFile: "ELASTIC_ETCD_CERT=$DIR/cert\nELASTIC_ETCD_KEY=$DIR/key\n"})

	if _, _, stderr := onHost(t, root, nil, "restore"); strings.Contains(stderr, "to restore one key") {
		t.Errorf("restore takes the private key for a key of etcd, want it to see the certificate: %s", stderr)
	}
}
