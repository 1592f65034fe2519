package confwrite

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

func hostWithBinary(t *testing.T, program string) Host {
	root := t.TempDir()
	_, err := atomicfile.Write(root+program, nil, 0o755)
	if err := errors.Join(err, os.Chmod(root, 0o755)); err != nil {
		t.Fatal(err)
	}

	return Host{
		Root:               root,
		Program:            program,
		Target:             etcdunit.Of(generator.Unit{Name: "etcd.service"}),
		Reload:             func(context.Context) error { return nil },
		ReconnectAndReload: func() error { return nil },
	}
}

func TestUnitsNeedABinaryThatSystemdCanRun(t *testing.T) {
	for _, program := range []string{"/tmp/elastic-etcd", "/home/core/elastic-etcd", "/opt/it's/elastic-etcd"} {
		h := hostWithBinary(t, program)
		if plan := h.PrepareUnits(); !plan.IsEmpty() {
			t.Errorf("%s gets the units %q", program, plan.Write)
		}
		if remedy := h.UnitRemedy("a.timer", generator.State{Load: "not-found"}); !strings.Contains(remedy, "install -D") {
			t.Errorf("the remedy for %s is %q", program, remedy)
		}
	}
}

func TestOwnLinkFollowsTheBinary(t *testing.T) {
	const earlier, moved = "/opt/bin/elastic-etcd", "/usr/local/bin/elastic-etcd"
	for name, c := range map[string]struct {
		comment  string
		checkErr error
		want     string
	}{
		"our link":             {linkComment, nil, moved},
		"rolled back":          {linkComment, errors.New("wrong"), earlier},
		"administrator's link": {"", nil, earlier},
	} {
		h := hostWithBinary(t, moved)
		link := h.path(etcdunit.GeneratorLink)
		if err := atomicfile.Symlink(earlier, link); err != nil {
			t.Fatal(err)
		}

		change, err := h.Prepare(File{By: "setup", Earlier: Header("setup") + c.comment})
		if err != nil {
			t.Fatal(err)
		}

		if err := change.Install(t.Context(), func(context.Context) error { return c.checkErr }); !errors.Is(err, c.checkErr) {
			t.Fatalf("%s: %v", name, err)
		}
		if got, _ := os.Readlink(link); got != c.want {
			t.Errorf("%s: the link leads to %q, want %q", name, got, c.want)
		}
	}
}
