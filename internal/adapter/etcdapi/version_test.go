package etcdapi

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestParseVersion(t *testing.T) {
	for s, want := range map[string]joiner.Version{
		"3.6.16":         {Major: 3, Minor: 6},
		" v2.3.8\n":      {Major: 2, Minor: 3},
		"3.7.0-rc.1+git": {Major: 3, Minor: 7},
	} {
		if got, err := ParseVersion(s); err != nil || got != want {
			t.Errorf("%q: %s, %v", s, got, err)
		}
	}

	for _, s := range []string{"", "not_decided", "3", "3.6", "3.x.1", "latest", "3.6.16.1"} {
		if got, err := ParseVersion(s); err == nil || got.Known() || !strings.Contains(err.Error(), s) {
			t.Errorf("%q: %s, %v", s, got, err)
		}
	}
}

func TestLocalVersion(t *testing.T) {
	t.Setenv("ETCD_NAME", "shadowed")
	t.Setenv("ELASTIC_ETCD_PASSWORD", "secret")
	const good = "etcd Version: 3.6.16\nGit SHA: Not provided\n"
	tests := []struct{ name, script, want, err string }{
		{name: "etcd", script: "cat <<E\n" + good + "E\n", want: "3.6.16"},
		{name: "asked for the version only", script: `[ "$*" = --version ] && echo "etcd Version: 3.4.34"`, want: "3.4.34"},
		{name: "without variables", script: `[ -z "$ETCD_NAME$ELASTIC_ETCD_PASSWORD" ] && echo "etcd Version: 3.4.34"`, want: "3.4.34"},
		{name: "another program", script: "echo cat 1.2.3", err: "is it an etcd?"},
		{name: "a bad version", script: "echo etcd Version: x", err: `version "x"`},
		{name: "failing", script: "exit 3", err: "exit status 3"},
		{name: "hanging", script: "exec sleep 60", err: "deadline exceeded"},
		{name: "endless", script: "exec yes", err: "deadline exceeded"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			timeout := longTimeout
			if strings.Contains(test.err, "deadline") {
				timeout = 100 * time.Millisecond
			}

			binary := filepath.Join(t.TempDir(), "etcd")
			if err := os.WriteFile(binary, []byte("#!/bin/sh\n"+test.script), 0o755); err != nil {
				t.Fatal(err)
			}

			t.Parallel() // not before: a process that starts now would keep the file open
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			v, err := LocalVersion(ctx, binary)
			if test.err == "" && (err != nil || v.String() != test.want) {
				t.Errorf("%s, %v", v, err)
			}

			if test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err) || !strings.Contains(err.Error(), binary)) {
				t.Errorf("%s, %v", v, err)
			}
		})
	}

	if _, err := LocalVersion(t.Context(), "/nonexistent/etcd"); err == nil || !strings.Contains(err.Error(), "/nonexistent/etcd") {
		t.Errorf("no binary: %v", err)
	}
}

// TestLocalVersionLate: a program that hangs once, as on a suspended machine, is run
// again.
func TestLocalVersionLate(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for a second")
	}

	t.Parallel()
	dir := t.TempDir()
	binary := filepath.Join(dir, "etcd")
	script := "#!/bin/sh\n[ -e " + dir + "/asked ] || { : > " + dir + "/asked; exec sleep 60; }\necho etcd Version: 3.6.16\n"
	writeScript(t, binary, script)

	if v, err := localVersion(t.Context(), binary, time.Second); err != nil || v.String() != "3.6.16" {
		t.Errorf("%s, %v", v, err)
	}
}

// TestLocalVersionSlow: a program that is slower than the first time limit gets more
// time. Errors that the program did not cause are temporary.
func TestLocalVersionSlow(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	script := func(text string) string {
		binary := filepath.Join(t.TempDir(), "etcd")
		writeScript(t, binary, "#!/bin/sh\n"+text)
		return binary
	}

	if v, err := localVersion(t.Context(), script("sleep 0.6\necho etcd Version: 3.6.16\n"), 500*time.Millisecond); err != nil || v.String() != "3.6.16" {
		t.Errorf("slow: %s, %v", v, err)
	}

	busy := script("echo etcd Version: 3.6.16\n")
	f, err := os.OpenFile(busy, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	for name, c := range map[string]struct {
		binary  string
		passing bool
	}{
		"hangs":         {script("exec sleep 60"), true},
		"is killed":     {script("kill -9 $$"), true},
		"is written":    {busy, true},
		"fails":         {script("exit 3"), false},
		"is not etcd":   {script("echo hello"), false},
		"is not there":  {"/nonexistent/etcd", false},
		"ends itself":   {script("kill -6 $$"), false},
		"is a text":     {filepath.Join("testdata", "vars-3.6-leader.json"), false},
		"a bad version": {script("echo etcd Version: x"), false},
	} {
		timeout := longTimeout
		if name == "hangs" {
			timeout = 50 * time.Millisecond
		}
		_, err := localVersion(t.Context(), c.binary, timeout)
		if err == nil || Passing(err) != c.passing {
			t.Errorf("one that %s: %v, want transient %t", name, err, c.passing)
		}
	}
}

// An etcd binary that another user can replace does not run as root.
func TestReplaceableEtcdIsNotRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: this needs root")
	}

	dir, err := os.MkdirTemp("", "etcd") // not t.TempDir, which only root can enter
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	binary := filepath.Join(dir, "etcd")
	if err := os.WriteFile(binary, []byte("#!/bin/sh\n[ $(id -u).$(id -g).$(id -G) = 0.0.0 ] && echo etcd Version: 3.0.0\n[ $(id -u).$(id -g).$(id -G) = 65534.65534.65534 ] && echo etcd Version: 3.6.0\n:\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		owner int
		mode  os.FileMode // of the directory
		want  string
	}{{0, 0o755, "3.0.0"}, {12345, 0o755, "3.6.0"}, {0, 0o777, "3.6.0"}} {
		if err := os.Chown(binary, c.owner, 0); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(dir, c.mode); err != nil {
			t.Fatal(err)
		}
		if v, err := LocalVersion(t.Context(), binary); err != nil || v.String() != c.want {
			t.Errorf("of user %d in a directory of mode %o: %s, %v", c.owner, c.mode, v, err)
		}
	}
}

// TestLocalVersionWithOnlyOurVariables: the program does not get the password even if no other variable is set, as in
// a container.
func TestLocalVersionWithOnlyOurVariables(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "etcd")
	script := "#!/bin/sh\n" + `[ -z "$ELASTIC_ETCD_PASSWORD" ] && echo "etcd Version: 3.6.16"`
	if err := os.WriteFile(binary, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}

	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		t.Setenv(name, "") // restores the variable after the test
	}

	os.Clearenv()
	t.Setenv("ELASTIC_ETCD_PASSWORD", "secret")
	if _, err := LocalVersion(t.Context(), binary); err != nil {
		t.Error(err)
	}
}

// writeScript keeps parallel tests from forking while the file is open. Their child would inherit it, and the script
// would fail with "text file busy".
func writeScript(t *testing.T, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}
