package outages

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// harm is one way to provoke an incident with a given cause on a single member.
type harm struct {
	cause, name string
	do          func(*patient)
	peers       int    // the number of peers at the other end of a lost link
	rare        bool   // "make test-all" leaves it out
	undecided   bool   // doctor need not find the cause, but must not name a wrong one
	remedy      string // the cause of the planned event that ends the fault

	needs      func(*testing.T)
	realDisk   bool
	controller string   // of the victim's cgroup
	flags      []string // of the victim's etcd
}

var harms = []harm{
	{cause: "slow-disk", name: "throttled", realDisk: true, needs: needSlowDisk, do: func(p *patient) {
		p.stall(func() { p.net.SlowDisk(p.victim, 1) }, func() { p.net.SlowDisk(p.victim, 0) })
	}},
	{cause: "slow-disk", name: "delayed-syncs", rare: true, needs: needProgram("strace"), do: func(p *patient) { p.delaySyncs(2 * time.Second) }},
	{cause: "slow-disk", name: "hung-sync", rare: true, needs: needProgram("strace"), do: func(p *patient) { p.delaySyncs(stallTime) }},
	{cause: "slow-disk", name: "fsfreeze", rare: true, undecided: true, realDisk: true, needs: scenario.NeedDisks, do: func(p *patient) {
		p.stall(p.script(`fsfreeze -f "$1"`), p.script(`fsfreeze -u "$1"`))
	}},

	{cause: "paused", name: "sigstop", do: func(p *patient) { p.stall(p.victim.Freeze, p.victim.Thaw) }},
	{cause: "paused", name: "still-stopped", rare: true, do: func(p *patient) {
		p.victim.Freeze()
		time.Sleep(stallTime)
	}},
	{cause: "paused", name: "freezer", rare: true, controller: "freezer", needs: needCgroup("freezer"), do: func(p *patient) {
		p.stall(p.set("freezer.state", "FROZEN"), p.set("freezer.state", "THAWED"))
	}},
	{cause: "paused", name: "machine", rare: true, do: func(p *patient) {
		p.injectFor(stallTime, pauseFault, p.hosts[:1])
		p.Lab.WaitHealthy(3, p.hosts...)
	}},
	{cause: "paused", name: "cpu-limit", rare: true, controller: "cpu", needs: needCgroup("cpu"), do: func(p *patient) {
		p.group.Set("cpu.cfs_period_us", "1000000")
		p.stall(p.set("cpu.cfs_quota_us", "1000"), p.set("cpu.cfs_quota_us", "-1"))
	}},
	{cause: "paused", name: "stutter", rare: true, undecided: true, realDisk: true, needs: scenario.NeedDisks, do: func(p *patient) {
		for range 5 {
			p.victim.Freeze()
			time.Sleep(2500 * time.Millisecond)
			p.victim.Thaw()
			time.Sleep(30 * time.Millisecond)
		}
		p.Lab.WaitHealthy(3, p.hosts...)
	}},

	{cause: "lost-link", name: "cut-off", peers: 2, do: func(p *patient) {
		p.stall(func() { p.net.Around(p.net.Port(p.victim), netns.Cut) }, p.net.Heal)
	}},
	{cause: "lost-link", name: "pair", peers: 1, do: func(p *patient) {
		p.stall(func() { p.net.Both(p.net.Port(p.victim), p.net.Port(p.other), netns.Cut) }, p.net.Heal)
	}},
	{cause: "lost-link", name: "still-cut", peers: 2, rare: true, do: func(p *patient) {
		p.net.Around(p.net.Port(p.victim), netns.Cut)
		time.Sleep(stallTime)
		p.maintainAll()
		p.net.Heal()
		p.Lab.WaitHealthy(3, p.hosts...)
	}},
	{cause: "lost-link", name: "deaf", peers: 2, rare: true, do: func(p *patient) {
		p.stall(func() { p.net.Into(p.net.Port(p.victim), netns.Cut) }, p.net.Heal)
	}},
	{cause: "lost-link", name: "link-down", peers: 2, rare: true, do: func(p *patient) {
		p.stall(p.script(`ip link set tap0 down`), p.script(`ip link set tap0 up`))
	}},
	{cause: "lost-link", name: "blackhole", peers: 2, rare: true, do: func(p *patient) {
		p.stall(p.script(`ip route add blackhole "$2"; ip route add blackhole "$3"`), p.script(`ip route del "$2"; ip route del "$3"`))
	}},
	{cause: "lost-link", name: "dropped", peers: 2, rare: true, needs: needProgram("iptables"), do: func(p *patient) {
		p.stall(p.script(`iptables -A OUTPUT -d "$2,$3" -j DROP; iptables -A INPUT -s "$2,$3" -j DROP`), p.script(`iptables -F`))
	}},
	{cause: "lost-link", name: "rejected", peers: 2, rare: true, needs: needProgram("iptables"), do: func(p *patient) {
		p.stall(p.script(`iptables -A INPUT -s "$2,$3" -p tcp -j REJECT --reject-with tcp-reset`), p.script(`iptables -F`))
	}},

	{cause: "killed", name: "sigkill", do: func(p *patient) { p.victim.Kill(); p.resume() }},
	{cause: "killed", name: "torn-write", do: func(p *patient) { p.victim.Kill(); p.tearWAL(); p.resume() }},
	{cause: "killed", name: "sigabrt-and-down", rare: true, do: func(p *patient) {
		if err := syscall.Kill(p.victim.Etcd().Pid(), syscall.SIGABRT); err != nil {
			p.Fatal(err)
		}
		p.victim.WaitExit()
		p.Lab.WaitLeader(p.other, p.witness)
	}},
	{cause: "out-of-memory", name: "cgroup", controller: "memory", needs: needCgroup("memory"), do: func(p *patient) {
		p.group.Set("memory.swappiness", "0")
		p.group.LimitMemory()
		p.fillUntil("etcd to exit", func(error) bool { return !p.victim.Running() })
		p.resume()
	}},

	{cause: "full-database", name: "quota", flags: []string{"--quota-backend-bytes=2000000"}, do: (*patient).exceedQuota},
	{cause: "full-database", name: "disarmed", rare: true, remedy: "defragmentation", flags: []string{"--quota-backend-bytes=2000000"}, do: func(p *patient) {
		p.exceedQuota()
		p.maintainAll()
		p.disarm()
		p.waitRecovered()
	}},
	{cause: "full-disk", name: "filler", do: func(p *patient) {
		p.script(`cat /dev/zero >"$1/filler" || true`)()
		p.fillUntil("etcd to exit", func(error) bool { return !p.victim.Running() })
		p.Lab.WaitLeader(p.other, p.witness)
	}},

	{cause: "defragmentation", name: "api", rare: true, do: func(p *patient) {
		if _, err := p.victim.Client().Defragment(p.Context(), p.victim.ClientURL()); err != nil {
			p.Fatal(err)
		}
	}},
	{cause: "stop", name: "sigterm", rare: true, do: func(p *patient) { p.victim.Stop(); p.resume() }},
}

