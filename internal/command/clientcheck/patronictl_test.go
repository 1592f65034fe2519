package clientcheck

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// virtualenv returns a directory with a patroni, a patronictl and a link to an interpreter.
func virtualenv(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.Symlink("/bin/sh", dir+"/python3"))
	for _, name := range []string{"patroni", "patronictl"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"), 0o755))
	}
	return dir
}

func TestPatronictlIsBesidePatroni(t *testing.T) {
	ofUnit, linked, path := virtualenv(t), virtualenv(t), t.TempDir()
	must(t, os.Symlink(linked+"/patroni", path+"/patroni"))
	t.Setenv("PATH", path+":"+virtualenv(t))

	for _, c := range []struct {
		command []string
		want    string
	}{
		{nil, linked},
		{[]string{ofUnit + "/patroni", "/etc/patroni"}, ofUnit},
		{[]string{ofUnit + "/python3", "-m", "patroni", "a.yml"}, ofUnit},
		{[]string{"/bin/sh", "-c", "exec " + ofUnit + "/patroni a.yml"}, ofUnit},
	} {
		if got, err := (Options{unit: generator.Unit{Command: c.command}}).findPatronictl(); filepath.Dir(got) != c.want {
			t.Errorf("patronictl for %q = %q, %v, want it in %s", c.command, got, err, c.want)
		}
	}
}

func TestRunsAsTheUnitDoes(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to run a program as another user")
	}
	o := Options{Env: []string{"PATRONI_NAME=mine", "AWS_SECRET_ACCESS_KEY=hunter2"}}
	must(t, o.useUnit(generator.Unit{Loaded: true, User: "nobody", Group: "7", WorkingDirectory: "/usr",
		Environment: map[string]string{"PATRONI_NAME": "n1", "PATRONI_SCOPE": "pg"}}))

	var out strings.Builder
	must(t, o.run(t.Context(), &out, nil, "/bin/sh", "-c", "echo $(id -un) $(id -G) $PWD $PATRONI_NAME $PATRONI_SCOPE $AWS_SECRET_ACCESS_KEY"))
	if want := "nobody 7 /usr mine pg\n"; out.String() != want {
		t.Errorf("output = %q, want %q", &out, want)
	}
}

func TestRootRunsNothingOfOtherUsers(t *testing.T) {
	for name, spoil := range map[string]func(o *Options, ctl string) error{
		"program":       func(_ *Options, ctl string) error { return os.Chmod(ctl, 0o777) },
		"interpreter":   func(_ *Options, ctl string) error { return os.WriteFile(ctl, []byte("#!/home/a/python\n"), 0o755) },
		"configuration": func(o *Options, _ string) error { return os.Chmod(o.Path, 0o666) },
		"modules":       func(o *Options, _ string) error { o.Env = []string{"PYTHONPATH=/home/a"}; return nil },
	} {
		t.Run(name, func(t *testing.T) {
			o, ctl := Options{Path: write(t, "")}, virtualenv(t)+"/patronictl"
			must(t, o.checkRunnable(ctl))
			must(t, spoil(&o, ctl))
			if o.checkRunnable(ctl) == nil {
				t.Error("root would run patronictl")
			}
		})
	}
}

// TestChildrenAreKilled hangs if a child survives, because that keeps the pipe open.
func TestChildrenAreKilled(t *testing.T) {
	o := Options{User: fmt.Sprint(os.Geteuid())}
	must(t, o.useUnit(generator.Unit{}))
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		_ = o.run(ctx, w, nil, "/bin/sh", "-c", "sleep 3600 & echo; wait")
		w.Close()
	}()

	_, err = r.Read(make([]byte, 1))
	must(t, err)
	cancel()
	_, err = io.ReadAll(r)
	must(t, err)
}

func TestErrorOfPatroniHasNoPassword(t *testing.T) {
	ctl, err := exec.LookPath("patronictl")
	if err != nil {
		t.Skip("needs patronictl")
	}
	o := Options{Path: write(t, "password: !hunter2\n"), User: fmt.Sprint(os.Geteuid())}
	must(t, o.useUnit(generator.Unit{}))

	if got, want := o.list(t.Context(), ctl).Reason, "Patroni cannot parse the configuration"; got != want {
		t.Errorf("reason = %q, want %q", got, want)
	}
}

func TestPatroniDecides(t *testing.T) {
	for name, c := range map[string]struct {
		ours   Report
		result Result
		want   Cause
	}{
		"only Patroni fails":       {Report{}, failed, patronictlFailed},
		"only we fail":             {Report{Problem: &Finding{Cause: certName}}, succeeded, ""},
		"both fail":                {Report{Problem: &Finding{Cause: certName}}, failed, certName},
		"it may only read":         {Report{Problem: &Finding{Cause: denied}}, succeeded, denied},
		"it relies on a defect":    {Report{Problem: &Finding{Cause: oldPatroni}}, succeeded, oldPatroni},
		"it hangs":                 {Report{}, timedOut, patronictlFailed},
		"it waits for a dead host": {Report{Hosts: []Host{{Problem: &Finding{Cause: unreachable}}, {}}}, timedOut, ""},
		"it is not installed":      {Report{}, notTried, ""},
	} {
		c.ours.addTrial(Trial{Result: c.result}, "patroni.yml", nil)
		if got := cmp.Or(c.ours.Problem, &Finding{}).Cause; got != c.want {
			t.Errorf("%s: cause = %q, want %q", name, got, c.want)
		}
	}
}
