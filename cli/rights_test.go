package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// TestRights: what a command needs follows from its settings alone.
func TestRights(t *testing.T) {
	var plain, separate settings
	plain.policy = joiner.Policy{DataDir: "/srv/etcd"}
	separate.policy = joiner.Policy{DataDir: "/srv/etcd", WALDir: "/ssd/wal"}
	separate.snapshots.dir, separate.history, separate.own = "/backup", "/history", preflight.Files{Cert: "/etc/etcd/own.pem"}
	unit := &target{dropIn: "/run/systemd/system/etcd.service.d/99-elastic-etcd.conf", envFile: "/run/elastic-etcd/etcd.service.env"}
	const data = "/srv/etcd /srv/etcd.elastic-etcd-founder.json /srv/etcd/member /srv/etcd/member/snap"
	for name, c := range map[string]struct {
		got    rights
		writes string
	}{
		"a look":             {rightsToWatch(), ""},
		"a change":           {rightsOfMember(plain), ""},
		"with snapshots":     {rightsOfMember(separate), "/backup /history"},
		"a start":            {rightsToStart(plain), data + " /srv/etcd/member/wal"},
		"with a WAL dir":     {rightsToStart(separate), "/backup /history " + data + " /ssd /ssd/wal"},
		"apply":              {rightsToApply(plain, unit, ""), unit.envFile + " /run/systemd/system " + unit.dropIn + " " + data + " /srv/etcd/member/wal"},
		"apply with metrics": {rightsToApply(plain, &target{}, "/metrics"), "/metrics /run/systemd/system " + data + " /srv/etcd/member/wal"},
	} {
		if got := strings.Join(c.got.writes, " "); got != c.writes || !slices.Equal(c.got.reads, []string{everywhere}) || !c.got.connects {
			t.Errorf("%s: %+v, want to write %q", name, c.got, c.writes)
		}
	}
	flags := parsed(t, "-discovery-key=/keys/d.pem").options
	look := rightsToLook(flags, separate, environ.Vars{"SSL_CERT_DIR=/a:/b"})
	for _, file := range []string{"/srv/etcd/member/snap", "/ssd/wal", "/etc/etcd/own.pem", "/keys/d.pem", "/etc/resolv.conf", "/a", "/b"} {
		if !slices.Contains(look.reads, file) {
			t.Errorf("status does not read %s: %q", file, look.reads)
		}
	}
	if len(look.writes) != 0 || slices.Contains(look.reads, "") {
		t.Errorf("status: %+v", look)
	}
}

// TestFileFlags: status may read every file that a flag of the network names.
func TestFileFlags(t *testing.T) {
	a := &app{}
	for _, f := range slices.Concat(a.sourceFlags(), a.accessFlags(), a.etcd3Flags()) {
		s, isText := f.(*urfave.StringFlag)
		if isText && strings.Contains(s.Usage, "`file`") != slices.Contains(parsed(t, "-"+s.Name+"=/given").options.Files(), "/given") {
			t.Errorf("-%s: %s", s.Name, s.Usage)
		}
	}
}

// TestRenewedIn: a renewal may change the file or any link that leads to it.
func TestRenewedIn(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for _, d := range []string{"archive/x", "live/x", "secrets.d/1"} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"live/x/cert.pem": "../../archive/x/cert1.pem", "secrets": "secrets.d/1"} {
		if err := os.Symlink(to, link); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"archive/x/cert1.pem", "secrets.d/1/cert.pem"} {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for file, wants := range map[string]string{"live/x/cert.pem": "archive/x", "secrets/cert.pem": "secrets.d", "archive/x/cert1.pem": "archive/x"} {
		got := renewedIn(file)
		if !slices.Contains(got, filepath.Join(dir, wants)) || slices.Contains(got, everywhere) || slices.Contains(got, dir+"/") {
			t.Errorf("%s: %q, want %s", file, got, wants)
		}
	}
}

// TestIsEtcd: only an etcd itself is asked for its version by a confined process.
func TestIsEtcd(t *testing.T) {
	dir := t.TempDir()
	real, snap, script := filepath.Join(dir, "etcd-3.6"), filepath.Join(dir, "snap"), filepath.Join(dir, "etcd.sh")
	for file, text := range map[string]string{real: "\x7fELF", snap: "\x7fELF", script: "#!/bin/sh"} {
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"a/etcd": real, "b/etcd": snap, "c/etcd": script} {
		link = filepath.Join(dir, link)
		if err := os.Mkdir(filepath.Dir(link), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(to, link); err != nil {
			t.Fatal(err)
		}
		if isEtcd(link) != (to == real) {
			t.Errorf("a link to %s", to)
		}
	}
	if isEtcd("") {
		t.Error("no etcd")
	}
}