// stallTime is as long as the stalls that make Patroni demote its primary.
const stallTime = 10 * time.Second

func (p *patient) stall(begin, end func()) {
	begin()
	func() {
		defer end()
		time.Sleep(stallTime)
	}()
	p.Lab.WaitHealthy(3, p.hosts...)
}

// script returns a function that runs a shell script on the victim. Its arguments are the victim's data dir and the
// addresses of its peers.
func (p *patient) script(text string) func() {
	return func() { p.net.OnHost(p.victim, text, p.victim.DataDir, p.other.Addr, p.witness.Addr) }
}

func (p *patient) set(file, value string) func() { return func() { p.group.Set(file, value) } }

func (p *patient) resume() {
	p.Lab.WaitLeader(p.other, p.witness)
	p.victim.Resume()
	p.Lab.WaitHealthy(3, p.hosts...)
}

// tearWAL appends half a record to the victim's write-ahead log, as if etcd had been killed while it was writing.
func (p *patient) tearWAL() {
	err := p.net.Port(p.victim).Do(func() error {
		path := filepath.Join(p.victim.DataDir, "member", "wal", "0000000000000000-0000000000000000.wal")
		log, err := os.ReadFile(path)
		if err != nil {
			return err
		}

		// A record begins with 8 bytes, of which the lower 7 are its length. It is padded to a multiple of 8 bytes.
		lengthAt := func(offset uint64) uint64 { return binary.LittleEndian.Uint64(log[offset:]) & (1<<56 - 1) }
		var end uint64
		for lengthAt(end) > 0 {
			end += 8 + (lengthAt(end)+7)/8*8
		}

		binary.LittleEndian.PutUint64(log[end:], 4096)
		return os.WriteFile(path, log, 0o600)
	})
	if err != nil {
		p.Fatal(err)
	}
}

