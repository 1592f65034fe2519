package patroni

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestMovePatroni follows the guide to move a Patroni cluster and its standby cluster from the v2 API to the v3 API, and
// then to another etcd cluster. No write may fail, and no PostgreSQL server may restart or change its role.
func TestMovePatroni(t *testing.T) { movePatroni(t, cluster.CurrentPatroni) }

// move is two Patroni clusters of two nodes each, of which the second replicates from the first.
type move struct {
	*site
	modules       string
	main, standby []*cluster.Patroni // the leader first
}

func movePatroni(t *testing.T, modules string) {
	scenario.NeedPatroni(t)
	m := &move{site: &site{Scenario: scenario.New(t, 1)}, modules: modules}
	m.hosts = m.Lab.Hosts(1, "3.5") // with a single member, each restart is an outage
	first := m.hosts[0]
	first.Start(append(first.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(first), "--enable-v2")...)
	m.Lab.WaitHealthy(1, first)
	m.ListFlags = []string{"-endpoints=" + first.ClientURL(), "-cluster-size=1"}
	m.main = m.startScope("main", "synchronous_mode: true")
	m.standby = m.startScope("standby", fmt.Sprintf("standby_cluster: {host: %s, port: 5432}", m.main[0].Addr()))
	m.awaitReplication()
	servers := m.servers()
	m.patronictl(m.main[0], "patronictl -c FILE edit-config --force --quiet -s maximum_lag_on_failover=12345")
	stopClient := m.startWriting()

	m.pauseAndRestart()
	m.removeV2Data()
	m.resume()

	version := first.Version // an old Patroni does not understand the errors of 3.6
	if modules == cluster.CurrentPatroni {
		version = etcds.Newest()
	}

	m.hosts = m.Lab.Hosts(1, version)
	m.Lab.Found(m.hosts...)
	m.pauseAndRestart()
	first.Kill()
	m.resume()

	acknowledged := stopClient()
	m.awaitReplication()
	if rows := m.query(m.standby[1], "select count(*) from acked"); acknowledged == 0 || rows != strconv.Itoa(acknowledged) {
		t.Errorf("the standby cluster has %s of %d rows", rows, acknowledged)
	}

	if now := m.servers(); !slices.Equal(now, servers) {
		t.Errorf("the start times and roles of the servers were %q, and are %q", servers, now)
	}

	m.awaitKey("main/config", `"maximum_lag_on_failover":12345`)
	m.awaitKey("main/sync", m.main[1].Name)
	m.awaitKey("standby/config", `"standby_cluster"`)
	t.Logf("%d rows were written", acknowledged)
}

func (m *move) startScope(scope, dynamic string) (nodes []*cluster.Patroni) {
	for _, name := range []string{"-1", "-2"} {
		p := m.Lab.StartPatroniNode(cluster.PatroniNode{Scope: scope, Name: scope + name, Modules: m.modules, V2: true,
			Dynamic: "ttl: 60, retry_timeout: 15, " + dynamic}, m.hosts...)
		m.awaitLog(p, "no action. I am")
		nodes = append(nodes, p)
	}
	return nodes
}

func (m *move) scopes() [][]*cluster.Patroni { return [][]*cluster.Patroni{m.main, m.standby} }

func (m *move) nodes() []*cluster.Patroni { return slices.Concat(m.main, m.standby) }

// pauseAndRestart takes steps 1 and 5 of the guide, with m.hosts as the destination.
func (m *move) pauseAndRestart() {
	for _, nodes := range m.scopes() {
		m.follow(nodes[0], "note the leader's name")
		for _, p := range nodes {
			m.Lab.SetPatroniHosts(p, m.hosts...)
			m.follow(p, "On every Patroni node, starting with the leader")
		}
	}
	if leader := m.value(m.Context(), "/service/standby/leader"); leader != "" {
		m.Errorf("the guide has a step too many, because %q has taken the key of the paused standby cluster", leader)
	}
	m.follow(m.standby[0], "Only in a standby cluster")
	m.awaitLeaders()
}

// removeV2Data takes the steps of docs/restart.md. Each restart lasts until Patroni has given up on etcd.
func (m *move) removeV2Data() {
	h := m.hosts[0]
	m.RequestV2(h, "DELETE keys/service?recursive=true")
	for _, flags := range [][]string{{"--snapshot-count=1"}, nil} {
		h.Kill()
		m.awaitLog(m.main[0], "DCS is not accessible")
		h.Start(append(h.IdentityFlags(), flags...)...)
		m.Lab.WaitHealthy(1, h)
		m.awaitLog(m.main[0], "the leader with the lock")
	}

	if m.modules != cluster.CurrentPatroni {
		for _, p := range m.nodes() {
			m.restart(p)
		}
	}

	next, err := etcds.Full("3.6")
	m.must(err)
	m.WantTexts(m.Command("upgrade-check", h, "--to="+next).Wait(), 0)
}

