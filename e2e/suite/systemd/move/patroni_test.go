package move

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const patroniFile = "/etc/patroni/config.yml"

// patroniConfig lacks the section for the store. Its timeouts are short, so that Patroni gives up on etcd during
// a move.
const patroniConfig = `scope: main
namespace: /db/
name: NAME
restapi: {listen: "HOST:8008", connect_address: "HOST:8008"}
bootstrap:
  dcs: {ttl: 30, loop_wait: 2, retry_timeout: 10}
  initdb: [no-sync]
postgresql:
  listen: HOST:5432
  connect_address: HOST:5432
  bin_dir: BIN
  data_dir: /var/lib/postgresql/patroni
  pgpass: /var/lib/postgresql/pgpass
  basebackup: {checkpoint: fast}
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  parameters: {unix_socket_directories: /tmp, shared_buffers: 16MB, fsync: "off"}
  authentication:
    superuser: {username: postgres, password: test}
    replication: {username: replicator, password: test}
`

const psql = "psql --host=/tmp --username=postgres --tuples-only --no-align --command "

// writer inserts a row after the other, and logs whether it has succeeded.
const writer = `while [ ! -e /root/stop ]; do ` +
	psql + `'insert into acked values (1)' >>/root/writes 2>&1; sleep .3; done`

// patroniSite runs Debian's Patroni with its own unit on two of the hosts. The first is the leader.
type patroniSite struct {
	*site
	nodes []*machine.Machine
}

// TestSystemdMovePatroniFrom33 moves a Patroni with the v2 API from etcd 3.3 to a cluster from setup on the same
// hosts, and back again. No write may fail, and no PostgreSQL server may restart, or change its role or its timeline.
func TestSystemdMovePatroniFrom33(t *testing.T) {
	scenario.NeedPatroni(t)
	etcd33 := installed(t, "etcd33", "etcd")
	s := &patroniSite{site: newSite(t, "3.7")}
	s.nodes = s.hosts[:2]
	first := s.hosts[0]
	s.startEtcd33(etcd33)
	oldSection := fmt.Sprintf("etcd:\n  hosts: %s:2379,%s:2379,%s:2379\n", first.Addr, s.hosts[1].Addr, s.hosts[2].Addr)
	for _, m := range s.nodes {
		s.configure(m, oldSection)
		m.Run("systemctl", "start", "patroni")
		s.awaitLog(m, "no action. I am")
	}

	first.Shell(psql + "'create table acked (n int)'")
	s.Shell(first, "patronictl -c "+patroniFile+" edit-config --force --quiet -s maximum_lag_on_failover=12345", "0")
	s.Shell(first, "elastic-etcd upgrade-check --unit=etcd --to=3.4.34", "78", "ETCD_ENABLE_V2=true", guide)
	before := s.servers()
	first.Run("systemd-run", "--unit=writer", "sh", "-c", writer)

	s.pause()
	s.followOnAll("On each old etcd host, stop etcd")
	s.awaitLog(first, "DCS is not accessible")
	if printed := s.followOnAll("Once the old etcd is stopped on all hosts"); strings.Contains(printed, guide) {
		t.Errorf("setup warns of an etcd that it does not start, want no mention of %s", guide)
	}
	s.WantVoters(s.hosts...)
	for _, m := range s.hosts {
		s.WantEtcdProgram(m, systemd.PackagesDir+"/3.7/etcd")
	}
	s.restartAndResume(s.addClient())
	s.Shell(first, `eval "$(elastic-etcd client env)"; etcdctl get /db/main/leader; etcdctl get /db/main/config`, "0",
		first.Name, `"maximum_lag_on_failover":12345`)
	s.wantServers(before)

	s.pause()
	s.followOnAll("On each host of the new cluster, stop etcd")
	s.followOnAll("give all files that you have renamed their old names")
	for _, m := range s.hosts {
		systemd.WaitActive(m)
		s.WantEtcdProgram(m, "/usr/bin/etcd")
	}
	s.restartAndResume(oldSection)
	s.Shell(first, "curl --noproxy '*' -fsS http://localhost:2379/v2/keys/db/main/leader", "0", first.Name)
	s.wantServers(before)
	s.wantAllWrites()
}

