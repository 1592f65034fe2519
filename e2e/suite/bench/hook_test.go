package bench

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// BenchmarkRestartWithHook restarts a single member through a hook, and others through a script and the
// generator. etcd's election takes a random part of its timeout, so that is short.
func BenchmarkRestartWithHook(b *testing.B) {
	etcd, err := etcds.Binary(etcds.Usual())
	if err != nil {
		b.Fatal(err)
	}

	site := machine.New(b, "/")
	boot := func(file, format string) *machine.Machine {
		m := site.Machine()
		m.Copy(cluster.New(b).Binary(), "/usr/bin/elastic-etcd")
		m.Copy(etcd, "/usr/bin/etcd")
		m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
		m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
		m.Write("/etc/default/etcd", "ETCD_HEARTBEAT_INTERVAL=10\nETCD_ELECTION_TIMEOUT=50\n", 0o644)
		m.Write(file, fmt.Sprintf(format, m.Addr), 0o644)
		m.Boot()
		m.Shell("elastic-etcd secret new >/etc/secret && systemctl start etcd && systemctl restart etcd")
		return m
	}
	hooked := boot("/etc/systemd/system/etcd.service.d/hook.conf",
		"[Service]\nExecStartPre=+/usr/bin/elastic-etcd apply --secret-file=/etc/secret --hosts=%s --initial-cluster-state=new\n")
	scripted := boot("/etc/systemd/system/etcd.service.d/hook.conf", "[Service]\nExecStartPre=+/bin/sh -c "+
		"'elastic-etcd apply --secret-file=/etc/secret --hosts=%s --initial-cluster-state=new'\n")
	generated := boot(systemd.ConfigFile, "ELASTIC_ETCD_SECRET_FILE=/etc/secret\nELASTIC_ETCD_HOSTS=%s\nELASTIC_ETCD_INITIAL_CLUSTER_STATE=new\n")

	restart := func(m *machine.Machine) time.Duration {
		systemd.RetryScript(m, "! systemctl is-active "+systemd.PromotionUnit)
		took := m.Shell(`from=$(date +%s%N); systemctl restart etcd; echo $(($(date +%s%N) - from))`)
		ns, err := strconv.Atoi(strings.TrimSpace(took))
		if err != nil {
			b.Fatal(err)
		}
		return time.Duration(ns)
	}

	var r, script rounds
	for b.Loop() {
		r.tool, r.bare = append(r.tool, restart(hooked)), append(r.bare, restart(generated))
		script.tool = append(script.tool, restart(scripted))
	}
	script.bare = r.tool
	r.report(b, "`systemctl restart etcd` with a hook", "the same with the generator")
	script.report(b, "`systemctl restart etcd` with the hook in a script, and so with the backstop", "the hook in a line")
}
