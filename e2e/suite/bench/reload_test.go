package bench

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// reloadTwice times a reload of systemd with the generator of the packages, and one without it.
const reloadTwice = `
timed() { from=$(date +%s%N); systemctl daemon-reload; echo $(($(date +%s%N) - from)); }
ln -s /usr/bin/generator /etc/systemd/system-generators/elastic-etcd-generator
timed
rm /etc/systemd/system-generators/elastic-etcd-generator
timed`

// BenchmarkReload runs reloadTwice on a host whose etcd is configured by elastic-etcd.
func BenchmarkReload(b *testing.B) {
	root, err := etcds.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}

	m := machine.New(b, "/").Machine()
	m.Copy(program(b, filepath.Join(root, "generator/command")), "/usr/bin/generator")
	m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
	m.Write("/etc/elastic-etcd/elastic-etcd.conf", "ELASTIC_ETCD_DISCOVERY=http://10.99.0.9:8087/token\n", 0o644)
	m.Write("/etc/systemd/system-generators/.keep", "", 0o644)
	m.Boot()
	var r rounds
	for b.Loop() {
		var took []time.Duration
		for ns := range strings.FieldsSeq(m.Shell(reloadTwice)) {
			n, err := strconv.Atoi(ns)
			if err != nil {
				b.Fatal(err)
			}
			took = append(took, time.Duration(n))
		}
		r.tool, r.bare = append(r.tool, took[0]), append(r.bare, took[1])
	}

	r.report(b, "`systemctl daemon-reload` with the generator", "the same without it")
}
