package unit

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdLearner joins a second host as a learner. A separate unit promotes it. That unit must finish, also after a
// reboot, when it has nothing to do.
func TestSystemdLearner(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		_, second := oneAndSecond(f)
		wantVoters(f, second, 2)
		promotionEnds(f, second)
		second.Reboot()
		systemd.WaitActive(second)
		promotionEnds(f, second)
		wantVoters(f, second, 2)
		if failed := second.Run("systemctl", "list-units", "--failed", "--no-legend", "elastic-etcd*", "etcd*"); failed != "" {
			f.Fatalf("failed units: %s", failed)
		}
	})
}

// oneAndSecond boots a cluster of one and a host that joins it.
func oneAndSecond(f *systemd.Fleet) (one, second *machine.Machine) {
	f.Helper()
	token := f.NewToken(1)
	one = f.Bootstrap(token, 1)[0]
	second = f.NewHost(token, "ELASTIC_ETCD_CLUSTER_SIZE=2")
	second.Boot()
	systemd.WaitActive(second)
	return one, second
}

// promotionEnds waits until the promotion of this boot has finished. It finds the journal entry by its fields, because
// old versions of journald do not know the unit of a process that has already exited.
func promotionEnds(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.WaitFor("the promotion to end", systemd.PromotionUnit, func() error {
		if state := systemd.UnitProperty(m, systemd.PromotionUnit, "ActiveState"); state != "inactive" {
			return errors.New("the unit is " + state)
		}
		said, _ := m.Try("journalctl", "-b", "--no-pager", "-o", "cat", "MESSAGE_ID=5f2a6c31d0b94e0c8a3c7e914d2f6b08", "ELASTIC_ETCD_REASON=promote-done")
		if !strings.Contains(said, "is a voter") {
			return errors.New("the journal has: " + said)
		}
		return nil
	})
}

// TestSystemdPromotionGoesOn checks that a promotion is retried after its timeout. The promotion must stop when etcd
// stops, and must not start etcd.
func TestSystemdPromotionGoesOn(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		first, second := oneAndSecond(f)
		promotionEnds(f, second)

		first.PowerOff()
		promote := []string{"elastic-etcd", "promote", "--no-block", "--unit=etcd.service", "--timeout=4s"}
		if said := second.Run(promote...); !strings.Contains(said, systemd.PromotionUnit) {
			f.Fatalf("the output does not name the unit: %s", said)
		}

		second.WaitFor("the promotion to be tried again", systemd.PromotionUnit, func() error {
			said, _ := second.Try("journalctl", "-b", "--no-pager", "-o", "cat", "--unit="+systemd.PromotionUnit, "ELASTIC_ETCD_EXIT=75")
			if state := systemd.UnitProperty(second, systemd.PromotionUnit, "ActiveState"); strings.Count(said, "no quorum") < 2 || state != "active" {
				return fmt.Errorf("the unit is %s after these tries: %s", state, said)
			}
			return nil
		})

		if unit := second.Run("systemctl", "cat", systemd.PromotionUnit); strings.Contains(unit, "ExitStatus=") {
			f.Fatalf("systemd 239 refuses a transient unit with a list of exit codes: %s", unit)
		}

		stopsWithEtcd(f, second, promote)

		first.Boot()
		f.StartEtcd(second)
		systemd.WaitActive(first)
		promotionEnds(f, second)
	})
}

// stopsWithEtcd stops etcd on a host during its promotion, and checks that the promotion stops too.
func stopsWithEtcd(f *systemd.Fleet, m *machine.Machine, promote []string) {
	f.Helper()
	m.Run("systemctl", "stop", "etcd.service")
	if state := systemd.UnitProperty(m, systemd.PromotionUnit, "ActiveState"); state != "inactive" {
		f.Fatalf("without etcd, the promotion is %s", state)
	}
	out, err := m.Try(promote...)
	if err == nil || !strings.Contains(err.Error(), "exit status 75") || !strings.Contains(out, "etcd.service does not run") {
		f.Fatalf("without etcd, the promotion returns %v: %s", err, out)
	}
	if state := systemd.EtcdProperty(m, "ActiveState"); state != "inactive" {
		f.Fatalf("the promotion started etcd: the unit is %s", state)
	}
}

// wantVoters waits until the cluster has n voters.
func wantVoters(f *systemd.Fleet, m *machine.Machine, n int) {
	f.Helper()
	m.WaitFor(fmt.Sprintf("%d voters", n), "etcd.service", func() error {
		out, _ := m.Try("sh", "-c", "elastic-etcd plan -o json -name=looker -data-dir=/nonexistent -etcd-version=any -join-strategy=prepare -timeout=5s -dead-after=1s "+
			"-initial-advertise-peer-urls=http://10.99.0.254:2380 -endpoints=http://"+m.Addr+":2379 2>/dev/null")
		var seen struct {
			Observation struct {
				Clusters []struct{ Members []struct{ Learner bool } }
			}
		}
		if err := json.Unmarshal([]byte(out), &seen); err != nil || len(seen.Observation.Clusters) != 1 {
			return fmt.Errorf("no cluster with a quorum in %s: %w", out, err)
		}

		voters := 0
		for _, member := range seen.Observation.Clusters[0].Members {
			if !member.Learner {
				voters++
			}
		}

		if voters != n {
			return fmt.Errorf("the cluster has %d voters", voters)
		}

		return nil
	})
}
