package scenario

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// SmallQuota is the etcd flag for a database quota that a test can exceed quickly.
const SmallQuota = "--quota-backend-bytes=2000000"

// RaiseCorruptAlarm raises the CORRUPT alarm for a member.
func (s *Scenario) RaiseCorruptAlarm(h *cluster.Host, member uint64) {
	s.Helper()
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: pb.AlarmType_CORRUPT}
	if _, err := pb.NewMaintenanceClient(h.Client().ActiveConnection()).Alarm(s.Context(), raise); err != nil {
		s.Fatal(err)
	}
}

// NewWithSmallQuota bootstraps a cluster with static flags and SmallQuota. It has no discovery service.
func NewWithSmallQuota(t *testing.T, size int, version string) (*Scenario, []*cluster.Host) {
	slots.Parallel(t)
	s := &Scenario{T: t, Lab: cluster.New(t)}
	hosts := s.Lab.Hosts(size, version)
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), SmallQuota)...)
	}
	s.Lab.WaitHealthy(size, hosts...)
	return s, hosts
}
