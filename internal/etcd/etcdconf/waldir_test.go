package etcdconf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestWALDir(t *testing.T) {
	data := map[string]string{"ETCD_DATA_DIR": "/data"}
	for _, c := range []struct {
		unit      wrapped
		want      string
		isCertain bool
	}{
		{wrapped{command: "/usr/bin/etcd"}, "/default.etcd/member/wal", true},
		{wrapped{command: "/usr/bin/etcd", env: data}, "/data/member/wal", true},
		{wrapped{command: "/usr/bin/etcd --wal-dir /ssd", env: data}, "/ssd", true},
		{wrapped{command: "/usr/bin/etcd --config-file @/etcd.yml", env: data}, "/var/lib/etcd/member/wal", true},
		{wrapped{script: "cd /srv && exec etcd --name n1"}, "/srv/n1.etcd/member/wal", true},
		{wrapped{script: "exec env -i etcd", env: data}, "/default.etcd/member/wal", true},
		{wrapped{script: "exec etcd --data-dir $(curl x)"}, "", false},
		{wrapped{script: "if ping x; then etcd; else etcd --data-dir /a; fi"}, "", false},
		{wrapped{command: "@/python"}, "", false},
		{wrapped{command: "@/python", env: data}, "/data/member/wal", false},
		{wrapped{command: "/usr/bin/docker run" + image + " --data-dir /var/lib/etcd"}, "/var/lib/etcd/member/wal", false},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_*" + image}, "", true},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_*" + image, env: data}, "", true},
		{wrapped{command: "/usr/bin/docker run etcd:v3.6.1"}, "", true},
		{wrapped{command: "/usr/bin/docker run" + image}, "", false},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* -w /var/lib/etcd" + image}, "", false},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* -v /a:/bitnami bitnami/etcd:3.6"}, "", false},
		{wrapped{script: "if ping x; then V=; else V='-v /data:/data'; fi; podman run --env=ETCD_* $V etcd", env: data}, "", false},
	} {
		conf, _ := c.unit.config(t)
		if got, isCertain := conf.WALDir(true); got != c.want || isCertain != c.isCertain {
			t.Errorf("%+v: WALDir() = %q, %t, want %q, %t", c.unit, got, isCertain, c.want, c.isCertain)
		}
	}
}

func TestSudoRS(t *testing.T) {
	dir := t.TempDir()
	sudo, file := filepath.Join(dir, "sudo"), filepath.Join(dir, "etcd.service")
	command := sudo + " -E -u etcd /usr/bin/etcd --log-level warn --initial-cluster-state new"
	for path, text := range map[string]string{sudo: "sudo-rs 0.2", file: "[Service]\nExecStart=" + command + "\n"} {
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	env := map[string]string{"ETCD_CERT_FILE": "/c", "ETCD_DISCOVERY_PASSWORD": "secret"}
	u := generator.Unit{Name: "etcd.service", File: file, Command: generator.Split(command), Environment: env}
	out, err := OfUnit(u, "").Deliver(firstStart, Files{})
	for _, want := range []string{`"-u" "etcd" "/usr/bin/env"`, "${ETCD_CERT_FILE}", "${ETCD_INITIAL_CLUSTER}", "${NOTIFY_SOCKET}"} {
		if err != nil || !strings.Contains(out.Command, want) {
			t.Errorf("Deliver() = %q, %v, want a command with %s", out.Command, err, want)
		}
	}
	if strings.Contains(out.Command, "PASSWORD") {
		t.Errorf("Deliver() = %q, want no password", out.Command)
	}

	inScript, _ := wrapped{script: "exec " + sudo + " -E -u etcd etcd"}.config(t)
	if err := inScript.CheckResume(firstStart); err == nil || !strings.Contains(err.Error(), "sudo-rs") {
		t.Errorf("in a script: CheckResume() = %v, want an error about sudo-rs", err)
	}
}
