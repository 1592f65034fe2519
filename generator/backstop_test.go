package generator

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coreos/go-systemd/v22/dbus"
)

func TestWhichUnconfiguredUnitGetsTheBackstop(t *testing.T) {
	const record = "var/lib/elastic-etcd/etcd.service.hook"
	for name, c := range map[string]struct {
		line, script, record string
		want                 bool
	}{
		"a direct line":               {line: "+/usr/bin/elastic-etcd apply"},
		"the prefix -":                {line: "-+/usr/bin/elastic-etcd apply", want: true},
		"a shell":                     {line: "+/bin/sh -ec 'elastic-etcd apply || :'", want: true},
		"a condition":                 {script: "[ -e /s ] && A=b /opt/bin/elastic-etcd \\\n --hosts a apply", want: true},
		"a helper that is no oneshot": {line: "/bin/true\n[Unit]\nRequires=join.service\n[Service]", want: true},
		"another unit's hook":         {script: "elastic-etcd apply --unit=other"},
		"two words":                   {script: "mkdir /var/log/elastic-etcd; netplan apply"},
		"a message":                   {script: "echo now run elastic-etcd apply"},
		"another command":             {script: "elastic-etcd check-config && netplan apply"},
		"a unit in a variable":        {script: `elastic-etcd apply --unit="$1"`, want: true},
		"a comment":                   {script: "elastic-etcd -o env >/run/env # before netplan apply"},
		"a gateway":                   {line: "-+/usr/bin/elastic-etcd apply\nExecStart=/usr/bin/etcd gateway start"},
		"a variable":                  {script: "EE=elastic-etcd\n$EE apply"},
		"one that has run":            {script: "EE=elastic-etcd\n$EE apply", record: `{"shown": true}`, want: true},
		"a hidden hook":               {script: "$(cat /c)", record: `{"command": ["/hook"]}`, want: true},
		"a deleted hook":              {script: "true", record: `{"command": ["/hook"], "shown": true}`},
		"a removed script":            {line: "/bin/true", record: `{"command": ["/hook"]}`},
	} {
		if c.line == "" {
			c.line = "+/hook"
		}
		files := map[string]string{
			"proc/cmdline": "quiet", "hook": "#!/bin/sh\n" + c.script + "\n",
			"etc/systemd/system/etcd.service": "[Service]\nExecStartPre=" + c.line + "\nExecStart=/usr/bin/etcd\n",
		}
		files["etc/systemd/system/join.service"] = "[Service]\nExecStart=/usr/bin/elastic-etcd apply --retry\n"
		if c.record != "" {
			files[record] = c.record
		}

		root, out := tree(t, files), t.TempDir()
		if err := os.Symlink("etcd.service", root+"/etc/systemd/system/etcd2.service"); err != nil {
			t.Fatal(err)
		}
		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}

		var want []string
		if c.want {
			want = []string{DropInPath(out, DefaultUnit, BackstopName)} // and none for the alias
		}
		if got, _ := filepath.Glob(DropInPath(out, "*", BackstopName)); !slices.Equal(got, want) {
			t.Errorf("%s: the generator has written %q, want %q", name, got, want)
		}
	}
}

// generateFor runs the generator on a host with these files, and returns the backstop of a unit, or "".
func generateFor(t *testing.T, files map[string]string) func(unit string) string {
	files["proc/cmdline"] = "quiet"
	root, out := tree(t, files), t.TempDir()
	if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
		t.Fatal(err)
	}
	return func(unit string) string {
		text, _ := os.ReadFile(DropInPath(out, unit, BackstopName))
		return string(text)
	}
}

func TestBackstopOfInstances(t *testing.T) {
	const dir = "etc/systemd/system/"
	backstopOf := generateFor(t, map[string]string{
		"hook":                                   "#!/bin/sh\nelastic-etcd apply\n",
		dir + "etcd@.service":                    "[Service]\nExecStartPre=/hook\nExecStart=/usr/bin/etcd\n",
		dir + "a.target.wants/etcd@main.service": "",
		dir + "etcd@plain.service.d/no.conf":     "[Service]\nExecStartPre=\n",
	})

	for unit, want := range map[string]string{
		"etcd@.service":      `"--backstop=%n"`,
		"etcd@main.service":  `"--backstop=etcd@main.service"`,
		"etcd@plain.service": "[Unit]\n",
	} {
		if got := backstopOf(unit); !strings.Contains(got, want) || (want == "[Unit]\n") == strings.Contains(got, "Exec") {
			t.Errorf("%s has %q, want %q in it", unit, got, want)
		}
	}
}

