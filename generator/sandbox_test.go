package generator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSandboxesOpenForConfiguredPaths(t *testing.T) {
	for name, c := range map[string]struct{ conf, kernel, unit, want string }{
		"below /var":       {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=/var/backups/x", unit: "snapshot"},
		"relative":         {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=backups", unit: "snapshot"},
		"for another unit": {conf: "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/x", unit: "maintain"},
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
