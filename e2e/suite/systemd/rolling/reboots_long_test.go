//go:build long

package rolling

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// postgres is a Patroni cluster on the hosts of etcd, and a client on another machine that counts its commits.
type postgres struct {
	*systemd.Fleet
	hosts, nodes []*machine.Machine
	client       *machine.Machine
	psql         string // connects to the primary
}

// startPostgres runs Patroni on the first hosts. Its PostgreSQL is back from a reboot later than etcd, as on a real host.
// The parameter login has further lines for Patroni's section etcd3.
func startPostgres(f *systemd.Fleet, hosts []*machine.Machine, nodes int, login string) *postgres {
	p := &postgres{Fleet: f, hosts: hosts, nodes: hosts[:nodes], client: f.BootWithPackage()}
	bin := strings.TrimSpace(p.client.Shell("ls -d /usr/lib/postgresql/*/bin | tail -n 1"))
	var endpoints, addresses []string
	for _, h := range hosts {
		endpoints = append(endpoints, h.Addr+":2379")
	}

	for _, m := range p.nodes {
		addresses = append(addresses, m.Addr)
		config := strings.NewReplacer(
			"name: db1", "name: "+m.Name,
			"etcd3:\n", "etcd3:\n"+login,
			"ttl: 90, loop_wait: 2, retry_timeout: 40", "ttl: 50, loop_wait: 2, retry_timeout: 20",
			"host all all all trust", "host all all all trust, host replication all all trust",
			"  bin_dir:", "  basebackup: {checkpoint: fast}\n  bin_dir:",
		).Replace(fmt.Sprintf(debianPatroniConfig, m.Addr, bin, strings.Join(endpoints, ",")))
		systemd.PutFile(m, "/etc/patroni/config.yml", config)
		showLogOnFailure(f, m)
		m.Shell("chown -R postgres: /etc/patroni; systemctl enable --now patroni")
		systemd.PutFile(m, "/etc/systemd/system/patroni.service.d/slow.conf", "[Service]\nExecStartPre=/bin/sleep 10\n")
	}

	p.psql = fmt.Sprintf("%s/psql -qAt 'host=%s user=postgres target_session_attrs=read-write connect_timeout=2'", bin, strings.Join(addresses, ","))
	p.query("create table if not exists commits (n int)")
	p.awaitReplicas()
	systemd.PutFile(p.client, "/root/write", `n=0; while sleep 0.3; do n=$((n + 1)); `+p.psql+` -c "insert into commits values ($n)" && echo $n >>/root/committed; done`)
	p.client.Shell("touch /root/committed; systemd-run --unit=write sh /root/write")
	return p
}

// showLogOnFailure keeps what Patroni and PostgreSQL write in a file, because a reboot empties the journal.
func showLogOnFailure(f *systemd.Fleet, m *machine.Machine) {
	const log = "/var/log/patroni.out"
	systemd.PutFile(m, "/etc/systemd/system/patroni.service.d/log.conf", "[Service]\nStandardOutput=append:"+log+"\n")
	m.Shell("systemctl daemon-reload")
	f.Cleanup(func() {
		if f.Failed() {
			out, _ := m.Try("sh", "-c", "grep -v 'INFO: no action' "+log+" | head -n 300")
			f.Logf("%s: %s:\n%s", m.Name, log, out)
		}
	})
}

func (p *postgres) query(sql string) (out string) {
	p.Helper()
	p.client.WaitFor(sql, "write.service", func() (err error) {
		out, err = p.client.Try("sh", "-c", p.psql+` -c "`+sql+`"`)
		return err
	})
	return out
}

// awaitReplicas does not count pg_basebackup, which streams too, before its replica has started.
func (p *postgres) awaitReplicas() {
	p.Helper()
	const replicas = "pg_stat_replication where state = 'streaming' and application_name <> 'pg_basebackup'"
	p.query(fmt.Sprintf("select 1 / (count(*) = %d)::int from %s", len(p.nodes)-1, replicas))
}

// wantAllRows waits for a further commit, and returns how many there are.
func (p *postgres) wantAllRows() int {
	p.Helper()
	p.client.Shell(`n=$(wc -l </root/committed); timeout 120 sh -c "until [ \$(wc -l </root/committed) -gt $n ]; do sleep 1; done"`)
	committed := strings.Fields(p.client.Run("cat", "/root/committed"))
	rows := strings.Fields(p.query("select n from commits"))
	if lost := slices.DeleteFunc(slices.Clone(committed), func(n string) bool { return slices.Contains(rows, n) }); len(lost) > 0 {
		p.Fatalf("%d of %d committed rows are lost: %s", len(lost), len(committed), lost)
	}
	return len(committed)
}

// TestSystemdRebootsBesidePostgreSQL runs the manual's cron line on all hosts at once. One node has a Patroni that
// publishes the state of its replication, and the other has one that does not.
func TestSystemdRebootsBesidePostgreSQL(t *testing.T) {
	scenario.NeedPatroni(t)
	f, hosts := hostsOfThisRoot(t, 3)
	waitAllHealthy(hosts[0])
	upgradePatroni(f, hosts[0])
	for _, m := range hosts[:2] {
		f.Shell(m, "elastic-etcd client add patroni-"+m.Name+" --prefix /service/ --out /etc/patroni/etcd >/dev/null", "0")
	}

	p := startPostgres(f, hosts, 2, "")
	_, cron, _ := strings.Cut(page.After(t, "docs/restart.md", "reboot each host by cron").Text, " root ")
	for round := range scenario.ByExtent(2, 10) {
		said := make([]string, len(hosts))
		var reboots sync.WaitGroup
		for i, m := range hosts {
			reboots.Go(func() {
				said[i], _ = m.Try("sh", "-c", "exec 2>&1; touch /run/reboot-required; "+cron) // the shutdown may kill the shell
				m.WaitOff()
				m.Boot()
			})
		}

		reboots.Wait()
		t.Logf("round %d: the hosts have said:\n%s", round+1, strings.Join(said, "\n"))
		if !strings.Contains(strings.Join(said, ""), "this host runs the primary") {
			t.Errorf("no host has said that it runs the primary: %q", said)
		}

		waitAllHealthy(hosts[0])
		p.awaitReplicas()
		t.Logf("round %d: all %d committed rows are there", round+1, p.wantAllRows())
	}
}
