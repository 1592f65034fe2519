package bench

import (
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// guideCommand is a command of the guide that can be repeated on a running cluster.
type guideCommand struct {
	args   string
	noJSON bool
	undo   string // follows each run, and is not timed
}

var guideCommands = []guideCommand{
	{args: "status"},
	{args: "doctor"},
	{args: "plan"},
	{args: "explain"},
	{args: "endpoints"},
	{args: "metrics", noJSON: true},
	{args: "check-config"},
	{args: "config show"},
	{args: "upgrade-check"},
	{args: "client list"},
	{args: "client add other --prefix /other/ --out other", undo: "client remove other"},
	{args: "client renew app --out app"},
	{args: "hold", undo: "hold --release"},
	{args: "resize --dry-run 9"},
	{args: "maintain"},
	{args: "maintain --hashes=now"},
	{args: "snapshot save"},
	{args: "snapshot list"},
	{args: "snapshot check"},
	{args: "snapshot get /app/0000000"},
	{args: "snapshot log /app/0000000"},
	{args: "restore --keys /app/0000000 --dry-run"},
	{args: "config set auto-compaction-retention=2h --dry-run"},
	{args: "restart"},
	{args: "restart --all"},
}

// BenchmarkCommands times the commands of the guide on booted hosts, and then again with ten times the input.
func BenchmarkCommands(b *testing.B) {
	b.Run("small-keys", func(b *testing.B) {
		s := newCommandSite(b, 3)
		s.compare("100,000 small keys", "a million", func(scale int) { s.fill(scale*100_000, 100) })
	})
	b.Run("large-keys", func(b *testing.B) {
		s := newCommandSite(b, 3)
		s.compare("20 keys of 1 MB", "200", func(scale int) { s.fill(scale*20, 1_000_000) })
	})
	b.Run("journal", func(b *testing.B) {
		s := newCommandSite(b, 3)
		s.commands = guideCommands[:6]
		s.compare("30,000 lines in the journal", "300,000", func(scale int) { s.log(scale * 30_000) })
	})
	b.Run("members", func(b *testing.B) {
		var s commandSite
		s.commands, s.B = guideCommands, b
		s.compare("3 members", "7", func(scale int) {
			for _, m := range s.hosts {
				m.Destroy()
			}
			s = *newCommandSite(b, min(3*scale, 7))
			s.fill(1000, 100)
		})
	})
}

type commandSite struct {
	*testing.B
	hosts    []*machine.Machine
	client   *clientv3.Client
	commands []guideCommand

	keys, lines int // so far
}

func newCommandSite(b *testing.B, n int) *commandSite {
	site := machine.New(b, "/")
	hosts := bootHosts(b, site, scenario.BenchmarkVersion, n)
	return &commandSite{B: b, hosts: hosts, client: clientOfEach(b, site, hosts)[0], commands: guideCommands}
}

func (s *commandSite) compare(small, large string, grow func(scale int)) {
	grow(1)
	before := s.timeAll()
	grow(10)
	for i, after := range s.timeAll() {
		ratio := slices.Max(after).Seconds() / slices.Max(before[i]).Seconds()
		row(s.B, fmt.Sprintf("`%s` with %s", s.commands[i].args, small), textAndJSON(before[i]),
			fmt.Sprintf("%s with %s, %.1f ×", textAndJSON(after), large, ratio))
	}
	s.ReportMetric(0, "ns/op")
}

func textAndJSON(took []time.Duration) string {
	if len(took) == 1 {
		return short(took[0])
	}
	return fmt.Sprintf("%s (JSON: %s)", short(took[0]), short(took[1]))
}

// timeAll returns the times of each command, as text and as JSON.
func (s *commandSite) timeAll() (all [][]time.Duration) {
	for _, c := range s.commands {
		took := []time.Duration{s.time(c, "")}
		if !c.noJSON {
			took = append(took, s.time(c, " -o json"))
		}
		all = append(all, took)
	}
	return all
}

// time accepts the exit statuses for findings, and repeats a command that was not possible at that moment.
func (s *commandSite) time(c guideCommand, format string) (took time.Duration) {
	m := s.hosts[0]
	m.WaitFor(c.args, "etcd.service", func() (err error) {
		line := "cd /root; elastic-etcd " + c.args + format + "; case $? in 0|3|4) ;; *) false; esac"
		took = timed(func() { _, err = m.Try("sh", "-c", line) })
		return err
	})
	if c.undo != "" {
		m.Shell("elastic-etcd " + c.undo)
	}
	return took
}

// fill adds keys up to a total.
func (s *commandSite) fill(total, size int) {
	const maxOps = 128
	value := make([]byte, size)
	for s.keys < total {
		var puts []clientv3.Op
		for ; s.keys < total && len(puts) < min(maxOps, 1e6/size); s.keys++ {
			rand.Read(value)
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/app/%07d", s.keys), string(value)))
		}
		s.hosts[0].WaitFor("a write", "etcd.service", func() error {
			_, err := s.client.Txn(s.Context()).Then(puts...).Commit()
			return err
		})
	}
}

// log adds warnings of a slow etcd to the journal of its unit, up to a total.
func (s *commandSite) log(total int) {
	const line = `{"level":"warn","ts":"2026-01-01T00:00:00Z","caller":"txn/util.go:93","msg":"apply request took too long","took":"120ms"}`
	m := s.hosts[0]
	m.Run("sh", "-c", `yes "$0" | head -n "$1" >/root/lines`, line, fmt.Sprint(total-s.lines))
	systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/log.conf",
		"[Service]\nLogRateLimitIntervalSec=0\nExecReload=+sh -c 'cat /root/lines; journalctl --sync'\n")
	m.Shell("systemctl daemon-reload && systemctl reload etcd")
	s.lines = total
}