func TestBackstopRunsNothingInAConfinedUnit(t *testing.T) {
	for _, setting := range []string{"RootDirectory=/jail", "RootImage=/etcd.raw", "TemporaryFileSystem=/:ro"} {
		got := generateFor(t, map[string]string{
			"etc/systemd/system/etcd.service": "[Unit]\nRequires=join.service\n[Service]\nExecStart=/usr/bin/etcd --data-dir /srv/db\n" + setting,
			"etc/systemd/system/join.service": "[Service]\nType=oneshot\nExecStart=/usr/bin/elastic-etcd apply --new\n",
		})(DefaultUnit)
		if strings.Contains(got, "Exec") || !strings.Contains(got, "AssertPathExistsGlob=|/srv/db/member/wal/*.wal") {
			t.Errorf("with %s, the backstop is %q, want only assertions", setting, got)
		}
	}
}

func TestNoBackstopForAPrintedDecision(t *testing.T) {
	got := generateFor(t, map[string]string{
		"etc/elastic-etcd/elastic-etcd.conf": "ELASTIC_ETCD_SNAPSHOT_DIR=/backups\n",
		"hook":                               "#!/bin/sh\nnetplan apply\nelastic-etcd -o env --hosts=a >/run/etcd.env\n",
		"etc/systemd/system/etcd.service":    "[Service]\nExecStartPre=/hook\nExecStart=/usr/bin/etcd\n",
	})(DefaultUnit)
	if got != "" {
		t.Errorf("got the backstop %q, want none", got)
	}
}