func (s *patroniSite) configure(m *machine.Machine, section string) {
	bin := strings.TrimSpace(m.Shell("ls -d /usr/lib/postgresql/*/bin | tail -n 1"))
	config := strings.NewReplacer("NAME", m.Name, "HOST", m.Addr, "BIN", bin).Replace(patroniConfig)
	systemd.PutFile(m, patroniFile, config+section)
}

func (s *patroniSite) pause() {
	s.Helper()
	s.WantContains(s.follow(s.nodes[0], "note the leader's name", "FILE", patroniFile), "cluster management is paused")
}

var etcd3Section = regexp.MustCompile(`(?m)^etcd3:\n(  .*\n)+`)

// addClient returns the section that client add prints.
func (s *patroniSite) addClient() string {
	printed := s.follow(s.hosts[0], "create Patroni's user")
	s.copyDir("/etc/patroni/etcd")
	for _, m := range s.nodes {
		m.Run("chown", "-R", "postgres", "/etc/patroni/etcd")
	}
	return etcd3Section.FindString(printed)
}

func (s *patroniSite) restartAndResume(section string) {
	s.Helper()
	for _, m := range s.nodes {
		s.configure(m, section)
		s.follow(m, "On every Patroni node, starting with the leader", "FILE", patroniFile, "UNIT", "patroni")
	}

	leader, replica := s.nodes[0], s.nodes[1]
	listed := regexp.MustCompile(leader.Name + ` .* Leader .* running (?s:.*)` +
		replica.Name + ` .* Replica .* running`)
	leader.WaitFor("patronictl to list both nodes", "patroni.service", func() error {
		out, err := leader.Try("patronictl", "-c", patroniFile, "list")
		if !listed.MatchString(out) {
			return errors.Join(errors.New(out), err)
		}
		return nil
	})

	printed := s.follow(leader, "shows all nodes and the same leader", "FILE", patroniFile)
	s.WantContains(printed, "cluster management is resumed")
	for _, m := range s.nodes {
		s.awaitLog(m, "INFO: no action. I am") // a paused node logs PAUSE before these words
	}
}

// awaitLog waits until a node logs a text once more.
func (s *patroniSite) awaitLog(m *machine.Machine, text string) {
	s.Helper()
	count := func() int { return strings.Count(m.Run("journalctl", "--no-pager", "--unit=patroni"), text) }
	before := count()
	m.WaitFor("Patroni to log "+text, "patroni.service", func() error {
		if count() == before {
			return errors.New("it has not")
		}
		return nil
	})
}

// servers returns the start time, the role and the timeline of each PostgreSQL server.
func (s *patroniSite) servers() (all string) {
	for _, m := range s.nodes {
		all += m.Shell(psql + "'select pg_postmaster_start_time(), pg_is_in_recovery()'")
	}
	return all + s.nodes[0].Shell(psql+"'select left(pg_walfile_name(pg_current_wal_lsn()), 8)'")
}

func (s *patroniSite) wantServers(want string) {
	s.Helper()
	if got := s.servers(); got != want {
		s.Fatalf("the start times, roles and the timeline are\n%swant\n%s", got, want)
	}
}

// wantAllWrites stops the writer, and checks that each of its writes has succeeded and has reached the replica.
func (s *patroniSite) wantAllWrites() {
	s.Helper()
	s.nodes[0].Run("touch", "/root/stop")
	systemd.RetryScript(s.nodes[0], "! systemctl is-active writer")
	const success = "INSERT 0 1\n"
	log := s.nodes[0].Run("cat", "/root/writes")
	rows := strings.Count(log, success)
	if failures := strings.ReplaceAll(log, success, ""); rows == 0 || failures != "" {
		s.Fatalf("%d writes have succeeded, want all of them. The others:\n%s", rows, failures)
	}
	systemd.RetryScript(s.nodes[1], psql+"'select count(*) from acked' | grep -x "+strconv.Itoa(rows))
	s.Logf("%d rows were written", rows)
}
