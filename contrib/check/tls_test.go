package check

import (
	"maps"
	"regexp"
	"strings"
	"testing"
)

// TestTLSAndAuth: elastic-etcd accepts the configuration that Ignition writes with TLS and auth,
// and certificates as docs/reference/tls-and-auth.md makes them. TestSecured in e2e starts such hosts.
func TestTLSAndAuth(t *testing.T) {
	need(t, "openssl", "openssl")
	r := serveRelease(t)
	dir := r.work
	for _, start := range []string{"openssl req -x509 -newkey", "mkdir n1", "openssl req -x509 -CA"} {
		shell(t, `cd "$0" && `+documented(t, "docs/reference/tls-and-auth.md", start), dir)
	}

	shell(t, `cd "$0" && openssl verify -x509_strict -CAfile ca.pem n1/host.pem`, dir) // as Python 3.13 does
	write(t, dir+"/password", 0o600, "secret")
	write(t, dir+"/tls.bu", 0o644, strings.NewReplacer("@HOST@", "n1", "@ADDRESS@", "127.0.0.1").Replace(read(t, tlsButaneFile)))
	shell(t, `cd ../.. && go build -o "$0/elastic-etcd" .`, dir)
	for _, file := range []string{flatcarFile, fcosFile} {
		t.Run(file, func(t *testing.T) {
			root := newRoot(t)
			write(t, dir+"/etcd.bu", 0o644, r.example(t, file))
			shell(t, `cd "$0" && grep -vi secret etcd.bu | ./butane --strict >etcd.ign && ./butane --strict --files-dir . tls.bu >n1.ign`, dir)
			shell(t, `./ignite.sh "$1" "$0/n1.ign" && cp "$0/elastic-etcd" "$1/usr/bin"`, dir, root)
			stdout, stderr, code := chroot(t, root, "/usr/bin/elastic-etcd", "check-config")
			if code != 0 || strings.Contains(stdout, "warning") {
				t.Errorf("check-config: %d\n%s%s", code, stdout, stderr)
			}
		})
	}
}

// TestSameSettings: the examples with TLS and auth differ only in the directory.
func TestSameSettings(t *testing.T) {
	settings := func(file string) map[string]string {
		all := map[string]string{}
		for _, m := range regexp.MustCompile(`(?m)^ +((?:ELASTIC_)?ETCD_\w+)(?:=|: )"?([^"\n]*)"?$`).FindAllStringSubmatch(read(t, file), -1) {
			all[m[1]] = strings.Replace(m[2], "/etc/ssl/certs/etcd/", "/etc/etcd/", 1)
		}
		// These settings do not concern TLS, and each tool sets them in a place of its own.
		for _, name := range []string{"ELASTIC_ETCD_ADDRESS", "ELASTIC_ETCD_DISCOVERY", "ELASTIC_ETCD_PRIORITY", "ELASTIC_ETCD_SNAPSHOT_EVERY", "ELASTIC_ETCD_AUTO_COMPACTION", "ETCD_AUTO_COMPACTION_RETENTION"} {
			delete(all, name)
		}
		return all
	}

	want := settings(tlsButaneFile)
	for _, file := range []string{tlsInitFile, "ansible/tls-and-auth.yml"} {
		if got := settings(file); !maps.Equal(got, want) || len(got) != 14 {
			t.Errorf("%s has the settings %v, not %v", file, got, want)
		}
	}
}
