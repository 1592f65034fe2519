package cli

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
)

// realData returns the data directory of n3, from a cluster whose three members were killed.
func realData(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../adapter/datadir/testdata/3.6.16.tar.gz", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	return dir
}

// collected runs recover collect on that data, and returns the path of the resulting file.
func collected(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "n3.json")
	if code, stdout, stderr := elastic(t, nil, "recover", "collect", "--data-dir="+realData(t), "--etcd-version=3.6.16", "--out="+file); code != 0 || stdout != "" {
		t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
	}
	return file
}

// TestCollectWithoutFlags: on a configured host the data dir is known.
func TestCollectWithoutFlags(t *testing.T) {
	dir := realData(t)
	before := pathsIn(t, dir)
	root := configuredHost(t, map[string]string{"proc/cmdline": "ro", confFile: "ELASTIC_ETCD_NAME=n3\nELASTIC_ETCD_ETCD_VERSION=3.6.16\nETCD_DATA_DIR=" + dir + "\nELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\n"})
	code, stdout, stderr := onHost(t, root, nil, "recover collect")
	var s recovery.Survivor
	if err := json.Unmarshal([]byte(stdout), &s); err != nil || code != 0 || !s.Intact() {
		t.Fatalf("exit code %d, %v, %s%s", code, err, stdout, stderr)
	}

	if s.Name != "n3" || s.DataDir != dir || s.Etcd.String() != "3.6.16" || s.Host == "" || s.Taken.IsZero() || !strings.Contains(stderr, "elastic-etcd recover plan") {
		t.Errorf("got %+v, %s", s, stderr)
	}

	if after := pathsIn(t, dir); !slices.Equal(before, after) {
		t.Errorf("there were %q, and are %q", before, after)
	}
}

func TestNothingToCollect(t *testing.T) {
	running, broken := realData(t), realData(t)
	db, err := os.Open(filepath.Join(running, "member/snap/db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	if err := syscall.Flock(int(db.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}

	if err := os.Truncate(filepath.Join(broken, "member/snap/db"), 4096); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"--data-dir=" + running, 78, "reason=etcd-runs"},
		{"--data-dir=" + running, 78, "systemctl stop etcd"},
		{"--data-dir=" + broken, 78, "reason=data-unreadable"},
		{"--data-dir=" + t.TempDir(), 78, "reason=no-data"},
		{"", 2, "pass --data-dir=DIR"},
		{"n3.json", 2, `takes no argument, but got "n3.json"`},
	} {
		args := append([]string{"recover", "collect", "--config=no"}, strings.Fields(c.args)...)
		if code, stdout, stderr := elastic(t, nil, args...); code != c.code || stdout != "" || !strings.Contains(stderr, c.says) {
			t.Errorf("%q: exit code %d, %q, %s; want %d and %q", args, code, stdout, stderr, c.code, c.says)
		}
	}
}

// TestRecoverPlan checks that the text output names the plan file, and that this file matches the output of -o json.
func TestRecoverPlan(t *testing.T) {
	n3, out := collected(t), filepath.Join(t.TempDir(), "plan.json")
	code, stdout, stderr := elastic(t, nil, "recover", "plan", "--lost=n1,n2", "--out="+out, n3)
	if code != 0 || stderr != "" || !strings.Contains(stdout, "scp "+out+" ") || !strings.Contains(stdout, "recover apply plan.json --confirm ") {
		t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
	}

	file, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}

	var plan recovery.Plan
	if err := json.Unmarshal(file, &plan); err != nil || !plan.Intact() || !strings.Contains(stdout, "--confirm "+plan.ID) {
		t.Errorf("the plan: %v, %s", err, file)
	}

	if _, printed, _ := elastic(t, nil, "recover", "plan", "--lost=n2,n1", "-o=json", n3); printed != string(file) {
		t.Errorf("-o json printed %s, the file has %s", printed, file)
	}
}

