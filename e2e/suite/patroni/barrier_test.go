package patroni

import (
	"context"
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestBarrierLastsAsLongAsAlarm clears the alarm like a recover that is killed right afterwards.
func TestBarrierLastsAsLongAsAlarm(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := &site{Scenario: scenario.New(t, 3)}
			s.hosts = s.Lab.Hosts(3, version)
			s.Bootstrap(s.hosts...)
			s.hosts[0].Put("/service/pg/members/a", `{"conn_url":"postgres://db","api_url":"http://db","role":"primary","state":"running"}`)
			for _, h := range s.hosts {
				h.Kill()
			}

			s.beginRecovery()
			s.awaitExpiredLease()
			barrier := patroni.Barrier("/service/pg")
			if got := s.value(s.Context(), barrier.Key); got != barrier.Value {
				t.Fatalf("during the alarm, a read returns %q", got)
			}

			_, err := s.hosts[0].Client().AlarmDisarm(s.Context(), &clientv3.AlarmMember{MemberID: uint64(joiner.RecoveryAlarm), Alarm: pb.AlarmType_CORRUPT})
			s.must(err)
			s.Lab.WaitFor("the key to expire", func(ctx context.Context) error {
				if s.value(ctx, barrier.Key) != "" {
					return errors.New("it has not")
				}
				return nil
			})
		})
	}
}

func (s *site) awaitExpiredLease() {
	s.Lab.WaitFor("etcd to try to revoke a lease", func(context.Context) error {
		if !strings.Contains(s.hosts[0].Log(), "failed to revoke") {
			return errors.New("it has not")
		}
		return nil
	})
}
