package recovery

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRecoverUnderAlarms recovers a cluster with auth whose database is over its quota. A lost member and the survivor
// both have a CORRUPT alarm. The recovery marker must be written anyway, and the printed commands must clear the
// alarms.
func TestRecoverUnderAlarms(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := newRoundScenario(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			h, root := hosts[0], scenario.LoginFlags(t, cluster.Root)
			h.EnableAuth()
			fills(s, h, hosts)
			for _, of := range hosts[:2] {
				m, _ := h.Membership().Of(of)
				s.RaiseCorruptAlarm(h, m.ID)
			}

			r := recoveredFrom(s, h, hosts, root, []string{scenario.SmallQuota})
			wantBarred(s, h, 2)
			if list, err := h.Client().AlarmList(s.Context()); err != nil || len(list.Alarms) != 2 {
				t.Errorf("want only the two alarms of the survivor, got %v, %v", list, err)
			}

			s.Want(s.Elastic(hosts[2], append(root, "-endpoints="+h.ClientURL())...), 78, "recovered-without-us")
			clearsAlarms(s, h, r, "CORRUPT", "NOSPACE")
		})
	}
}

// TestRestoreUnderAlarms restores the snapshot of a full database with auth. The snapshot was saved during a recovery,
// so it contains the recovery's alarm, which nothing but the restore would clear, and that of a corrupt member.
func TestRestoreUnderAlarms(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), restorable...) {
		t.Run(version, func(t *testing.T) {
			d := smallDisaster(t, version)
			h := d.hosts[0]
			h.EnableAuth()
			fills(d.Scenario, h, d.hosts)
			d.RaiseCorruptAlarm(h, uint64(joiner.RecoveryAlarm))
			d.RaiseCorruptAlarm(h, 7)
			ok(d.Scenario, d.Lab.Elastic(d.SnapshotArgs(h, d.snapshot, scenario.LoginFlags(t, cluster.Root)...)...))
			h.Kill()
			r := d.restore(h)
			d.WantExit(r, 0, "restore-done")
			h.Start(append(h.IdentityFlags(), scenario.SmallQuota)...)
			d.Lab.WaitHealthy(1, h)
			wantBarred(d.Scenario, h, 1)
			clearsAlarms(d.Scenario, h, r, "NOSPACE")
		})
	}
}

// fills restarts a member with a small quota, and writes one key until that is exceeded.
func fills(s *scenario.Scenario, h *cluster.Host, hosts []*cluster.Host) {
	s.Helper()
	h.Stop()
	h.StartWith(s.Outputs[h], scenario.SmallQuota)
	s.Lab.WaitHealthy(len(hosts), hosts...)
	client := h.Client()
	s.Lab.WaitFor("the alarm NOSPACE", func(ctx context.Context) error {
		for {
			if _, err := client.Put(ctx, "large", strings.Repeat("x", 200_000)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
		}
	})
}

var alarmAdvice = regexp.MustCompile(`the alarm (\w+) remains.* while etcd is running: (etcdctl .*)`)

// clearsAlarms checks that the output of a command names the cluster's alarms, and runs the commands that it suggests.
func clearsAlarms(s *scenario.Scenario, h *cluster.Host, r cluster.Result, kinds ...string) {
	s.Helper()
	list, err := h.Client().AlarmList(s.Context())
	if err != nil {
		s.Fatal(err)
	}

	var raised, named, commands []string
	for _, a := range list.Alarms {
		raised = append(raised, a.Alarm.String())
	}

	for _, m := range alarmAdvice.FindAllStringSubmatch(r.Stderr, -1) {
		named, commands = append(named, m[1]), append(commands, m[2])
	}

	slices.Sort(raised)
	if !slices.Equal(slices.Compact(raised), kinds) || !slices.Equal(named, kinds) {
		s.Fatalf("want the alarms %q, the cluster has %v: %s", kinds, list.Alarms, r)
	}

	if _, err := exec.LookPath("etcdctl"); err != nil {
		s.Skip("NOT TESTED: the printed commands need etcdctl (.ci/run installs it)")
	}

	for _, command := range commands {
		// etcdctl would otherwise prompt for the password.
		script := strings.ReplaceAll(command, "--user=root", `--user=root --password="$PASSWORD"`)
		ok(s, h.Shell(script, "PASSWORD="+cluster.Root.Password).Wait())
	}

	h.Put("after", "the alarms")
}
