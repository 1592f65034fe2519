package generator

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRestartIsNeverWeakened(t *testing.T) {
	const (
		lib, admin = "usr/lib/systemd/system/", "etc/systemd/system/"
		template   = lib + "etcd-member@.service"
		dropIns    = "etcd-member@1.service.d/"
		always     = "[Service]\nRestart=always\n"
		abnormal   = "[Service]\nRestart=on-abnormal\n"
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"not set":                 {nil, "on-failure"},
		"no":                      {map[string]string{template: "[Service]\nRestart=no\n"}, "on-failure"},
		"on-abnormal":             {map[string]string{template: abnormal}, "on-failure"},
		"a comment":               {map[string]string{template: "[Service]\n#Restart=always\n"}, "on-failure"},
		"always":                  {map[string]string{template: always}, "always"},
		"on-success":              {map[string]string{template: "[Service]\n Restart = on-success \r\n"}, "always"},
		"an invalid later value":  {map[string]string{template: always + "Restart=sometimes\n"}, "always"},
		"a drop-in":               {map[string]string{template: abnormal, admin + dropIns + "00.conf": always}, "always"},
		"a drop-in that lowers":   {map[string]string{template: always, admin + dropIns + "00.conf": abnormal}, "on-failure"},
		"the template's drop-in":  {map[string]string{lib + "etcd-member@.service.d/00.conf": always}, "always"},
		"the prefix's drop-in":    {map[string]string{lib + "etcd-.service.d/00.conf": always}, "always"},
		"all services' drop-in":   {map[string]string{admin + "service.d/00.conf": always}, "always"},
		"drop-ins sort by name":   {map[string]string{lib + dropIns + "01.conf": always, admin + dropIns + "00.conf": abnormal}, "always"},
		"a masked drop-in":        {map[string]string{lib + dropIns + "00.conf": always, admin + dropIns + "00.conf": "-> /dev/null"}, "on-failure"},
		"after a refusal":         {map[string]string{template: always, "run/systemd/system/" + dropIns + RefusedName: noRestart}, "always"},
		"the instance's own file": {map[string]string{template: always, admin + "etcd-member@1.service": abnormal}, "on-failure"},
	} {
		files := map[string]string{etc: disco + "ELASTIC_ETCD_UNIT=etcd-member@1.service\n", template: ""}
		maps.Copy(files, c.files)
		out := t.TempDir()
		err := Generate(Host{Root: tree(t, files), Binary: "/usr/bin/elastic-etcd"}, out)
		b, readErr := os.ReadFile(filepath.Join(out, dropIns, WiringName))
		if err != nil || readErr != nil || !strings.Contains(string(b), "\nRestart="+c.want+"\n") {
			t.Errorf("%s: %v, %v, want Restart=%s:\n%s", name, err, readErr, c.want, b)
		}
	}
}

func TestOwnSettings(t *testing.T) {
	const copied = "[Service]\nRestart=on-failure\nTimeoutStartSec=10min\n"
	for name, c := range map[string]struct{ unit, wiring, want string }{
		"Debian":                 {"Restart=on-abnormal\n", copied, ""},
		"Flatcar":                {"Restart=always\nTimeoutStartSec=0\n", copied, "Restart=always\nTimeoutStartSec=0\n"},
		"a timeout for both":     {"TimeoutSec=1h 30min\n", copied, "TimeoutStartSec=1h 30min\n"},
		"the generator's wiring": {"Restart=always\nTimeoutStartSec=0\n", "[Service]\nRestart=always\n", ""},
		"an edited copy":         {"TimeoutStartSec=60\n", "[Service]\nTimeoutStartSec=1h\n", ""},
	} {
		root := tree(t, map[string]string{"etcd.service": "[Service]\n" + c.unit, WiringName: c.wiring})
		got, err := Unit{File: filepath.Join(root, "etcd.service"), DropIns: []string{filepath.Join(root, WiringName)}}.OwnSettings()
		if _, settings, _ := strings.Cut(string(got), "[Service]\n"); err != nil || settings != c.want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}
