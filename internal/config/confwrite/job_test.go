package confwrite

import (
	"context"
	"errors"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

const earlierCopy = CopiesDir + "/password-file"

// changeWithCopies is for a host that has the copy of an earlier password.
func changeWithCopies(t *testing.T) Change {
	root := t.TempDir()
	for path, text := range map[string]string{earlierCopy: "old", "/tmp/password": "new", "/tmp/a": "a", "/tmp/b": "b"} {
		if _, err := atomicfile.Write(root+path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	flags := Flags{"password-file": "/tmp/password", "snapshot-recipient": "/tmp/a,/tmp/b,/tmp/gone", "data-dir": "/tmp/a"}
	h := Host{
		Root:               root,
		Target:             etcdunit.Of(generator.Unit{Name: "etcd.service", Wired: true}),
		Reload:             func(context.Context) error { return nil },
		ReconnectAndReload: func() error { return nil },
	}
	if err := os.Chmod(root, 0o700); err != nil {
		t.Fatal(err)
	}

	c, err := h.Prepare(File{By: "setup", Variables: flags.Variables()})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var setupJob = statedir.Job{Args: append([]string{"setup"}, Flags{"user": "root", "name": "n1"}.Args()...)}

func TestConfigurationNamesTheCopies(t *testing.T) {
	text := changeWithCopies(t).Text
	for _, want := range []string{
		"PASSWORD_FILE=" + earlierCopy,
		CopiesDir + "/snapshot-recipient," + CopiesDir + "/snapshot-recipient-2,/tmp/gone",
		"DATA_DIR=/tmp/a",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the configuration lacks %s:\n%s", want, text)
		}
	}
}

func TestInstallBeginsAJob(t *testing.T) {
	c := changeWithCopies(t)
	if err := c.InstallAs(t.Context(), setupJob, func(context.Context) error { return nil }); err != nil {
		t.Fatal(err)
	}

	job := strings.Join(statedir.JobFileOf(c.host.Root).Read().Args, " ")
	if want := "setup --name=n1 --user=root"; job != want {
		t.Errorf("the job is %q, want %q", job, want)
	}

	if got, err := os.ReadFile(c.host.path(earlierCopy)); string(got) != "new" {
		t.Fatalf("the copy has %q (%v), want the new password", got, err)
	}
	if info, _ := os.Stat(c.host.path(earlierCopy)); info.Mode() != 0o600 {
		t.Errorf("the copy has the mode %o, want 600", info.Mode())
	}
}

func TestFailedInstallRestoresTheCopies(t *testing.T) {
	c := changeWithCopies(t)
	want := interrupt.Files(t, c.host.Root)

	err := c.InstallAs(t.Context(), setupJob, func(context.Context) error { return errors.New("injected") })

	if got := interrupt.Files(t, c.host.Root); got != want {
		t.Errorf("after %v, the files are\n%s\nwant\n%s", err, got, want)
	}
}

func TestWhenAChangeIsEmpty(t *testing.T) {
	for name, c := range map[string]Change{
		"nothing":  {},
		"a line":   {Text: "ETCD_NAME=n1"},
		"the link": {Binary: "/opt/bin/elastic-etcd"},
		"a copy":   {copies: []fileCopy{{}}},
	} {
		if got, want := c.IsEmpty(), name == "nothing"; got != want {
			t.Errorf("%s is missing: got %t, want %t", name, got, want)
		}
	}
}

func TestFirstRunHasNoCopy(t *testing.T) {
	given := Flags{"password-file": "/tmp/gone"}
	all, toCopy := given.WithCopies(t.TempDir())
	if !maps.Equal(all, given) {
		t.Errorf("got %v, want %v", all, given)
	}
	if len(toCopy) > 0 {
		t.Errorf("%v would be copied, but does not exist", toCopy)
	}
}
