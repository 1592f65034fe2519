package maintenance

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

const byRecord = "according to the cluster's down-since record"

// wantMaintainSays runs maintain on a host, and checks that its output contains says. If says is empty, the output must
// not mention a record.
func wantMaintainSays(s *scenario.Scenario, h *cluster.Host, says string, more ...string) {
	s.Helper()
	r := s.Command("maintain", h, more...).Wait()
	if r.Code != 0 || !strings.Contains(r.Stdout, says) || says == "" && strings.Contains(r.Stdout, "record") {
		s.Fatalf("want %q: %s", says, r)
	}
}

// wantRecords checks the number of down-since records. There must be as many leases, because nothing else uses one.
func wantRecords(s *scenario.Scenario, c *clientv3.Client, want int) {
	s.Helper()
	keys, err := c.Get(s.Context(), joiner.DownRecordKeys, clientv3.WithPrefix())
	if err != nil {
		s.Fatal(err)
	}
	leases, err := c.Leases(s.Context())
	if err != nil || len(keys.Kvs) != want || len(leases.Leases) != want {
		s.Fatalf("want %d records, got %v with the leases %v: %v", want, keys.Kvs, leases, err)
	}
}

// awaitRecord waits until the only down-since record is older than age.
func awaitRecord(s *scenario.Scenario, c *clientv3.Client, age time.Duration) {
	s.Helper()
	s.Lab.WaitFor("the record to age", func(ctx context.Context) error {
		keys, err := c.Get(ctx, joiner.DownRecordKeys, clientv3.WithPrefix())
		if err != nil || len(keys.Kvs) != 1 {
			return fmt.Errorf("records %v: %w", keys, err)
		}
		lease, err := c.TimeToLive(ctx, clientv3.LeaseID(keys.Kvs[0].Lease))
		if err == nil && time.Duration(lease.GrantedTTL-lease.TTL-1)*time.Second <= age {
			return fmt.Errorf("%d of %d seconds are left", lease.TTL, lease.GrantedTTL)
		}
		return err
	})
}

// TestDownSinceRecord checks a down-since record from its creation by maintain to the removal of its member. A record
// becomes outdated if the member returns, or if the leader changes.
func TestDownSinceRecord(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "3.4", "3.5", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			other, victim := scenario.Without(hosts, leader)[0], scenario.Without(hosts, leader)[1]
			c := leader.Client()
			const recorded, deleted = "- record that member", "- delete the outdated record"

			victim.Kill()
			wantMaintainSays(s, other, "- record that member", "--dry-run")
			wantRecords(s, c, 0)
			wantMaintainSays(s, other, recorded)
			wantMaintainSays(s, leader, "")
			wantRecords(s, c, 1)
			victim.Resume()
			s.Lab.WaitHealthy(3, hosts...)
			wantMaintainSays(s, other, deleted)
			wantRecords(s, c, 0)

			victim.Kill()
			wantMaintainSays(s, other, recorded)
			next, _ := leader.Membership().Of(other)
			if _, err := c.MoveLeader(t.Context(), next.ID); err != nil {
				t.Fatal(err)
			}

			wantMaintainSays(s, other, deleted)
			wantRecords(s, c, 1)

			const window = 6 * time.Second
			awaitRecord(s, c, window)
			deadAfter := fmt.Sprint("-dead-after=", window)
			s.WantTexts(s.Command("status", other).Wait(), 3, byRecord)
			s.WantTexts(s.Command("plan", s.Lab.Host(version), deadAfter).Wait(), 0, "full-dead", byRecord)
			r := s.Lab.Elastic("evict", scenario.EndpointsFlag([]*cluster.Host{leader, other}), deadAfter, victim.Name)
			s.WantTexts(r, 0, "reason=evict-dead ", byRecord)
			wantRecords(s, c, 0)
		})
	}
}

// TestUnsignedRecord checks that, with auth on and no secret, a down-since record is used only if the operator passes
// --trust-unsigned-records.
func TestUnsignedRecord(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "3.4", "3.5", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			leader.EnableAuth()
			scenario.Without(hosts, leader)[0].Kill()
			plain := scenario.LoginFlags(t, cluster.Root)
			consenting := append(slices.Clip(plain), "--trust-unsigned-records")

			wantMaintainSays(s, leader, "", plain...)
			wantMaintainSays(s, leader, "- record that member", consenting...)
			wantMaintainSays(s, leader, "", plain...)
			awaitRecord(s, leader.Client(), 2*time.Second)
			s.WantTexts(s.Command("status", leader, consenting...).Wait(), 3, byRecord)
			if r := s.Command("status", leader, plain...).Wait(); r.Code != 3 || strings.Contains(r.Stdout, byRecord) {
				t.Errorf("without consent: %s", r)
			}
		})
	}
}

// TestSignedRecord checks that, with a secret, a host trusts the down-since record of another host, but ignores a
// record without a signature.
func TestSignedRecord(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			l := scenario.NewSecretGroup(s, hosts)
			l.BootAll(scenario.BootstrapReasons, "flags", hosts, "--new")
			l.WaitVoters(3)
			hosts[2].Kill()
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + hosts[0].Addr + ":2379"}, TLS: l.CAs().ClientTLS(secret.Admin())})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()

			s.Lab.WaitFor("a record", func(context.Context) error { // the leader may have died
				if r := l.StartElastic(hosts[0], "maintain").Wait(); !strings.Contains(r.Stdout, "record that member") {
					return fmt.Errorf("%s", r)
				}
				return nil
			})

			awaitRecord(s, c, 2*time.Second)
			s.WantTexts(l.StartElastic(hosts[1], "status").Wait(), 3, byRecord)

			keys, err := c.Get(t.Context(), joiner.DownRecordKeys, clientv3.WithPrefix())
			if err != nil {
				t.Fatal(err)
			}

			unsigned, _, _ := strings.Cut(string(keys.Kvs[0].Value), `,"signatures"`)
			if _, err := c.Put(t.Context(), string(keys.Kvs[0].Key), unsigned+"}", clientv3.WithIgnoreLease()); err != nil {
				t.Fatal(err)
			}

			if r := l.StartElastic(hosts[1], "status", "--trust-unsigned-records").Wait(); r.Code != 3 || strings.Contains(r.Stdout, byRecord) {
				t.Errorf("without a signature: %s", r)
			}

			s.WantTexts(l.StartElastic(hosts[1], "maintain").Wait(), 0, "record that member")
		})
	}
}
