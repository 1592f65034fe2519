package bench

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

const wakeService = "elastic-etcd-wake.service"

// BenchmarkRollingWithoutRestart measures how soon the hosts answer a command.
func BenchmarkRollingWithoutRestart(b *testing.B) {
	m := bootThree(b, machine.New(b, "/"))[0]
	var checked, set, upgrade rounds
	measure := func(r *rounds, args ...string) {
		r.bare = append(r.bare, timed(func() { m.Run("systemctl", "start", "elastic-etcd-maintain.service") }))
		r.tool = append(r.tool, timed(func() { m.Run(append([]string{"elastic-etcd"}, args...)...) }))
		m.Shell("while systemctl list-jobs | grep -q elastic-etcd-maintain; do sleep 0.1; done")
	}

	for keep := 8; b.Loop(); keep++ {
		measure(&checked, "restart", "--all", "--if-changed")
		measure(&set, "config", "set", "--yes", fmt.Sprint("snapshot-keep=", keep))
		measure(&upgrade, "upgrade", "--to="+etcds.Minor(scenario.BenchmarkVersion))
	}

	const beside = "an idle run of `maintain`"
	checked.report(b, "from a command until all three hosts have checked it", beside)
	set.report(b, "`config set` without a restart", beside)
	upgrade.report(b, "`upgrade` with nothing to do", beside)
}

// BenchmarkWaker measures what elastic-etcd-wake.service costs an idle host. TestSystemdWaker checks that it adds no
// raft entry.
func BenchmarkWaker(b *testing.B) {
	const window = time.Minute
	m := bootThree(b, machine.New(b, "/"))[0]
	var cpu, stop rounds
	var memory []int64

	for b.Loop() {
		waker, etcd := cpuTimeOf(b, m, wakeService), cpuTimeOf(b, m, "etcd.service")
		time.Sleep(window)
		cpu.tool = append(cpu.tool, cpuTimeOf(b, m, wakeService)-waker)
		cpu.bare = append(cpu.bare, cpuTimeOf(b, m, "etcd.service")-etcd)
		memory = append(memory, numberOf(b, m, `awk '/^RssAnon/ { print $2 }' `+procOf(wakeService)+"/status"))
	}

	timeStop := func() time.Duration {
		defer m.Run("systemctl", "start", "etcd")
		return timed(func() { m.Run("systemctl", "stop", "etcd") })
	}

	for range 5 {
		m.Shell("systemctl start " + wakeService + `; timeout 60 sh -c 'until ss -Htp dport = 2379 | grep -q elastic-etcd; do sleep 0.1; done'`)
		stop.tool = append(stop.tool, timeStop())
		m.Run("systemctl", "stop", wakeService)
		waitTolerant(m)
		stop.bare = append(stop.bare, timeStop())
		waitTolerant(m)
	}

	share := 100 * median(cpu.tool).Seconds() / window.Seconds()
	first, last := float64(memory[0])/1024, float64(memory[len(memory)-1])/1024
	row(b, "`"+wakeService+"`", fmt.Sprintf("%.2f %% of a core", share), withSpread(cpu.ratios(), "an idle etcd"))
	row(b, "its private memory", fmt.Sprintf("%.1f MiB", last), fmt.Sprintf("%.2f × that after its first minute", last/first))
	stop.report(b, "`systemctl stop etcd` beside it", "without it")
}

// procOf returns a shell expression for the directory of a unit's main process.
func procOf(unit string) string { return "/proc/$(systemctl show -P MainPID " + unit + ")" }

func cpuTimeOf(b *testing.B, m *machine.Machine, unit string) time.Duration {
	return time.Duration(numberOf(b, m, `awk '{ ns += $1 } END { printf "%.0f", ns }' `+procOf(unit)+"/task/*/schedstat"))
}

func numberOf(b *testing.B, m *machine.Machine, script string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(m.Shell(script)), 10, 64)
	if err != nil {
		b.Fatal(err)
	}
	return n
}