// TestRecoverAsOnPage: docs/reference/recovery-details.md shows what collect and plan print.
func TestRecoverAsOnPage(t *testing.T) {
	collect, plan := page.Pasted(t, "docs/reference/recovery-details.md", "recover collect"), page.Pasted(t, "docs/reference/recovery-details.md", "recover plan --lost")
	dir := realData(t)
	root := configuredHost(t, map[string]string{"proc/cmdline": "ro", confFile: "ELASTIC_ETCD_NAME=n3\nELASTIC_ETCD_ETCD_VERSION=3.6.16\nETCD_DATA_DIR=" + dir + "\n"})
	t.Chdir(t.TempDir())
	asN3 := strings.NewReplacer("elastic-etcd ", "", "n1", "n3", "n3", "n1")
	_, stdout, stderr := onHost(t, root, nil, asN3.Replace(collect.Commands[0]))
	collect.Check(t, stdout+strings.ReplaceAll(stderr, dir, "/var/lib/etcd"))
	setHost(t, "n3.json", "db-1")
	_, stdout, stderr = onHost(t, root, nil, asN3.Replace(plan.Commands[0]))
	plan.Check(t, stdout+stderr)
}

// setHost changes the host name in a collected file, whose length decides where lines wrap. It
// also names the unit, as a host with systemd does.
func setHost(t *testing.T, file, host string) {
	t.Helper()
	var s recovery.Survivor
	text, err := os.ReadFile(file)
	if err := errors.Join(err, json.Unmarshal(text, &s)); err != nil {
		t.Fatal(err)
	}
	s.Host, s.Unit = host, "etcd.service"
	text, err = json.Marshal(s.Sealed())
	if err := errors.Join(err, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestRecoverUsage(t *testing.T) {
	for args, says := range map[string]string{
		"recover":                                "needs --lost=NAMES",
		"recover --lost=, --yes":                 "needs --lost=NAMES",
		"recover --lost=n2 n3":                   `takes no argument, but got "n3"`,
		"recover --unit=a.service apply my.json": "--unit cannot come before apply",
		"recover apply --yes my.json":            "there is no flag --yes",
	} {
		if code, _, stderr := elastic(t, nil, strings.Fields(args)...); code != 2 || !strings.Contains(stderr, says) {
			t.Errorf("%s: exit code %d, %s", args, code, stderr)
		}
	}
}

func TestNoRecoverPlan(t *testing.T) {
	n3 := collected(t)
	code, stdout, stderr := elastic(t, nil, "recover", "plan", "-o=json", n3)
	var r recovery.Refusal
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || code != 78 || r.Reason != recovery.MemberMissing || !strings.Contains(stderr, "reason=member-missing") {
		t.Errorf("without a word about the others: exit code %d, %v, %s%s", code, err, stdout, stderr)
	}

	for args, says := range map[string]string{
		"":                       "pass the files that elastic-etcd recover collect wrote",
		"cmd_recover_test.go":    "cmd_recover_test.go was not written by elastic-etcd recover collect",
		"no-file.json":           "no such file",
		"-o=yaml " + n3:          "-o=yaml is not text or json",
		"--dead=n1 " + n3:        "there is no flag",
		"--lost=n1,n2 " + "/dev": "/dev",
	} {
		if code, stdout, stderr := elastic(t, nil, append([]string{"recover", "plan"}, strings.Fields(args)...)...); code != 2 || stdout != "" || !strings.Contains(stderr, says) {
			t.Errorf("%q: exit code %d, %q, %s; want %q", args, code, stdout, stderr, says)
		}
	}
}

// TestApplyWithoutCopy: data that cannot be copied is not changed.
func TestApplyWithoutCopy(t *testing.T) {
	dir, plan := realData(t), filepath.Join(t.TempDir(), "plan.json")
	if code, _, stderr := elastic(t, nil, "recover", "plan", "--lost=n1,n2", "--out="+plan, collected(t)); code != 0 {
		t.Fatalf("exit code %d, %s", code, stderr)
	}

	text, err := os.ReadFile(plan)
	if err != nil {
		t.Fatal(err)
	}

	var p recovery.Plan
	if err := json.Unmarshal(text, &p); err != nil {
		t.Fatal(err)
	}

	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "member/snap/other.snap.db")); err != nil {
		t.Fatal(err)
	}

	before := pathsIn(t, filepath.Join(dir, "member"))
	code, _, stderr := elastic(t, nil, "recover", "apply", "--config=no", "--name=n3", "--etcd-version=3.6.16", "--initial-advertise-peer-urls=http://127.0.0.1:1", "--data-dir="+dir, "--confirm="+p.ID, plan)
	if code != 78 || !strings.Contains(stderr, `other.snap.db": not a regular file`) || !strings.Contains(stderr, "the data is unchanged") {
		t.Errorf("exit code %d, %s", code, stderr)
	}

	if after := pathsIn(t, filepath.Join(dir, "member")); !slices.Equal(before, after) {
		t.Errorf("there were %q, and are %q", before, after)
	}
}
