package etcdproc

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// process describes an entry of a fake /proc. In its texts, ROOT stands for the root of the fake host.
type process struct {
	args, env, group string // args and env are separated by |
	exe, cwd, db     string
	parent           string // its name
	isContainer      bool
	isUnreadable     bool
}

func hostWith(t *testing.T, files map[string]string, processes ...process) (root string) {
	t.Helper()
	root = t.TempDir()
	create := func(path, text string, isLink bool) {
		path, text = filepath.Join(root, path), strings.ReplaceAll(text, "ROOT", root)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if isLink {
			err = cmp.Or(err, os.Symlink(text, path))
		} else {
			err = cmp.Or(err, os.WriteFile(path, []byte(text), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, path := range []string{"bin/etcd", "root/default.etcd/member/snap/db", "data/member/snap/db"} {
		create(path, "", false)
	}
	create("proc/1/cgroup", "0::/init.scope\n", false)
	for path, text := range files {
		create(path, text, false)
	}

	for i, p := range processes {
		dir := fmt.Sprintf("proc/%d/", 10+i)
		create(dir+"cmdline", strings.ReplaceAll(cmp.Or(p.args, "etcd"), "|", "\x00")+"\x00", false)
		create(dir+"cgroup", "1:name=systemd:/\n0::"+
			cmp.Or(p.group, "/user.slice/user-0.slice/session-1.scope")+"\n", false)
		create(dir+"status", fmt.Sprintf("PPid:\t%d\nUid:\t4711\t0\nGid:\t4712\t0\nGroups:\t4712 4713\n", 100+i), false)
		create(fmt.Sprintf("proc/%d/comm", 100+i), cmp.Or(p.parent, "bash")+"\n", false)
		if p.isUnreadable {
			continue
		}

		create(dir+"environ", strings.ReplaceAll(p.env, "|", "\x00"), false)
		create(dir+"exe", cmp.Or(p.exe, "ROOT/bin/etcd"), true)
		create(dir+"cwd", cmp.Or(p.cwd, "ROOT/root"), true)
		create(dir+"fd/7", cmp.Or(p.db, "ROOT/root/default.etcd")+"/member/snap/db", true)
		create(dir+"root", map[bool]string{false: "ROOT", true: "ROOT/data"}[p.isContainer], true)
	}
	return root
}

func TestDiagnose(t *testing.T) {
	const printsUnit, moves = "[Install]", "Move an etcd"
	for name, c := range map[string]struct {
		process
		others     []process
		files      map[string]string
		has, lacks string // separated by |. Without has, nothing is reported
	}{
		"defaults": {has: "process 10 (ROOT/bin/etcd).|ROOT/root/default.etcd|WorkingDirectory=ROOT/root |" +
			"User=4711 Group=4712 SupplementaryGroups=4713|adopt --unit=etcd.service --yes", lacks: "leaves out"},
		"its own unit": {process: process{group: "/system.slice/dcs.service"}},
		"a gateway":    {process: process{args: "etcd|gateway|start"}},
		"a gRPC proxy": {process: process{args: "etcd|grpc-proxy|start"}},
		"a v2 proxy":   {process: process{env: "ETCD_PROXY=on"}},
		"its version":  {process: process{args: "etcd|--version"}},
		"etcdctl":      {process: process{args: "etcdctl|watch", exe: "/usr/bin/etcdctl"}},
		"a trial":      {process: process{parent: "elastic-etcd"}},
		"rc.local": {process: process{group: "/system.slice/rc-local.service"},
			has: "what rc-local.service starts"},
		"supervisord": {process: process{group: "/system.slice/apps.service", parent: "supervisord"},
			has: "what supervisord starts"},
		"a user's unit": {process: process{group: "/user.slice/user@1000.service/app.slice/etcd.service"},
			has: "a user's unit"},
		"a container": {process: process{isContainer: true},
			has: "10 in a container|--unit|" + moves, lacks: printsUnit},
		"a pod": {process: process{group: "/kubepods.slice/cri-1.scope"},
			has: "in a pod|" + moves, lacks: printsUnit},
		"another user's": {process: process{isUnreadable: true}, has: "process 10|as root", lacks: printsUnit},
		"two":            {others: []process{{}}, has: "process 10|process 11|" + moves, lacks: printsUnit},
		"a deleted binary": {process: process{exe: "/usr/bin/etcd (deleted)"},
			has: "/proc/10/exe /opt/etcd-10/etcd|ExecStart=/opt/etcd-10/etcd"},
		"a deleted directory": {process: process{cwd: "ROOT/gone (deleted)"},
			has: "has been deleted|" + moves, lacks: printsUnit},
		"moved data": {process: process{db: "ROOT/data"},
			has: "does not have the data|" + moves, lacks: printsUnit},
		"a relative directory": {
			process: process{args: "etcd|-data-dir|../data", env: "ETCD_DATA_DIR=/other", db: "ROOT/data"},
			has:     "data is in ROOT/data|" + printsUnit},
		"a configuration file": {process: process{args: "etcd|--config-file=etcd.yml", db: "ROOT/data"},
			files: map[string]string{"root/etcd.yml": "data-dir: ROOT/data\nforce-new-cluster: true\n"},
			has:   "data is in ROOT/data|remove force-new-cluster from ROOT/root/etcd.yml"},
		"too long a command line": {process: process{args: "etcd|--name=" + strings.Repeat("a", boundedfile.Limit)},
			has: "process 10|cmdline: longer than|" + moves, lacks: printsUnit},
		"too long an environment": {process: process{env: "A=" + strings.Repeat("a", boundedfile.Limit)},
			has: "process 10|environ: longer than|" + moves, lacks: printsUnit},
		"a missing configuration file": {process: process{args: "etcd|--config-file=etcd.yml"},
			has: "cannot be read", lacks: printsUnit},
		"secrets": {
			process: process{args: "etcd|--discovery-password|s3cret|--force-new-cluster|--debug",
				env: "TOKEN=s3cret|ETCD_ROOT_PASSWORD=s3cret|https_proxy=http://u:s3cret@p|" +
					"ETCD_DISCOVERY=s3cret|ETCD_DEBUG=1|GOGC=50"},
			has:   "etcd --debug'|ETCD_DEBUG=1|GOGC=50|leaves out --discovery-password, --force-new-cluster, ETCD_ROOT",
			lacks: "s3cret"},
		"a package's unit": {files: map[string]string{"usr/lib/systemd/system/etcd.service": ""},
			has: ">/etc/systemd/system/etcd-1.service|also has etcd.service"},
		"after the first step": {files: map[string]string{"etc/systemd/system/etcd.service": description},
			has: ">/etc/systemd/system/etcd.service"},
	} {
		t.Run(name, func(t *testing.T) {
			root := hostWith(t, c.files, append([]process{c.process}, c.others...)...)
			form, found := diagnose(root, Servers(root))
			got := strings.ReplaceAll(errorOf(form).Error(), root, "ROOT")
			if found != (c.has != "") {
				t.Fatalf("found is %t, want %t: %s", found, !found, got)
			}
			for part := range strings.SplitSeq(c.has, "|") {
				if !strings.Contains(got, part) {
					t.Errorf("want %q in: %s", part, got)
				}
			}
			if c.lacks != "" && strings.Contains(got, c.lacks) {
				t.Errorf("want no %q in: %s", c.lacks, got)
			}
		})
	}
}

func TestUnits(t *testing.T) {
	root := hostWith(t, map[string]string{"proc/1/cgroup": "1:name=systemd:/\n0::/outer.service/init.scope\n"},
		process{group: "/outer.service/system.slice/system-dcs.slice/dcs@a.service/payload"},
		process{group: "/outer.service/system.slice/cron.service"},
		process{group: "/outer.service/system.slice/docker-1.scope"})
	if got, want := Units(Servers(root)), []string{"dcs@a.service"}; !slices.Equal(got, want) {
		t.Errorf("the units are %q, want %q", got, want)
	}
}

func TestWithoutProxies(t *testing.T) {
	root := hostWith(t, nil,
		process{group: "/system.slice/both.service"},
		process{group: "/system.slice/both.service", args: "etcd|gateway|start"},
		process{group: "/system.slice/proxy.service", args: "etcd|grpc-proxy|start"})
	got := WithoutProxies(root, []string{"both.service", "container.service", "proxy.service"})
	if want := []string{"both.service", "container.service"}; !slices.Equal(got, want) {
		t.Errorf("the units are %q, want %q", got, want)
	}
}

func TestUnitLinesKeepText(t *testing.T) {
	c := command{program: "/bin/etcd", dir: "/a %h", args: []string{"", ";", "$A %n", "a\"\\\nUser=root"},
		env: []string{"A=$B %n"}}
	for _, want := range []string{
		`ExecStart=/bin/etcd "" ";" "$$A %%n" "a\"\\\x0aUser=root"`, `Environment="A=$B %%n"`, "WorkingDirectory=/a %%h",
	} {
		if got := c.unitLines(); !slices.Contains(got, want) {
			t.Errorf("want the line %s in %q", want, got)
		}
	}

	for _, dir := range []string{"/a\nUser=root", `/a\`, "/a ", "/\xff"} {
		if fitsUnquoted(dir) {
			t.Errorf("%q is accepted as a working directory, but systemd would read something else", dir)
		}
	}
}

// Any user can start a program named etcd with the longest lists that are read. The time must stay linear.
func TestLongCommandIsDiagnosedQuickly(t *testing.T) {
	fill := func(entry string) string { return strings.Repeat(entry, boundedfile.Limit/len(entry)-5) }
	for name, p := range map[string]process{
		"arguments":         {args: "etcd" + fill("|-a")},
		"quoted arguments":  {args: "etcd" + fill("|-`' $%")},
		"omitted flags":     {args: "etcd" + fill("|-discovery=")},
		"variables":         {env: fill("GOGC=1|")},
		"omitted variables": {env: fill("ETCD_X=|")},
	} {
		root := hostWith(t, nil, p)
		start := time.Now()
		form, found := diagnose(root, Servers(root))
		if !found || !strings.Contains(errorOf(form).Error(), "Its data is in") {
			t.Errorf("%s: the command was not read: %.200s", name, form.Cause)
		}
		took := time.Since(start)
		t.Logf("%s: %v", name, took)
		if took > 20*time.Second {
			t.Errorf("%s: took too long", name)
		}
	}
}
