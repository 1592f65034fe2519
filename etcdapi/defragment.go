package etcdapi

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// ErrNotBegun is wrapped by the error of a defragmentation whose request was never sent to etcd.
var ErrNotBegun = errors.New("it has not begun")

// Defragment rewrites the database of m, which serves no clients during that time. The only time limit is
// that of ctx. After an error that does not wrap ErrNotBegun, etcd may still be defragmenting. Call Serves
// to find out whether it has finished.
func (a *API) Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, true)
}

// DefragmentFollower is like Defragment, but first checks that m is a follower. It fails if m is the leader
// or has no leader.
func (a *API) DefragmentFollower(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, false)
}

func (a *API) defragment(ctx context.Context, cluster joiner.ID, m joiner.Member, mayLead bool) error {
	c, status, err := a.connectTo(ctx, cluster, m)
	isFollower := err == nil && status.Leader != 0 && joiner.ID(status.Leader) != m.ID
	if err == nil && !mayLead && !isFollower {
		err = errors.New("the member is no longer a follower")
	}
	if err != nil {
		return fmt.Errorf("defragment member %s: %w: %w", m.ID, ErrNotBegun, err)
	}
	for _, url := range a.clientURLsOf(m) {
		if detached, found := a.conns.detach(url); found {
			defer detached.client.Close()
		}
	}
	if _, err := c.snapshots.Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment member %s: %w", m.ID, cause(ctx, err))
	}
	return nil
}

// Serves returns nil if m answers a linearizable read. A member cannot do that while it is being
// defragmented, or before it has applied the entries that arrived during that time. Its raft progress is no
// indication, because it keeps replicating the log throughout.
func (a *API) Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	c, _, err := a.connectTo(ctx, cluster, m)
	if err != nil {
		return err
	}
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	_, err = c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(membershipLockKey), CountOnly: true})
	return cause(ctx, err)
}

// connectTo returns a client that is connected to m itself, and the status of m.
func (a *API) connectTo(ctx context.Context, cluster joiner.ID, m joiner.Member) (c v3Client, status *pb.StatusResponse, err error) {
	err = errors.New("none of its client URLs is known")
	for _, url := range a.clientURLsOf(m) {
		if c, status, err = a.connectAt(ctx, url, cluster, m.ID); err == nil {
			break
		}
	}
	return c, status, err
}

// clientURLsOf returns the client URLs at which m answered in the last Look, followed by the ones that it
// advertises.
func (a *API) clientURLsOf(m joiner.Member) (urls []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for at, id := range a.memberAt {
		if id == m.ID && at.port == clientPort {
			urls = append(urls, at.url)
		}
	}
	for _, url := range m.ClientURLs {
		if at, err := parseClientURL(url, a.clientScheme); err == nil && a.memberAt[at] != m.ID {
			urls = append(urls, at.url)
		}
	}
	return urls
}

func (a *API) connectAt(ctx context.Context, url string, cluster, member joiner.ID) (v3Client, *pb.StatusResponse, error) {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	c, err := a.conns.get(url)
	if err != nil {
		return c, nil, err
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

// detach removes a connection from the pool and hands it to the caller, who must close it. This protects a
// long call: a Look drops the pooled connections to a member that does not answer, which would abort the
// call.
func (c *conns) detach(url string) (connection, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, there := c.open[url]
	delete(c.open, url)
	return known, there
}
