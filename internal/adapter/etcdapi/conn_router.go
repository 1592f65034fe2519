package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// router chooses the member of a cluster to which a request is sent.
type router struct {
	addrs  *addressRules
	cache  *cache
	conns  *conns
	prober *prober
}

// preferredServer returns the leader that the last poll found. If there is none, it returns any member that has a
// quorum.
func (r *router) preferredServer(ctx context.Context, cluster joiner.ID) (answer, error) {
	for _, ans := range r.cache.lastAccepted(cluster).leaderAnswers {
		if !r.cache.isRemoved(ans.endpoint) {
			return ans, nil
		}
	}
	return r.quorumMember(ctx, cluster)
}

func (r *router) preferredClient(ctx context.Context, cluster joiner.ID) (v3Client, error) {
	at, err := r.preferredServer(ctx, cluster)
	if err != nil {
		return v3Client{}, err
	}
	return r.conns.grpc.get(at.url)
}

// quorumMember returns the answer of a server with a fresh member list that a quorum has confirmed. It
// prefers the leader, and then whichever other witness of the accepted list answers first. It uses a member
// in avoid only if no other member answers.
func (r *router) quorumMember(ctx context.Context, cluster joiner.ID, avoid ...joiner.ID) (answer, error) {
	leader, leaderPorts, rest := r.cache.clientsOf(cluster)
	others, avoided := r.cache.splitByMember(rest, avoid)
	order := [][]endpoint{leaderPorts, others, avoided}
	if slices.Contains(avoid, leader) {
		order = [][]endpoint{others, leaderPorts, avoided}
	}

	var errs []error
	for _, some := range order {
		if len(some) == 0 {
			continue
		}
		ans, err := r.firstWithQuorum(ctx, cluster, avoid, some)
		if err == nil {
			return ans, nil
		}
		errs = append(errs, err)
	}

	if len(errs) == 0 {
		return answer{}, fmt.Errorf("no member of cluster %s with a quorum answers: no client URL is known", cluster)
	}

	return answer{}, errs[0]
}

func (r *router) firstWithQuorum(ctx context.Context, cluster joiner.ID, avoid []joiner.ID, clients []endpoint) (answer, error) {
	var fallback *answer
	var errs []error
	for ans := range askAll(ctx, clients, r.prober.askForList) {
		switch err := ans.checkQuorum(cluster); {
		case err != nil:
			errs = append(errs, err)
		case slices.Contains(avoid, ans.member):
			fallback = &ans
		default:
			return ans, nil
		}
	}

	if fallback != nil {
		return *fallback, nil
	}

	return answer{}, fmt.Errorf("no member of cluster %s with a quorum answers: %w", cluster, joinErrors(errs))
}

// withV3 calls do with a client of the cluster. It allows only one ProbeTimeout, because a slow request may
// delay the start of etcd on this host.
func (r *router) withV3(ctx context.Context, cluster joiner.ID, do func(context.Context, v3Client) error) error {
	ctx, cancel := r.conns.withProbeTimeout(ctx)
	defer cancel()
	c, err := r.preferredClient(ctx, cluster)
	if err != nil {
		return err
	}
	return cause(ctx, do(ctx, c))
}

// connectTo returns a client that is connected to m itself, and the status of m.
func (r *router) connectTo(ctx context.Context, cluster joiner.ID, m joiner.Member) (c v3Client, status *pb.StatusResponse, err error) {
	err = errors.New("none of its client URLs is known")
	for _, url := range r.cache.clientURLsOf(m, r.addrs.clientScheme) {
		if c, status, err = r.connectAt(ctx, url, cluster, m.ID); err == nil {
			break
		}
	}
	return c, status, err
}

func (r *router) connectAt(ctx context.Context, url string, cluster, member joiner.ID) (v3Client, *pb.StatusResponse, error) {
	ctx, cancel := r.conns.withProbeTimeout(ctx)
	defer cancel()
	c, err := r.conns.grpc.get(url)
	if err != nil {
		return c, nil, err
	}

	// A removed member may run for another second, and panics if it is asked for its status.
	if c.listMembers(ctx, clientv3.WithSerializable()).lacksItsServer() {
		return c, nil, fmt.Errorf("the etcd at %s is not in its own member list", url)
	}

	status, err := c.snapshots.Status(ctx, &pb.StatusRequest{})
	switch {
	case err != nil:
		return c, nil, fmt.Errorf("status of %s: %w", url, cause(ctx, err))
	case joiner.ID(status.Header.GetClusterId()) != cluster || joiner.ID(status.Header.GetMemberId()) != member:
		return c, nil, fmt.Errorf("another member answers at %s", url)
	}

	return c, status, nil
}
