package cli

import (
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRights checks that the access rights of a command are derived from its settings alone.
func TestRights(t *testing.T) {
	var plain, separate settings.Settings
	plain.Policy = joiner.Policy{DataDir: "/srv/etcd"}
	separate.Policy = joiner.Policy{DataDir: "/srv/etcd", WALDir: "/ssd/wal"}
	separate.Backup.Dir, separate.HistoryDir, separate.OwnCerts = "/backup", "/history", preflight.Files{Cert: "/etc/etcd/own.pem"}
	unit := &etcdunit.Target{DropIn: "/run/systemd/system/etcd.service.d/99-elastic-etcd.conf", EnvFile: "/run/elastic-etcd/etcd.service.env"}
	const data = "/srv/etcd /srv/etcd.elastic-etcd-founder.json /srv/etcd/member /srv/etcd/member/snap"
	for name, c := range map[string]struct {
		got    sandbox.Rights
		writes string
	}{
		"a look":             {rightsToReadAll(), ""},
		"a change":           {rightsOfMember(plain), ""},
		"with snapshots":     {rightsOfMember(separate), "/backup /history"},
		"a start":            {rightsToStart(plain), data + " /srv/etcd/member/wal"},
		"with a WAL dir":     {rightsToStart(separate), "/backup /history " + data + " /ssd /ssd/wal"},
		"apply":              {rightsToApply(plain, unit, ""), unit.EnvFile + " /run/systemd/system " + unit.DropIn + " " + data + " /srv/etcd/member/wal"},
		"apply with metrics": {rightsToApply(plain, &etcdunit.Target{}, "/metrics"), "/metrics /run/systemd/system " + data + " /srv/etcd/member/wal"},
	} {
		if got := strings.Join(c.got.Writes, " "); got != c.writes || !slices.Equal(c.got.Reads, []string{sandbox.Everywhere}) || !c.got.Connects {
			t.Errorf("%s: %+v, want to write %q", name, c.got, c.writes)
		}
	}

	flags := parsed(t, "-discovery-key=/keys/d.pem").in.options
	inspect := rightsToInspect(flags, separate, environ.Vars{"SSL_CERT_DIR=/a:/b"})
	for _, file := range []string{"/srv/etcd/member/snap", "/ssd/wal", "/etc/etcd/own.pem", "/keys/d.pem", "/etc/resolv.conf", "/a", "/b"} {
		if !slices.Contains(inspect.Reads, file) {
			t.Errorf("status does not read %s: %q", file, inspect.Reads)
		}
	}

	if len(inspect.Writes) != 0 || slices.Contains(inspect.Reads, "") {
		t.Errorf("status: %+v", inspect)
	}
}

// TestFileFlags checks that status may read every file that is named by a discovery or connection flag.
func TestFileFlags(t *testing.T) {
	a := blankApp()
	for _, f := range a.flags.global(settings.SourceSection, settings.AccessSection, settings.V3DiscoverySection) {
		s, isText := f.(*urfave.StringFlag)
		if isText && strings.Contains(s.Usage, "`file`") != slices.Contains(parsed(t, "-"+s.Name+"=/given").in.options.Files(), "/given") {
			t.Errorf("-%s: %s", s.Name, s.Usage)
		}
	}
}
