package dependents

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func patroni(setting string, files ...string) generator.Dependents {
	const unit = "patroni@15-main.service"
	return generator.Dependents{Unit: "etcd.service", Names: []string{"etcd.service", "etcd2.service"}, Running: []string{unit},
		Causes: []generator.Dependency{{Unit: unit, Setting: setting, Files: files}}}
}

// TestRemedy runs the printed command in a directory that stands for the root.
func TestRemedy(t *testing.T) {
	const own, vendor = "/etc/systemd/system/patroni@.service", "/usr/lib/systemd/system/patroni@.service"
	const link = "/etc/systemd/system/patroni@.service.requires/etcd.service"
	for _, c := range []struct{ setting, file, before, after string }{
		{"Requires", own, "Requires=etcd.service\nAfter=etcd.service\n", "Wants=etcd.service\nAfter=etcd.service\n"},
		{"Requires", vendor, "Requires=etcd.service\n", "Wants=etcd.service\n"},
		{"BindsTo", own, " BindsTo = a\\x2db.mount etcd2.service my-etcd.service \r\n", "BindsTo=a\\x2db.mount my-etcd.service\nWants=etcd.service\n"},
		{"PartOf", own, "#PartOf=etcd.service\nPartOf=etcd.service\nRequisite=etcd.service\n", "#PartOf=etcd.service\nWants=etcd.service\nWants=etcd.service\n"},
		{"Requires", own, "Requires=a.service \\\n  etcd.service\n", "Requires=a.service \\\n\nWants=etcd.service\n"},
		{"Requires", own, "Requires=etcd.service \\\n  a.service\n", "Requires= \\\n  a.service\n"},
		{"StopPropagatedFrom", own, "PropagatesStopTo=patroni@15-main.service\n", "PropagatesStopTo=\n"},
		{"Requires", link, "", ""},
	} {
		root := t.TempDir()
		if err := os.CopyFS(root, fstest.MapFS{c.file[1:]: {Data: []byte(c.before)}}); err != nil {
			t.Fatal(err)
		}
		warning := Warning(os.DirFS(root), patroni(c.setting, c.file))
		_, command, _ := strings.Cut(warning.String(), "run: ")
		command, reloads := strings.CutSuffix(command, " && systemctl daemon-reload")
		if !reloads {
			t.Fatalf("%q: %s", c.before, warning)
		}
		shell := exec.Command("sh", "-c", strings.NewReplacer(" /etc/", " etc/", " /usr/", " usr/").Replace(command))
		shell.Dir = root
		if out, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
		if got, _ := os.ReadFile(filepath.Join(root, own)); string(got) != c.after {
			t.Errorf("%s has made %q of %q, want %q", command, got, c.before, c.after)
		}
		if _, err := os.Stat(filepath.Join(root, link)); err == nil {
			t.Errorf("%s has left the link", command)
		}
	}
}

func TestNoCommandForGeneratedUnit(t *testing.T) {
	const file = "/run/systemd/generator/patroni@.service"
	got := Warning(fstest.MapFS{file[1:]: {Data: []byte("Requires=etcd.service\n")}}, patroni("Requires", file))
	if !strings.Contains(got.String(), "Change Requires=etcd.service to Wants=etcd.service where patroni@15-main.service is defined") {
		t.Error(got)
	}
}

func TestRefusal(t *testing.T) {
	if got := Warning(fstest.MapFS{}, generator.Dependents{}); got != nil {
		t.Errorf("without dependents: %s", got)
	}
	d := patroni("Requires")
	if err := Refusal(fstest.MapFS{}, d); err != nil {
		t.Errorf("a restart that leaves them running is refused: %v", err)
	}
	d.Prerequisites = []string{"elastic-etcd.service"}
	if err := Refusal(fstest.MapFS{}, d); exit.Code(err) != 78 || !strings.Contains(err.Error(), "would stop patroni@15-main.service") {
		t.Errorf("with a prerequisite: %v", err)
	}
}
