package generator

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// wired lists the units below a directory that have the normal drop-in, and those whose start is refused
// with a reason.
func wired(t *testing.T, dir, why string) (wired, refused []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.d", WiringName))
	if err != nil {
		t.Fatal(err)
	}

	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		unit := strings.TrimSuffix(filepath.Base(filepath.Dir(file)), ".d")
		switch text := string(b); {
		case strings.Contains(text, ` "apply" `):
			wired = append(wired, unit)
		case strings.Contains(text, ` "refuse" `) && strings.Contains(text, why):
			refused = append(refused, unit)
		default:
			t.Errorf("%s is neither wired nor refused for %q:\n%s", unit, why, text)
		}
	}

	return wired, refused
}

const unitOfEtcd = "[Service]\nExecStart=/usr/bin/etcd\n"

// TestNoEtcdUngated: if the configuration does not lead to etcd's unit, no etcd starts
// with its defaults.
func TestNoEtcdUngated(t *testing.T) {
	const lib = "usr/lib/systemd/system/"
	for _, c := range []struct {
		name           string
		files          map[string]string
		environ        []string
		wired, refused []string
		why            string // "" = no error
	}{
		{name: "the unit is there", files: map[string]string{etc: disco, lib + "etcd.service": unitOfEtcd, lib + "other.service": unitOfEtcd}, wired: []string{"etcd.service"}},
		{name: "a misspelled name", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=ectd.service\n", lib + "etcd.service": unitOfEtcd, lib + "etcdctl.service": "[Service]\nExecStart=/usr/bin/etcdctl\n"},
			wired: []string{"ectd.service"}, refused: []string{"etcd.service"}, why: `unit \"ectd.service\" not found`},
		{name: "a misspelled name, and nothing is found", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=ectd.service\n"},
			wired: []string{"ectd.service"}, refused: []string{"etcd.service"}, why: "not found"},
		{name: "a name without its end", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=etcd2\n", lib + "etcd2.service": unitOfEtcd},
			wired: []string{"etcd2.service"}},
		{name: "a unit of another type", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=etcd2.socket\n", lib + "etcd2.service": unitOfEtcd},
			refused: []string{"etcd.service", "etcd2.service"}, why: "not the name of a service"},
		{name: "no name is given, and etcd has another unit", files: map[string]string{etc: disco, lib + "etcd-member.service": "[Service]\nExecStart=/usr/lib/wrap\n"},
			wired: []string{"etcd.service"}, refused: []string{"etcd-member.service"}, why: "not found"},
		{name: "etcd's unit is masked, and etcd has another one", files: map[string]string{etc: disco, "etc/systemd/system/etcd.service": "-> /dev/null", lib + "etcd.service": unitOfEtcd, lib + "etcd-main.service": unitOfEtcd},
			wired: []string{"etcd.service"}, refused: []string{"etcd-main.service"}, why: "or masked"},
		{name: "etcd's unit is masked until the host is configured", files: map[string]string{etc: disco, "etc/systemd/system/etcd.service": "-> /dev/null", lib + "etcd.service": unitOfEtcd}, wired: []string{"etcd.service"}},
		{name: "a mask without effect", files: map[string]string{etc: disco, "etc/systemd/system/etcd.service": unitOfEtcd, lib + "etcd.service": "-> /dev/null", lib + "x.service": unitOfEtcd}, wired: []string{"etcd.service"}},
		{name: "no etcd is installed yet", files: map[string]string{etc: disco}, wired: []string{"etcd.service"}},
		{name: "a name whose backslash is lost", files: map[string]string{etc: disco + `ELASTIC_ETCD_UNIT=etcd\x2dmain.service` + "\n", lib + `etcd\x2dmain.service`: unitOfEtcd},
			refused: []string{"etcd.service", `etcd\x2dmain.service`}, why: "removes the backslash"},
		{name: "a quoted backslash", files: map[string]string{etc: disco + `ELASTIC_ETCD_UNIT='etcd\x2dmain.service'` + "\n", lib + `etcd\x2dmain.service`: unitOfEtcd}, wired: []string{`etcd\x2dmain.service`}},
		{name: "an instance", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=etcd@a.service\n", lib + "etcd@.service": unitOfEtcd}, wired: []string{"etcd@a.service"}},
		{name: "a template", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=etcd@.service\n", lib + "etcd@.service": unitOfEtcd},
			refused: []string{"etcd.service", "etcd@.service"}, why: "is a template"},
		{name: "an alias", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=e.service\n", "etc/systemd/system/e.service": "-> /" + lib + "etcd.service", lib + "etcd.service": unitOfEtcd}, wired: []string{"e.service"}},
		{name: "a quadlet", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=q.service\n", "etc/containers/systemd/q.container": "", lib + "etcd.service": unitOfEtcd}, wired: []string{"q.service"}},
		{name: "an init script", files: map[string]string{etc: disco, "etc/init.d/etcd": "", lib + "x.service": unitOfEtcd}, wired: []string{"etcd.service"}},
		{name: "another search path", files: map[string]string{etc: disco, "opt/units/etcd.service": unitOfEtcd}, environ: []string{"SYSTEMD_UNIT_PATH=/opt/units"}, wired: []string{"etcd.service"}},
		{name: "a path before the usual one", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=x.service\n", lib + "etcd.service": unitOfEtcd}, environ: []string{"SYSTEMD_UNIT_PATH=/opt/units:"},
			wired: []string{"x.service"}, refused: []string{"etcd.service"}, why: "not found"},
		{name: "the kernel names the unit", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=a.service\n", "proc/cmdline": "elastic_etcd.unit=b.service", lib + "b.service": unitOfEtcd}, wired: []string{"b.service"}},
		{name: "a bad line, and another unit starts etcd", files: map[string]string{etc: disco + "ELASTIC_ETCD_UNIT: e.service\n", lib + "e.service": unitOfEtcd},
			refused: []string{"e.service", "etcd.service"}, why: "elastic-etcd.conf:2"},
		{name: "a masked unit is not started", files: map[string]string{etc: "x\n", "etc/systemd/system/e.service": "-> /dev/null", lib + "e.service": unitOfEtcd},
			refused: []string{"etcd.service"}, why: "elastic-etcd.conf:1"},
		{name: "a configuration that is a link to nowhere", files: map[string]string{etc: "-> /nonexistent/file"}, refused: []string{"etcd.service"}, why: "which does not exist"},
		{name: "a directory in the place of the configuration", files: map[string]string{etc + "/x": ""}, refused: []string{"etcd.service"}, why: "is a directory"},
		{name: "a file in the place of the pieces", files: map[string]string{etc + ".d": ""}, refused: []string{"etcd.service"}, why: "not a directory"},
		{name: "no kernel command line, not configured", files: map[string]string{"proc/cmdline": "-> nothing"}, why: "no such file"},
		{name: "no kernel command line", files: map[string]string{etc: disco, "proc/cmdline": "-> nothing", lib + "etcd.service": unitOfEtcd}, refused: []string{"etcd.service"}, why: "no such file"},
		{name: "an unreadable kernel command line, not configured", files: map[string]string{"proc/cmdline": "-> ."}, refused: []string{"etcd.service"}, why: "is a directory"},
		{name: "switched off behind a bad word", files: map[string]string{etc: disco, "proc/cmdline": "elastic_etcd.x elastic_etcd=no"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			out := t.TempDir()
			err := Generate(Host{Root: tree(t, c.files), Binary: "/usr/bin/elastic-etcd", Environ: c.environ}, out)
			plain := strings.ReplaceAll(c.why, `\"`, `"`)
			if c.why == "" && err != nil || c.why != "" && (err == nil || !strings.Contains(err.Error(), plain)) {
				t.Errorf("error %v, want %q", err, plain)
			}
			wired, refused := wired(t, out, c.why)
			if !slices.Equal(wired, c.wired) || !slices.Equal(refused, c.refused) {
				t.Errorf("wired %q, refused %q; want %q and %q", wired, refused, c.wired, c.refused)
			}
		})
	}
}

// TestGeneratedUnit: units that another generator has written are found.
func TestGeneratedUnit(t *testing.T) {
	out, late := t.TempDir(), t.TempDir()
	put(t, late, "x.service", unitOfEtcd)
	root := tree(t, map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=x.service\n", "usr/lib/systemd/system/etcd.service": unitOfEtcd})
	if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out, t.TempDir(), late); err != nil {
		t.Error(err)
	}
}

// TestStartTimeout: etcd gets more time to start than systemd's default. A timeout that the administrator
// has set takes precedence.
func TestStartTimeout(t *testing.T) {
	const lib, limit = "usr/lib/systemd/system/", "[Service]\nTimeoutStartSec=4s\n"
	for path, c := range map[string]struct {
		text string
		want bool
	}{
		"":                                 {"", true},
		lib + "etcd.service":               {unitOfEtcd + "TimeoutSec=4s\n", false},
		lib + "etcd.service.d/1.conf":      {limit, false},
		lib + "other.service.d/1.conf":     {limit, true},
		"etc/systemd/system.conf":          {"#DefaultTimeoutStartSec=90s\n", true},
		"etc/systemd/system.conf.d/1.conf": {"[Manager]\nDefaultTimeoutStartSec=1h\n", false},
	} {
		files := map[string]string{etc: disco, lib + "etcd.service": unitOfEtcd}
		if path != "" {
			files[path] = c.text
		}
		out := t.TempDir()
		err := Generate(Host{Root: tree(t, files), Binary: "/usr/bin/elastic-etcd"}, out)
		b, readErr := os.ReadFile(DropInPath(out, "etcd.service", WiringName))
		if err != nil || readErr != nil || strings.Contains(string(b), "\nTimeoutStartSec=10min\n") != c.want {
			t.Errorf("%s: %v, %v, want a start timeout %t:\n%s", path, err, readErr, c.want, b)
		}
	}
}

// TestConfigOfOthers checks that a configuration that other users can write is refused, because root runs commands from
// it.
func TestConfigOfOthers(t *testing.T) {
	for _, c := range []struct {
		path string
		mode fs.FileMode
	}{{etc, 0o664}, {etc, 0o646}, {"etc/elastic-etcd", 0o775}, {"etc", 0o777}, {etc + ".d/50-a.conf", 0o660}} {
		root, out := tree(t, map[string]string{etc: disco, etc + ".d/50-a.conf": "ETCD_NAME=a\n"}), t.TempDir()
		if err := os.Chmod(filepath.Join(root, c.path), c.mode); err != nil {
			t.Fatal(err)
		}
		err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out)
		if err == nil || !strings.Contains(err.Error(), filepath.Join(root, c.path)+" can be written") {
			t.Errorf("%s with mode %o: %v", c.path, c.mode, err)
		}
		if wired, refused := wired(t, out, "chmod go-w"); len(wired) != 0 || !slices.Equal(refused, []string{"etcd.service"}) {
			t.Errorf("%s with mode %o: wired %q, refused %q", c.path, c.mode, wired, refused)
		}
	}
}

// TestRunsEtcd: a command matches if it starts etcd, but not if an argument merely contains a path with
// etcd.
func TestRunsEtcd(t *testing.T) {
	for command, want := range map[string]bool{
		"/usr/bin/etcd": true, "@-/opt/etcd2 name --data-dir=x": true, "+/usr/lib/flatcar/etcd-wrapper $ARGS": true,
		`/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"`:      true,
		`/bin/sh -c 'ulimit -n 9999; exec /usr/bin/etcd --x'`:   true,
		"/usr/bin/env A=1 /opt/etcd":                            true,
		"/usr/bin/podman run --name x quay.io/coreos/etcd:v3.6": true,
		"/usr/bin/etcdctl endpoint health":                      false,
		"/usr/bin/tar czf /backup.tgz /var/lib/etcd":            false,
		`/bin/sh -c "cp -a /var/lib/etcd /backup"`:              false,
		"": false,
	} {
		if got := runsEtcd(command); got != want {
			t.Errorf("%s: %v", command, got)
		}
	}
}

func TestEtcdUnitsLookIntoScripts(t *testing.T) {
	root := t.TempDir()
	for path, text := range map[string]string{
		"etc/systemd/system/kv.service":     "[Service]\nExecStart=/opt/run-kv\n",
		"etc/systemd/system/backup.service": "[Service]\nExecStart=/opt/backup\n",
		"opt/run-kv":                        "#!/bin/sh\nulimit -n 65536\nexec /usr/bin/etcd --name n1\n",
		"opt/backup":                        "#!/bin/sh\necho \"etcd is saved\"\ntar cf /backup.tar /var/lib/etcd\n",
	} {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if got, want := (Host{Root: root}).EtcdUnits(), []string{"kv.service"}; !slices.Equal(got, want) {
		t.Errorf("the units that start etcd are %q, want %q", got, want)
	}
}

func TestRunsElasticEtcd(t *testing.T) {
	for lines, want := range map[string]bool{
		"ExecStart=/usr/bin/etcd --cert-file /var/lib/elastic-etcd/tls/member.pem":          false,
		"ExecStart=/bin/sh -c 'exec etcd $(elastic-etcd -o flags)'":                         true,
		"ExecStartPre=/bin/sh -c 'elastic-etcd -o env >/run/etcd.env'\nExecStart=/bin/etcd": true,
		"ExecStartPre=/usr/bin/elastic-etcd apply --unit=etcd.service\nExecStart=/bin/etcd": true,
	} {
		texts := [][]byte{[]byte("[Service]\n" + lines + "\n")}
		if got := (Host{Root: t.TempDir()}).runsElasticEtcd(DefaultUnit, texts); got != want {
			t.Errorf("%q runs elastic-etcd: got %v, want %v", lines, got, want)
		}
	}
}