func (m *move) resume() {
	m.awaitLeaders()
	for _, nodes := range m.scopes() {
		m.follow(nodes[0], "shows all nodes and the same leader")
	}
	for _, p := range m.nodes() {
		m.awaitLog(p, "INFO: no action. I am") // a paused node logs PAUSE before these words
	}
	m.awaitLeaders()
}

// follow runs on a node the commands that the guide has after some words.
func (m *move) follow(p *cluster.Patroni, words string) {
	m.Helper()
	for _, line := range page.After(m, "docs/move.md", words).Commands {
		for command := range strings.SplitSeq(line, " && ") {
			switch command {
			case "systemctl restart UNIT":
				m.restart(p)
			case "elastic-etcd client check FILE":
				m.WantTexts(m.Lab.Elastic("client", "check", p.Dir()+"/patroni.yml", cluster.PatroniVersionFlag(m.modules),
					"--run-as="+strconv.Itoa(os.Geteuid())), 0)
			default:
				m.patronictl(p, command)
			}
		}
	}
}

func (m *move) patronictl(p *cluster.Patroni, command string) {
	m.Helper()
	out, err := m.Lab.TryBesidePatroni(p, strings.NewReplacer("FILE", p.Dir()+"/patroni.yml", "LEADER", p.Name).Replace(command))
	m.must(err)
	m.Logf("%s# %s\n%s", p.Name, command, out)
}

func (m *move) restart(p *cluster.Patroni) {
	m.Helper()
	m.Lab.RestartPatroni(p)
	m.awaitLog(p, "INFO: PAUSE: ")
}

// awaitLog waits until a node logs a text once more.
func (m *move) awaitLog(p *cluster.Patroni, text string) {
	m.Helper()
	before := strings.Count(p.Log(), text)
	m.Lab.WaitFor(p.Name+" to log "+text, func(context.Context) error {
		if strings.Count(p.Log(), text) == before {
			return errors.New("it has not")
		}
		return nil
	})
}

func (m *move) awaitKey(key, text string) {
	m.Helper()
	m.Lab.WaitFor(key+" to contain "+text, func(ctx context.Context) error {
		if value := m.value(ctx, "/service/"+key); !strings.Contains(value, text) {
			return fmt.Errorf("it is %q", value)
		}
		return nil
	})
}

func (m *move) awaitLeaders() {
	m.Helper()
	for _, nodes := range m.scopes() {
		m.awaitKey(nodes[0].Scope+"/leader", nodes[0].Name)
		m.awaitKey(nodes[0].Scope+"/config", "ttl")
	}
	for _, p := range m.nodes() {
		m.awaitKey(p.Scope+"/members/"+p.Name, `"running"`)
	}
}

func (m *move) query(p *cluster.Patroni, query string) string {
	m.Helper()
	result, err := p.TryQuery(m.Context(), query)
	m.must(err)
	return result
}

// awaitReplication waits until all servers have replayed what the primary has written so far.
func (m *move) awaitReplication() {
	m.Helper()
	m.query(m.main[0], "create table if not exists acked (n int)")
	position := m.query(m.main[0], "select pg_current_wal_lsn()")
	for _, p := range m.nodes()[1:] {
		m.Lab.WaitFor(p.Name+" to replay "+position, func(ctx context.Context) error {
			if got, err := p.TryQuery(ctx, "select pg_last_wal_replay_lsn() >= '"+position+"'"); got != "t" {
				return errors.Join(errors.New("it has not"), err)
			}
			return nil
		})
	}
}

// servers returns the start time and the role of each PostgreSQL server.
func (m *move) servers() (all []string) {
	for _, p := range m.nodes() {
		all = append(all, m.query(p, "select pg_postmaster_start_time(), pg_is_in_recovery()"))
	}
	return all
}

// startWriting inserts a row every second, and fails the test if the primary rejects one.
func (m *move) startWriting() (stop func() (acknowledged int)) {
	done, rows := make(chan struct{}), make(chan int)
	go func() {
		written := 0
		for tick := time.Tick(time.Second); ; {
			select {
			case <-done:
				rows <- written
				return
			case <-tick:
			}
			if _, err := m.main[0].TryQuery(m.Context(), "insert into acked values (1)"); err == nil {
				written++
			} else if m.Context().Err() == nil {
				m.Errorf("a write has failed: %v", err)
			}
		}
	}()

	stop = sync.OnceValue(func() int { close(done); return <-rows })
	m.Cleanup(func() { stop() })
	return stop
}
