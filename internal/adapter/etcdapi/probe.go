package etcdapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv2 "go.etcd.io/etcd/client/v2"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// prober asks a single port which cluster and member it belongs to, and for its member list.
type prober struct {
	addrs *addressRules
	cache *cache
	conns *conns

	lifetime   context.Context // canceled by API.Close
	cancel     context.CancelFunc
	background sync.WaitGroup // requests that outlive their poll
}

// ask asks one endpoint within the probe timeout.
func (p *prober) ask(ctx context.Context, c endpoint) answer { return p.askFor(ctx, c, false) }

// askForList asks only for the member list that a quorum has confirmed, which is all that a membership
// change needs.
func (p *prober) askForList(ctx context.Context, c endpoint) answer { return p.askFor(ctx, c, true) }

func (p *prober) askFor(ctx context.Context, c endpoint, listOnly bool) (ans answer) {
	begin := time.Now()
	limit := p.conns.timeout()
	ctx, cancel := p.conns.withProbeTimeout(ctx)
	defer cancel()
	defer func() {
		took := time.Since(begin)
		ans.slow = took >= limit/2
		ans.timedOut = took >= limit && !ans.isComplete() && !ans.accessDenied()
	}()
	if c.port == peerPort {
		return p.askPeer(ctx, c)
	}
	return p.askClient(ctx, c, listOnly)
}

// askPeer asks a peer port for the member list.
func (p *prober) askPeer(ctx context.Context, c endpoint) answer {
	ans := answer{endpoint: c}
	where := c.url + "/members"
	r, err := get(ctx, p.conns.peer, where)
	if err != nil {
		ans.err = err
		return ans
	}

	cluster, list, err := parsePeerMembers(r)
	if err != nil {
		ans.err = requestError{where, err}
		return ans
	}

	ans.cluster = cluster
	ans.list = list
	ans.certificateExpiry = r.expiry
	ans.autoTLS = r.autoTLS
	ans.secrets = r.secrets
	p.cache.recordLateAnswer(ans) // record it now, because the server may freeze again before the next request
	if r, err := get(ctx, p.conns.peer, c.url+"/version"); err == nil {
		ans.versions, _ = parseVersions(r.body) // the answer is valid even without a version
	}

	return ans
}

func parsePeerMembers(r reply) (joiner.ID, []joiner.Member, error) {
	cluster, err := clusterOf(r)
	if err != nil {
		return 0, nil, err
	}

	var raw []struct {
		ID         uint64 // larger than 2^53, so not a float
		Name       string
		PeerURLs   []string
		ClientURLs []string
		IsLearner  bool
	}
	if err := json.Unmarshal(r.body, &raw); err != nil {
		return 0, nil, fmt.Errorf("member list: %w", err)
	}

	list := make([]joiner.Member, 0, len(raw))
	for _, m := range raw {
		list = append(list, joiner.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner})
	}

	list, err = checkMembers(list)
	return cluster, list, err
}

// askClient asks a client port for a member list that a quorum has confirmed. If there is no quorum, it
// returns the member's local list.
func (p *prober) askClient(ctx context.Context, c endpoint, listOnly bool) answer {
	byGRPC := func() answer {
		ans := answer{endpoint: c, api: "v3", listOnly: listOnly}
		ans.err = p.askV3(ctx, &ans)
		return ans
	}

	if p.cache.lastState(c).speaksGRPC {
		byGRPC = async(byGRPC)
	} else {
		p.conns.grpc.connect(c.url) // connect during the version request, because most servers speak gRPC
	}

	v, expiry, err := p.versionOf(ctx, c)
	ans := answer{endpoint: c, api: "v3", err: err}
	switch {
	case err == nil && v.server.Major == 2:
		p.conns.grpc.drop(c.url)
		ans.api = "v2"
		ans.versions = v
		ans.err = p.askV2(ctx, &ans)
	case err == nil:
		ans = byGRPC()
	case maybeOnlyGRPC(ctx, err):
		if ans = byGRPC(); ans.err != nil {
			ans.err = fmt.Errorf("%w; and by gRPC: %w", err, ans.err)
		}
	case !p.cache.lastState(c).speaksGRPC:
		p.conns.grpc.drop(c.url) // otherwise gRPC would back off before it reconnects, and the next poll would fail
	}

	ans.certificateExpiry = expiry
	ans.clusterVersion = v.clusterVersion
	if !ans.server.Known() {
		ans.versions = v
	}

	return ans
}

func (p *prober) versionOf(ctx context.Context, c endpoint) (versions, time.Time, error) {
	where := c.url + "/version"
	r, err := get(ctx, p.conns.client, where)
	if err != nil {
		return versions{}, time.Time{}, err
	}
	v, err := parseVersions(r.body)
	if err != nil {
		return versions{}, time.Time{}, requestError{where, err}
	}
	return v, r.expiry, nil
}

// maybeOnlyGRPC reports whether the port may speak only gRPC, as with etcd's
// --listen-client-http-urls.
func maybeOnlyGRPC(ctx context.Context, err error) bool {
	if errors.As(err, new(tlsError)) || errors.Is(err, syscall.ECONNREFUSED) || ctx.Err() != nil {
		return false
	}
	if status, ok := errors.AsType[statusError](err); ok {
		return status.code == http.StatusMethodNotAllowed || status.code == http.StatusUnsupportedMediaType
	}
	return true
}