func TestBackstopScript(t *testing.T) {
	dir := tree(t, map[string]string{"wal/0-0.wal": "", "empty/.keep": ""})
	for _, c := range []struct {
		permit, data, program string
		want                  int
	}{
		{"wal", "wal", "exit 78", 0},
		{"empty", "empty", "exit 78", 78},
		{"missing", "empty", "exit 75", 75},
		{"missing", "wal", "exit 78", 78},
		{"missing", "wal", "exit 2", 0}, // a crash
		{"missing", "empty", "exit 2", 2},
		{"missing", "missing", "kill -KILL $$", 137},
		{"missing", "wal", "", 0}, // no binary
		{"missing", "empty", "", 127},
	} {
		program, permit := filepath.Join(t.TempDir(), "program"), filepath.Join(t.TempDir(), "a permit")
		if err := os.Symlink(filepath.Join(dir, c.permit), permit); err != nil {
			t.Fatal(err)
		}
		if c.program != "" { // sh reads it, because a file that was just written may be too busy to execute
			if err := os.WriteFile(program, []byte(c.program), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		script := exec.Command("sh", "-c", backstopScript, "sh", program, permit, filepath.Join(dir, c.data))
		if c.program == "" {
			script.Args[3] = program
		}
		_ = script.Run()
		if got := script.ProcessState.ExitCode(); got != c.want {
			t.Errorf("permit for %s, program %q: exit status %d, want %d", c.permit, c.program, got, c.want)
		}
		if _, err := os.Lstat(permit); (err != nil) != (c.permit == "wal") {
			t.Errorf("permit for %s: Lstat() = %v, want it removed only beside a WAL", c.permit, err)
		}
	}
}

func TestBackstopRunsNoShellWithAnotherUsersVariables(t *testing.T) {
	file := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(file, nil, 0o644); err != nil || os.Chmod(file, 0o666) != nil {
		t.Fatal(err)
	}

	content, err := Unit{Name: DefaultUnit, EnvironmentFiles: []string{file}}.BackstopDropIn("/ee", DefaultUnit)
	if want := `ExecStartPre=+/ee "--backstop=etcd.service"`; err != nil || !strings.Contains(string(content), want) {
		t.Errorf("BackstopDropIn() = %q, %v, want %s", content, err, want)
	}
}

func TestBackstopIsNoHook(t *testing.T) {
	backstop := [][]any{{"/usr/bin/elastic-etcd", []string{"/usr/bin/elastic-etcd", "--backstop=etcd.service"}, false}}
	if u := readUnit(DefaultUnit, map[string]any{"ExecStartPre": backstop}); u.Wired || len(u.Prelude) > 0 {
		t.Errorf("Wired = %t, Prelude = %q, want neither", u.Wired, u.Prelude)
	}
}

func TestShellPrefix(t *testing.T) {
	words := []string{"sh", "exec", "/usr/bin/etcd"}
	u := readUnit(DefaultUnit, map[string]any{
		"ExecStart":   [][]any{{"/bin/sh", words, false}},
		"ExecStartEx": [][]any{{"/bin/sh", words, []string{"via-shell"}}},
	})
	if got := u.Program(); got != "/usr/bin/etcd" {
		t.Errorf("Program() = %q, want /usr/bin/etcd", got)
	}
}

func TestHoldsUpBoot(t *testing.T) {
	boot := dbus.JobStatus{Unit: bootTarget, JobType: "start", Status: "waiting"}
	etcd := dbus.JobStatus{Unit: DefaultUnit, JobType: "start", Status: "running"}
	for name, c := range map[string]struct {
		jobs []dbus.JobStatus
		want bool
	}{
		"only etcd":           {[]dbus.JobStatus{boot, etcd, {Unit: "patroni.service", Status: "waiting"}}, true},
		"another slow unit":   {[]dbus.JobStatus{boot, etcd, {Unit: "fsck.service", Status: "running"}}, false},
		"the boot is over":    {[]dbus.JobStatus{etcd}, false},
		"the host shuts down": {[]dbus.JobStatus{etcd, {Unit: bootTarget, JobType: "stop"}}, false},
	} {
		if got := holdsUpBoot(DefaultUnit, c.jobs); got != c.want {
			t.Errorf("%s: holdsUpBoot() = %t, want %t", name, got, c.want)
		}
	}
}

func TestWorkingDirectory(t *testing.T) {
	root, err := user.LookupId("0")
	if err != nil {
		t.Fatal(err)
	}

	for reported, want := range map[string]string{
		"": "", "/missing": "/missing", "!/etc": "/etc", "!/missing": "/", "!/var/lib/new": "/var/lib/new",
		"~": root.HomeDir,
	} {
		if got := workingDirectory(reported, "", []string{"/var/lib/new"}); got != want {
			t.Errorf("workingDirectory(%q) = %q, want %q", reported, got, want)
		}
	}
}

func TestDataStaysWhereAnEarlierReleaseHasPutIt(t *testing.T) {
	dir := t.TempDir()
	u, former := readUnit(DefaultUnit, map[string]any{"WorkingDirectory": "!" + dir}), dir+"/!"+dir+"/!"+dir+"/data"
	if got := u.Path("data"); got != dir+"/data" {
		t.Errorf("on a new host, Path() = %s, want %s/data", got, dir)
	}

	if err := os.MkdirAll(former+"/member", 0o700); err != nil {
		t.Fatal(err)
	}
	if got := u.Path("data"); got != former {
		t.Errorf("Path() = %s, want %s", got, former)
	}
}

func TestAvoidedMountIsNotRead(t *testing.T) {
	h := Host{Root: tree(t, map[string]string{"nfs/hook": "#!/bin/sh\nelastic-etcd apply\n"})}
	for _, avoided := range [][]string{nil, {"/nfs"}} {
		h.avoided = avoided
		isRead := len(h.settingsAt("/nfs/hook")) > 0 || h.withScripts("/nfs/hook", 1) != "/nfs/hook"
		if want := avoided == nil; isRead != want {
			t.Errorf("avoiding %q: the file is read: %t, want %t", avoided, isRead, want)
		}
	}
}

func TestWhichDirectoryAUnitShares(t *testing.T) {
	jail := Execution{OwnRoot: true, Bound: []string{"/var/lib/etcd"}, Mounted: []string{"/var/lib/etcd", "/var/lib/etcd/other"}}
	for dir, want := range map[string]bool{"/var/lib/etcd/data": true, "/var/lib/etcd/other/data": false, "/srv/data": false} {
		if got := jail.Shares(dir); got != want {
			t.Errorf("Shares(%q) = %t, want %t", dir, got, want)
		}
	}
	if !(Execution{}).Shares("/srv/data") {
		t.Error("a unit without a sandbox does not share /srv/data")
	}
}
