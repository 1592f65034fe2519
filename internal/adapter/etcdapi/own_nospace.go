package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/joiner"
)

// HasNoSpace reports whether the cluster has the alarm NOSPACE. The request adds an entry to the raft log. The
// member's status has the alarms too, but must not be polled, because etcd can panic if it gets a status request
// while its member is being removed (removal-panics in docs/reference/defects.md).
func (m *OwnMember) HasNoSpace(ctx context.Context) (bool, error) {
	alarms, err := m.noSpaceAlarm(ctx, pb.AlarmRequest_GET, 0)
	return len(alarms) > 0, err
}

// RaiseNoSpace raises the alarm NOSPACE for this member.
func (m *OwnMember) RaiseNoSpace(ctx context.Context) error {
	_, err := m.noSpaceAlarm(ctx, pb.AlarmRequest_ACTIVATE, m.at.member)
	return err
}

func (m *OwnMember) noSpaceAlarm(ctx context.Context, action pb.AlarmRequest_AlarmAction, member joiner.ID) ([]*pb.AlarmMember, error) {
	ctx, cancel := withTimeout(ctx, changeTimeout)
	defer cancel()

	res, err := m.client.snapshots.Alarm(ctx, &pb.AlarmRequest{Action: action, Alarm: pb.AlarmType_NOSPACE, MemberID: uint64(member)})
	if err != nil {
		return nil, fmt.Errorf("%s the alarm NOSPACE at %s: %w", strings.ToLower(action.String()), m.at.url, cause(ctx, err))
	}
	return res.Alarms, nil
}

// StoreDespiteNoSpace returns a Store whose PutIf can write although the cluster has the alarm NOSPACE. PutIf
// clears the alarm before each attempt, and retries for as long as the write fails because of the alarm, until its
// context is done. The database of this member must be below its quota. Members that are above theirs apply the
// write too, and then raise the alarm again.
func (m *OwnMember) StoreDespiteNoSpace() Store { return disarmingStore{Store: m.Store, member: m} }

type disarmingStore struct {
	Store
	member *OwnMember
}

// PutIf races with the clients of the members whose database is full, because each of their writes raises the alarm
// again. They would nearly always win if PutIf waited for the response that the alarm is cleared. So it sends its
// write shortly after the requests that clear the alarm, without waiting for them, and varies that delay between
// attempts.
func (s disarmingStore) PutIf(ctx context.Context, k Key) (revision int64, err error) {
	const shortestDelay, doublings = 50 * time.Microsecond, 10
	for attempt := 0; ; attempt++ {
		revision, err = s.disarmAndPut(ctx, k, shortestDelay<<(attempt%doublings))
		if !isEtcdError(err, rpctypes.ErrGRPCNoSpace) {
			return revision, err
		}
	}
}

func (s disarmingStore) disarmAndPut(ctx context.Context, k Key, delay time.Duration) (revision int64, err error) {
	alarms, err := s.member.noSpaceAlarm(ctx, pb.AlarmRequest_GET, 0)
	if err != nil {
		return 0, err
	}

	var disarming sync.WaitGroup
	errs := make([]error, len(alarms))
	for i, alarm := range alarms {
		if raiser := joiner.ID(alarm.MemberID); raiser != joiner.RecoveryAlarm {
			disarming.Go(func() { _, errs[i] = s.member.noSpaceAlarm(ctx, pb.AlarmRequest_DEACTIVATE, raiser) })
		}
	}

	time.Sleep(delay)
	res, err := s.member.client.keys.Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{keyModifiedAt(k.Name, k.Revision)}, Success: []*pb.RequestOp{put(k.request())}})
	disarming.Wait()

	if res.GetSucceeded() {
		return res.Header.GetRevision(), nil
	}

	if notDisarmed := errors.Join(errs...); notDisarmed != nil {
		return 0, notDisarmed
	}

	return 0, err
}
