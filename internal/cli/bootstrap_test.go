package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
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
		withSecret + "ELASTIC_ETCD_ENDPOINTS=https://127.0.0.1:1\n":               "needs the list of all hosts",
		withSecret + threeHosts + "ELASTIC_ETCD_GROUP=true\n":                     "needs fixed hosts",
		withSecret + threeHosts + "ELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/x\n": "and a discovery token",
	} {
		code, output := checkFixedHost(t, conf, "")
		if want = ":3: --bootstrap-when-empty " + want; code != 78 || !strings.Contains(output, want) {
			t.Errorf("%q: exit code %d, %s; want 78 and %s", conf, code, output, want)
		}
	}
}

func TestStandingBootstrapFlagIsNoFinding(t *testing.T) {
	const whenEmpty, stateNew = "ELASTIC_ETCD_BOOTSTRAP_WHEN_EMPTY=true\n", "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n"
	for _, conf := range []string{
		threeHosts + whenEmpty,
		threeHosts + stateNew + "ETCD_INITIAL_CLUSTER_TOKEN=blue\n",
		"ELASTIC_ETCD_HOSTS=127.0.0.1\n" + whenEmpty + stateNew,
	} {
		code, output := checkFixedHost(t, conf, "")
		if code != 0 || strings.Contains(output, "bootstrap") {
			t.Errorf("%q: exit code %d, %s; want 0, and nothing about the bootstrap", conf, code, output)
		}
	}
}

// bootstrapAlone decides the start of the only listed host, and returns the cluster token that it prints.
func bootstrapAlone(t *testing.T, dir, flags string, env ...string) (code int, token, stderr string) {
	t.Helper()
	const url = "http://127.0.0.1:1"
	code, stdout, stderr := onHost(t, t.TempDir(), env, "-o env --name=a --data-dir="+dir+
		" --initial-advertise-peer-urls="+url+" --initial-cluster=a="+url+" --dead-after=100ms --timeout=1s "+flags)
	_, token, _ = strings.Cut(stdout, "ETCD_INITIAL_CLUSTER_TOKEN=")
	token, _, _ = strings.Cut(token, "\n")
	token = strings.Trim(token, `"'`)
	return code, token, stderr
}

// listOf returns the part of a generated token that identifies the list.
func listOf(token string) string { return token[:strings.LastIndex(token, "-")+1] }

func TestEachBootstrapGetsItsOwnToken(t *testing.T) {
	seen := map[string]bool{}
	for _, flag := range []string{"--new", "--new", "--bootstrap-when-empty", "--initial-cluster-state=new"} {
		code, token, stderr := bootstrapAlone(t, t.TempDir(), flag+" --initial-cluster-token=blue")
		if code != 0 || !joiner.IsGeneratedToken(token) || seen[token] {
			t.Errorf("%s: exit code %d, token %q; want 0 and a new generated token: %s", flag, code, token, stderr)
		}
		seen[token] = true
	}
}

func TestConfiguredTokenBelongsToTheList(t *testing.T) {
	list := func(flags string, env ...string) string {
		_, token, _ := bootstrapAlone(t, t.TempDir(), "--new "+flags, env...)
		return listOf(token)
	}
	none, blue := list(""), list("--initial-cluster-token=blue")
	if none == blue {
		t.Fatalf("the list is %q with and without a token", none)
	}

	got := []string{
		list("", "ETCD_INITIAL_CLUSTER_TOKEN=blue"),
		list("--initial-cluster-token=blue", "ETCD_INITIAL_CLUSTER_TOKEN=green"),
		list("", "ETCD_INITIAL_CLUSTER_TOKEN="+blue+"12ab"),
	}
	if diff := cmp.Diff([]string{blue, blue, none}, got); diff != "" {
		t.Errorf("lists with etcd's token, with both tokens, and with an earlier output (-want +got):\n%s", diff)
	}
}

func TestFreshStartAfterLostData(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if code, _, stderr := bootstrapAlone(t, dir, "--new"); code != 0 {
		t.Fatalf("the first start: exit code %d, %s", code, stderr)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}

	line := "repair --fresh-start --yes --data-dir=" + dir
	if code, _, stderr := bootstrapAlone(t, dir, "--new"); code != 75 || !strings.Contains(stderr, line) {
		t.Fatalf("after the loss: exit code %d, %s; want 75 and %q", code, stderr, line)
	}
	if code, _, stderr := onHost(t, t.TempDir(), nil, line); code != 0 {
		t.Fatalf("%s: exit code %d, %s", line, code, stderr)
	}

	// The permit needs no flag, because a hook or a script may have none.
	if code, token, stderr := bootstrapAlone(t, dir, ""); code != 0 || token == "" {
		t.Errorf("with the permit: exit code %d, token %q; want a bootstrap: %s", code, token, stderr)
	}
}

func TestFreshStartRefusesAMistypedDirectory(t *testing.T) {
	parent := t.TempDir()
	if code, _, stderr := bootstrapAlone(t, filepath.Join(parent, "data"), "--new"); code != 0 {
		t.Fatalf("the first start: exit code %d, %s", code, stderr)
	}

	for _, dir := range []string{filepath.Join(parent, "dtaa"), parent} {
		code, _, stderr := onHost(t, t.TempDir(), nil, "repair --fresh-start --yes --data-dir="+dir)
		if _, err := os.Stat(filepath.Join(dir, "member")); code != 78 || err == nil {
			t.Errorf("%s: exit code %d, %s; want 78 and no permit", dir, code, stderr)
		}
	}
}

// A reinstalled host has no record of its data directory, and may not even have that directory.
func TestFreshStartBesideSnapshots(t *testing.T) {
	dir, snapshots := filepath.Join(t.TempDir(), "data"), t.TempDir()
	if err := os.WriteFile(filepath.Join(snapshots, "etcd-20261226T110047Z-cdf818194e3a8c32-r2.db"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	env, line := "ELASTIC_ETCD_SNAPSHOT_DIR="+snapshots, "repair --fresh-start --yes --data-dir="+dir
	if code, _, stderr := bootstrapAlone(t, dir, "--new", env); code != 75 || !strings.Contains(stderr, line) {
		t.Fatalf("exit code %d, %s; want 75 and %q", code, stderr, line)
	}
	if code, _, stderr := onHost(t, t.TempDir(), nil, line); code != 0 {
		t.Fatalf("%s: exit code %d, %s", line, code, stderr)
	}
	if code, token, stderr := bootstrapAlone(t, dir, "--new", env); code != 0 || token == "" {
		t.Errorf("with the permit: exit code %d, token %q; want a bootstrap: %s", code, token, stderr)
	}
}
