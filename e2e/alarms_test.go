package e2e

import (
	"context"
	"errors"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/joiner"
)

const smallQuota = "--quota-backend-bytes=2000000"

// TestRecoverUnderAlarms loses a cluster with auth whose database is over its quota. A lost member
// and the survivor have the alarm CORRUPT. The mark is there, and the printed commands end the alarms.
func TestRecoverUnderAlarms(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := siteOfRound(t, 3)
			hosts := s.lab.Hosts(3, version)
			s.found(hosts...)
			h, root := hosts[0], as(t, cluster.Root)
			h.EnableAuth()
			s.fills(h, hosts)
			for _, of := range hosts[:2] {
				m, _ := h.Membership().Of(of)
				s.raises(h, m.ID)
			}
			r := s.recoveredFrom(h, hosts, root, []string{smallQuota})
			s.wantBarred(h, 2)
			s.want(s.elastic(hosts[2], append(root, "-endpoints="+h.ClientURL())...), 78, "recovered-without-us")
			s.clearsAlarms(h, r, "CORRUPT", "NOSPACE")
		})
	}
}

// TestRestoreUnderAlarms restores the snapshot of a full database with auth. It was saved during a
// recovery, whose alarm nobody else would clear.
func TestRestoreUnderAlarms(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), restorable...) {
		t.Run(version, func(t *testing.T) {
			d := smallDisaster(t, version)
			h := d.hosts[0]
			h.EnableAuth()
			d.fills(h, d.hosts)
			d.raises(h, uint64(joiner.RecoveryAlarm))
			d.ok(d.lab.Elastic(d.save(h, d.snapshot, as(t, cluster.Root)...)...))
			h.Kill()
			r := d.restore(h)
			d.wantEnd(r, 0, "restore-done")
			h.Start(append(h.IdentityFlags(), smallQuota)...)
			d.lab.WaitHealthy(1, h)
			d.wantBarred(h, 1)
			d.clearsAlarms(h, r, "NOSPACE")
		})
	}
}

// fills restarts a member with a small quota, and writes one key until that is exceeded.
func (s *site) fills(h *cluster.Host, hosts []*cluster.Host) {
	s.Helper()
	h.Stop()
	h.StartWith(s.told[h], smallQuota)
	s.lab.WaitHealthy(len(hosts), hosts...)
	client := h.Client()
	s.lab.WaitFor("the alarm NOSPACE", func(ctx context.Context) error {
		for {
			if _, err := client.Put(ctx, "large", strings.Repeat("x", 200_000)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
		}
	})
}

// raises raises the alarm CORRUPT for a member.
func (s *site) raises(h *cluster.Host, member uint64) {
	s.Helper()
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: pb.AlarmType_CORRUPT}
	if _, err := pb.NewMaintenanceClient(h.Client().ActiveConnection()).Alarm(s.Context(), raise); err != nil {
		s.Fatal(err)
	}
}

var alarmAdvice = regexp.MustCompile(`the alarm (\w+) remains.* while etcd runs: (etcdctl .*)`)

// clearsAlarms checks that a command has named the alarms that the cluster has, and types what it said.
func (s *site) clearsAlarms(h *cluster.Host, r cluster.Result, kinds ...string) {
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
		typed := strings.ReplaceAll(command, "--user=root", `--user=root --password="$PASSWORD"`) // it would ask at a terminal
		s.ok(h.Shell(typed, "PASSWORD="+cluster.Root.Password).Wait())
	}
	h.Put("after", "the alarms")
}
