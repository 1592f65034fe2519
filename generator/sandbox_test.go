package generator

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSandboxesOpenForConfiguredPaths(t *testing.T) {
	for name, c := range map[string]struct{ conf, kernel, unit, want string }{
		"below /var":          {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=/var/backups/x", unit: "snapshot"},
		"relative":            {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=backups", unit: "snapshot"},
		"for another unit":    {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/x", unit: "hold"},
		"before a compaction": {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/x", unit: "maintain", want: `ReadWritePaths="-/srv/x"` + "\n"},
		"text stays text": {conf: `ELASTIC_ETCD_SNAPSHOT_DIR='/srv/a "b" 5%$x'`, unit: "snapshot",
			want: `ExecStartPre=-+/bin/sh "-c" "umask 022; mkdir -p -m 700 \"$$0\"" "/srv/a \"b\" 5%%$$x"` + "\n" + `ReadWritePaths="-/srv/a \"b\" 5%%$x"` + "\n"},
		"a file's directory": {conf: "ELASTIC_ETCD_ENDPOINTS_FILE=/etc/app/endpoints", unit: "maintain",
			want: `ExecStartPre=-+/bin/sh "-c" "umask 022; mkdir -p \"$$0\"" "/etc/app"` + "\n" + `ReadWritePaths="-/etc/app"` + "\n"},
		"the kernel wins":   {conf: "ELASTIC_ETCD_TLS_DIR=/etc/a", kernel: "elastic_etcd.tls_dir=/etc/b", unit: "maintain", want: `ReadWritePaths="-/etc/b"` + "\n"},
		"a secret in /root": {conf: "ELASTIC_ETCD_SECRET_FILE=/root/secret", unit: "maintain", want: "ProtectHome=read-only\n"},
		"the usual secret":  {conf: "ELASTIC_ETCD_SECRET_FILE=/etc/elastic-etcd/secret", unit: "secret@"},
		"a secret in /var":  {conf: "ELASTIC_ETCD_SECRET_FILE=/var/keys/etcd", unit: "secret@", want: `ReadWritePaths="-/var/keys"` + "\n"},
		"an upload":         {conf: "ELASTIC_ETCD_SNAPSHOT_RUN=/usr/bin/upload", unit: "snapshot", want: "ProtectHome=read-only\n"},
		"a secret in /tmp":  {conf: "ELASTIC_ETCD_SECRET_FILE=/tmp/secret", unit: "hold", want: "PrivateTmp=no\nReadWritePaths=/tmp\n"},
	} {
		root, out := tree(t, map[string]string{etc: disco + c.conf + "\n", "proc/cmdline": c.kernel, "etc/systemd/system/etcd.service": ""}), t.TempDir()
		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(filepath.Join(out, "elastic-etcd-"+c.unit+".service.d", sandboxName))
		if _, got, _ := strings.Cut(string(text), "[Service]\n"); got != c.want {
			t.Errorf("%s: the drop-in has\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

func TestSandboxesShowTheMembersFiles(t *testing.T) {
	const (
		home, tmp = "ProtectHome=read-only\n", "PrivateTmp=no\nReadWritePaths=/tmp\n"
		decision  = "run/systemd/system/etcd.service.d/" + DropInName
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		line         string
		files, links files
		want         string
	}{
		"the usual place":  {line: "Environment=ETCD_DATA_DIR=/var/lib/etcd URL=https://home/ A=/srv/home"},
		"what etcd avoids": {line: "InaccessiblePaths=/home\n# was /home/etcd"},
		"a flag":           {line: "ExecStart=/usr/bin/etcd --wal-dir /var/tmp/wal", want: tmp},
		"a certificate":    {line: `Environment="ETCD_CERT_FILE=/root/my keys/a.pem"`, want: home},
		"a container":      {line: "ExecStart=/usr/bin/podman run -v /home/etcd:/data etcd", want: home},
		"a directory":      {line: "WorkingDirectory=-/home/etcd", want: home},
		"an environment file": {line: "EnvironmentFile=-/etc/default/%p",
			files: files{"etc/default/etcd": "ETCD_DATA_DIR='/home/etcd'"}, want: home},
		"several of them": {line: "EnvironmentFile=/etc/etcd/*.env",
			files: files{"etc/etcd/a.env": "ETCD_DATA_DIR=/tmp/etcd"}, want: tmp},
		"YAML behind a script": {line: "ExecStart=/opt/start", want: home,
			files: files{"opt/start": ". /etc/a", "etc/a": "F=${F:-/etc/a.yml}", "etc/a.yml": "data-dir: /root/etcd"}},
		"YAML of the configuration": {want: home,
			files: files{etc: disco + "ETCD_CONFIG_FILE=/etc/etcd.yml\n", "etc/etcd.yml": "wal-dir: /home/wal"}},
		"a link": {line: "Environment=ETCD_DATA_DIR=/data/etcd", links: files{"data": "/home/data"}, want: home},
		"a link to the WAL": {line: "Environment=ETCD_DATA_DIR=/data", files: files{"data/member/a": ""},
			links: files{"data/member/wal": "/home/wal"}, want: home},
		"the decision": {files: files{decision: `Environment="ETCD_DATA_DIR=/home/etcd"`}, want: home},
	} {
		all := files{etc: disco, "proc/cmdline": "", "etc/systemd/system/etcd.service": "[Service]\n" + c.line + "\n"}
		maps.Copy(all, c.files)
		root, out := tree(t, all), t.TempDir()
		for link, target := range c.links {
			if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
				t.Fatal(err)
			}
		}

		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(DropInPath(out, "elastic-etcd-maintain.service", sandboxName))
		if _, got, _ := strings.Cut(string(text), "[Service]\n"); got != c.want {
			t.Errorf("%s: the drop-in has %q, want %q", name, got, c.want)
		}
	}
}
