package etcdapi

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// askV3 asks a client port over gRPC. It sends its requests in parallel, and checks that the same server
// answers all of them.
func (a *API) askV3(ctx context.Context, ans *answer) error {
	c, err := a.conns.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}
	localList := async(func() listResult { return c.listMembers(ctx, clientv3.WithSerializable()) })
	fresh := async(func() listResult { return c.listMembers(ctx) })
	alarms := func() alarmResult { return c.readAlarms(ctx) }
	if a.wasLeader(ans.endpoint) && !ans.listOnly { // it is most likely still the leader
		alarms = async(alarms)
	}
	status, err := c.Status(ctx, ans.url)
	if err != nil {
		a.conns.dropIfBroken(ans.url, err)
		return fmt.Errorf("status of %s: %w", ans.url, cause(ctx, err))
	}
	ans.cluster, ans.member = joiner.ID(status.Header.ClusterId), joiner.ID(status.Header.MemberId)
	ans.leader, ans.term, ans.status = joiner.ID(status.Leader), status.RaftTerm, detailsOf((*pb.StatusResponse)(status))
	if v, err := ParseVersion(status.Version); err == nil {
		ans.server, ans.addsWhileDown, ans.serverText = v, addsWhileDown(status.Version), displayVersion(status.Version)
	}
	if status.IsLearner {
		return nil // a learner refuses to list the members
	}
	// The member's local list is useful even without a quorum.
	if ans.list, ans.quorumErr = localList().membersFrom(ans); ans.quorumErr == nil {
		ans.quorumErr = c.confirmList(ctx, ans, fresh, alarms)
	}
	ans.quorumConfirmed = ans.quorumErr == nil
	return nil
}

// confirmList replaces the list in ans by one that a quorum has confirmed. Before 3.5, etcd does not
// consult the quorum for its member list. It does for the alarms, so the list is read after the alarms,
// when it is known to be current.
func (c v3Client) confirmList(ctx context.Context, ans *answer, fresh func() listResult, alarms func() alarmResult) error {
	if ans.leader == 0 {
		return errors.New("it knows no leader")
	}
	if ans.needsLogEntry() {
		if err := alarms().addTo(ctx, ans); err != nil {
			return err
		}
	}
	if !hasLinearizableMemberList(ans.server) {
		fresh = func() listResult { return c.listMembers(ctx) }
	}
	list, err := fresh().membersFrom(ans)
	if err != nil {
		return err
	}
	ans.list = list
	return nil
}

// listResult is a server's response to a request for the member list.
type listResult struct {
	*clientv3.MemberListResponse
	err error
}

func (c v3Client) listMembers(ctx context.Context, opts ...clientv3.OpOption) listResult {
	res, err := c.MemberList(ctx, opts...)
	return listResult{res, cause(ctx, err)}
}

// membersFrom returns the member list, after checking that it comes from the same server as ans.
func (l listResult) membersFrom(ans *answer) ([]joiner.Member, error) {
	if l.err != nil {
		return nil, fmt.Errorf("list the members: %w", l.err)
	}
	if by := l.Header; joiner.ID(by.ClusterId) != ans.cluster || joiner.ID(by.MemberId) != ans.member {
		return nil, fmt.Errorf("list the members: several servers answer at %s", ans.url)
	}
	return checkMembers(fromV3(l.Members))
}

func fromV3(raw []*pb.Member) []joiner.Member {
	list := make([]joiner.Member, 0, len(raw))
	for _, m := range raw {
		list = append(list, joiner.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner})
	}
	return list
}

func (c v3Client) add(ctx context.Context, peerURLs []string, learner bool) error {
	var err error
	if learner {
		_, err = c.MemberAddAsLearner(ctx, peerURLs)
	} else {
		_, err = c.MemberAdd(ctx, peerURLs)
	}
	return cause(ctx, err)
}

func (c v3Client) promote(ctx context.Context, id joiner.ID) error {
	_, err := c.MemberPromote(ctx, uint64(id))
	return cause(ctx, err)
}

func (c v3Client) remove(ctx context.Context, id joiner.ID) error {
	_, err := c.MemberRemove(ctx, uint64(id))
	return cause(ctx, err)
}

func (c v3Client) update(ctx context.Context, id joiner.ID, peerURLs []string) error {
	_, err := c.MemberUpdate(ctx, uint64(id), peerURLs)
	return cause(ctx, err)
}

func (c v3Client) moveLeader(ctx context.Context, to joiner.ID) error {
	_, err := c.MoveLeader(ctx, uint64(to))
	return cause(ctx, err)
}

// cause replaces the error of a canceled request by the cause of the cancellation, such as a descriptive
// timeout.
func cause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
