package etcdapi

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// ErrNotBegun is part of the error of a defragmentation that was not requested.
var ErrNotBegun = errors.New("it has not begun")

// Defragment rewrites the database of m, which serves no client meanwhile. Only ctx bounds the wait.
// After an error without ErrNotBegun, etcd may still be at work: see Serves.
func (a *API) Defragment(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, true)
}

// DefragmentFollower is Defragment, unless m leads or knows no leader a moment before.
func (a *API) DefragmentFollower(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	return a.defragment(ctx, cluster, m, false)
}

func (a *API) defragment(ctx context.Context, cluster joiner.ID, m joiner.Member, mayLead bool) error {
	c, status, err := a.reach(ctx, cluster, m)
	if err == nil && !mayLead && (status.Leader == 0 || joiner.ID(status.Leader) == m.ID) {
		err = errors.New("the member is no follower any more")
	}
	if err != nil {
		return fmt.Errorf("defragment member %s: %w: %w", m.ID, ErrNotBegun, err)
	}
	for _, url := range a.clientURLsOf(m) {
		if own, there := a.conns.detach(url); there {
			defer own.client.Close()
		}
	}
	if _, err := c.snapshots.Defragment(ctx, &pb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragment member %s: %w", m.ID, cause(ctx, err))
	}
	return nil
}

// Serves returns nil if m answers a read that needs a quorum. It cannot while it is defragmented, nor
// until it has applied the entries of that time. Its raft log follows all along, and so tells nothing.
func (a *API) Serves(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	c, _, err := a.reach(ctx, cluster, m)
	if err != nil {
		return err
	}
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	_, err = c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(intentKey), CountOnly: true})
	return cause(ctx, err)
}

// reach returns a client of m itself, and its status.
func (a *API) reach(ctx context.Context, cluster joiner.ID, m joiner.Member) (c v3Client, status *pb.StatusResponse, err error) {
	err = errors.New("no client URL of it is known")
	for _, url := range a.clientURLsOf(m) {
		if c, status, err = a.reachAt(ctx, url, cluster, m.ID); err == nil {
			break
		}
	}
	return c, status, err
}

// clientURLsOf returns the client ports at which the last Look met m, and then those that it advertises.
func (a *API) clientURLsOf(m joiner.Member) (urls []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for at, id := range a.met {
		if id == m.ID && at.port == clientPort {
			urls = append(urls, at.url)
		}
	}
	for _, url := range m.ClientURLs {
		if at, err := parseClientURL(url, a.clientScheme); err == nil && a.met[at] != m.ID {
			urls = append(urls, at.url)
		}
	}
	return urls
}

func (a *API) reachAt(ctx context.Context, url string, cluster, member joiner.ID) (v3Client, *pb.StatusResponse, error) {
	ctx, cancel := a.bounded(ctx)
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

// detach hands a connection to the caller, who closes it. A Look drops those of a member that does not
// answer, and would so end a long call to it.
func (c *conns) detach(url string) (connection, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, there := c.open[url]
	delete(c.open, url)
	return known, there
}