// askV3 asks a client port over gRPC. It sends its requests in parallel, and checks that the same server
// answers all of them.
func (p *prober) askV3(ctx context.Context, ans *answer) error {
	c, err := p.conns.grpc.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}

	localList := async(func() listResult { return c.listMembers(ctx, clientv3.WithSerializable()) })
	fresh := async(func() listResult { return c.listMembers(ctx) })
	alarms := func() alarmResult { return c.readAlarms(ctx) }
	if p.cache.lastState(ans.endpoint).isLeader && !ans.listOnly { // it is most likely still the leader
		alarms = async(alarms)
	}

	status, err := c.Status(ctx, ans.url)
	if err != nil {
		p.conns.grpc.dropIfBroken(ans.url, cause(ctx, err))
		return fmt.Errorf("status of %s: %w", ans.url, cause(ctx, err))
	}

	ans.cluster = joiner.ID(status.Header.ClusterId)
	ans.member = joiner.ID(status.Header.MemberId)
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
		return errNoLeader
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

type listResult struct {
	*clientv3.MemberListResponse
	err error
}

func (c v3Client) listMembers(ctx context.Context, opts ...clientv3.OpOption) listResult {
	res, err := c.MemberList(ctx, opts...)
	return listResult{res, cause(ctx, err)}
}

// lacksItsServer reports whether a server has answered with a list of other members.
func (l listResult) lacksItsServer() bool {
	isServer := func(m *pb.Member) bool { return m.ID == l.Header.GetMemberId() }
	return l.err == nil && !slices.ContainsFunc(l.Members, isServer)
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

// v2Probe is a key that never exists. A quorum read of it tests whether the server has a quorum.
const v2Probe = "/_elastic-etcd/quorum-probe"

// askV2 asks the client port of an etcd 2.3.
func (p *prober) askV2(ctx context.Context, ans *answer) error {
	member, leader, err := p.v2Self(ctx, ans.url)
	if err != nil {
		return err
	}

	// Read the member's own list first: the quorum check may use up the remaining time.
	cluster, list, err := p.v2Members(ctx, ans.url)
	if err != nil {
		return err
	}

	ans.cluster = cluster
	ans.member = member
	ans.leader = leader
	ans.list = list
	ans.quorumErr = p.confirmListV2(ctx, ans)
	ans.quorumConfirmed = ans.quorumErr == nil
	return nil
}

func (p *prober) confirmListV2(ctx context.Context, ans *answer) error {
	if ans.leader == 0 {
		return errNoLeader
	}

	if err := p.v2Quorum(ctx, ans.url); err != nil {
		return err
	}

	cluster, list, err := p.v2Members(ctx, ans.url)
	if err != nil {
		return err
	}

	if cluster != ans.cluster {
		return fmt.Errorf("several servers answer at %s", ans.url)
	}

	ans.list = list
	return nil
}

func (p *prober) v2Self(ctx context.Context, base string) (member, leader joiner.ID, err error) {
	where := base + "/v2/stats/self"
	r, err := get(ctx, p.conns.client, where)
	if err != nil {
		return 0, 0, err
	}

	var raw struct {
		ID         joiner.ID
		LeaderInfo struct{ Leader string }
	}
	if err := json.Unmarshal(r.body, &raw); err != nil {
		return 0, 0, requestError{where, err}
	}

	leader, _ = joiner.ParseID(raw.LeaderInfo.Leader) // "" if there is no leader
	return raw.ID, leader, nil
}

// v2Quorum does a quorum read. Later answers of this server are then at least as new as
// the start of this read.
func (p *prober) v2Quorum(ctx context.Context, base string) error {
	c, err := p.conns.v2Client(base)
	if err != nil {
		return err
	}

	_, err = clientv2.NewKeysAPI(c).Get(ctx, v2Probe, &clientv2.GetOptions{Quorum: true})
	switch refused := (clientv2.Error{}); {
	case errors.As(err, &refused) && refused.Code == clientv2.ErrorCodeUnauthorized:
		if withheld := p.conns.password.check(base); withheld != nil && p.conns.credentials.hasUser() {
			return withheld
		}
		return cmp.Or(c.checkRootRole(ctx, p.conns.credentials), error(refused))
	case err != nil && !clientv2.IsKeyNotFound(err):
		return fmt.Errorf("no quorum: %w", cause(ctx, v2Detail(err)))
	}

	return nil
}

// v2Members works like MembersAPI.List of client/v2, which does not return the cluster
// ID.
func (p *prober) v2Members(ctx context.Context, base string) (joiner.ID, []joiner.Member, error) {
	where := base + "/v2/members"
	r, err := get(ctx, p.conns.client, where)
	if err != nil {
		return 0, nil, err
	}
	cluster, list, err := parseV2Members(r)
	if err != nil {
		return 0, nil, requestError{where, err}
	}
	return cluster, list, nil
}

func parseV2Members(r reply) (joiner.ID, []joiner.Member, error) {
	cluster, err := clusterOf(r)
	if err != nil {
		return 0, nil, err
	}

	var raw struct {
		Members []struct {
			ID                   joiner.ID
			Name                 string
			PeerURLs, ClientURLs []string
		}
	}
	if err := json.Unmarshal(r.body, &raw); err != nil {
		return 0, nil, fmt.Errorf("member list: %w", err)
	}

	var list []joiner.Member
	for _, m := range raw.Members {
		list = append(list, joiner.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}

	list, err = checkMembers(list)
	return cluster, list, err
}
