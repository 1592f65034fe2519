package risk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestScheduledReboots(t *testing.T) {
	const (
		cron    = "/etc/cron.d/r"
		apt     = "/etc/apt/apt.conf.d/50unattended-upgrades"
		aptOn   = `Unattended-Upgrade::Automatic-Reboot "true";`
		timer   = "/etc/systemd/system/timers.target.wants/r.timer"
		service = "/etc/systemd/system/r.service"
		ifDue   = "0 4 * * * root test -e /run/reboot-required && "
	)
	type files = map[string]string
	for _, c := range []struct {
		files files
		want  string
	}{
		{files{"/proc/7/comm": "zincati\n"}, "Zincati"},
		{files{"/proc/7/comm": "zincati\n", "/etc/zincati/config.d/90.toml": "[updates]\nenabled = false"}, ""},
		{files{"/proc/7/comm": "locksmithd\n"}, "locksmith"},
		{files{apt: aptOn}, "unattended-upgrades"},
		{files{apt: "//" + aptOn, apt + ".ucf-old": aptOn}, ""},
		{files{apt: `Unattended-Upgrade::Automatic-Reboot-WithUsers "true";`}, ""},
		{files{apt: aptOn, "/etc/apt/apt.conf.d/99z": `Unattended-Upgrade::Automatic-Reboot "false";`}, ""},
		{files{"/etc/dnf/automatic.conf": "reboot = when-needed", filepath.Dir(timer) + "/dnf-automatic.timer": ""}, "dnf-automatic"},
		{files{cron: ifDue + "elastic-etcd hold --timeout=1h && systemctl reboot"}, ""},
		{files{cron: ifDue + "elastic-etcd hold --protect-patroni=false && systemctl reboot"}, cron},
		{files{"/proc/7/comm": "zincati\n", "/etc/zincati/config.d/50.toml": `updates.strategy = "fleet_lock"`}, ""},
		{files{cron: ifDue + "elastic-etcd hold --protect-patroni && systemctl reboot"}, ""},
		{files{cron: ifDue + "/sbin/shutdown -r now"}, cron},
		{files{cron: ifDue + "echo please reboot soon\n@reboot root elastic-etcd hold --release\n# 0 4 * * * root reboot"}, ""},
		{files{"/etc/cron.weekly/r": "set -e\nelastic-etcd hold --protect-patroni\nreboot\n"}, ""},
		{files{timer: "", service: "ExecStart=/usr/bin/systemctl reboot\n"}, service},
		{files{timer: "", service: "Description=Ask for a reboot\nExecStart=true\n"}, ""},
		{files{service: "ExecStart=systemctl reboot\n"}, ""},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			file := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		got := format.Join(scheduledReboots(root), ", ", func(r ScheduledReboot) string { return r.By })
		if got != c.want {
			t.Errorf("scheduledReboots(%q) = %q, want %q", c.files, got, c.want)
		}
	}
}