func (p *patient) delaySyncs(by time.Duration) {
	strace := exec.Command("strace", "-f", "-o", "/dev/null", "-e", "trace=fdatasync",
		"-e", fmt.Sprintf("inject=fdatasync:delay_enter=%d", by.Microseconds()), "-p", fmt.Sprint(p.victim.Etcd().Pid()))
	p.stall(func() {
		if err := strace.Start(); err != nil {
			p.Fatal(err)
		}
	}, func() {
		_ = strace.Process.Signal(syscall.SIGTERM)
		_ = strace.Wait() // that signal kills it, so Wait returns an error
	})
}

// fillUntil writes large values through the victim.
func (p *patient) fillUntil(what string, done func(error) bool) {
	value, n := strings.Repeat("x", 500_000), 0
	p.Lab.WaitFor(what, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		n++
		if err := p.victim.TryPut(ctx, fmt.Sprint("large", n), value); !done(err) {
			return errors.Join(errors.New("not yet"), err)
		}
		return nil
	})
}

// exceedQuota returns when the alarm has lasted long enough to be an outage.
func (p *patient) exceedQuota() {
	p.fillUntil("the alarm", func(err error) bool { return err != nil && strings.Contains(err.Error(), "space exceeded") })
	p.Lab.WaitFor("a long gap", func(context.Context) error {
		if age := p.writers.sinceServed(); age < longGap {
			return fmt.Errorf("the last write is %v old", age)
		}
		return nil
	})
}

// disarm frees the space that fillUntil has used, and clears the alarm.
func (p *patient) disarm() {
	client, ctx := p.victim.Client(), p.Context()
	if _, err := client.Delete(ctx, "large", clientv3.WithPrefix()); err != nil {
		p.Fatal(err)
	}
	_, compactErr := client.Compact(ctx, p.victim.Revision(), clientv3.WithCompactPhysical())
	_, defragErr := client.Defragment(ctx, p.victim.ClientURL())
	_, disarmErr := client.AlarmDisarm(ctx, &clientv3.AlarmMember{})
	if err := errors.Join(compactErr, defragErr, disarmErr); err != nil {
		p.Fatal(err)
	}
}

func needSlowDisk(t *testing.T) {
	scenario.NeedDisks(t)
	if err := cluster.CanSlowDisk(); err != nil {
		t.Skipf("NOT TESTED: a slow disk needs cgroups of version 1: %v", err)
	}
}

func needCgroup(controller string) func(*testing.T) {
	return func(t *testing.T) {
		if err := cluster.CanConfine(controller); err != nil {
			t.Skipf("NOT TESTED: it needs cgroups of version 1: %v", err)
		}
	}
}

func needProgram(name string) func(*testing.T) {
	return func(t *testing.T) {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("NOT TESTED: %v", err)
		}
	}
}
