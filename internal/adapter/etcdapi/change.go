package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/joiner"
)

// Under holds the preconditions under which a membership change may be made.
type Under struct {
	// Seen lists the members that the caller saw when it decided on the change, and from which it
	// calculated the quorum. The change fails if the cluster has other members now. nil disables this
	// check.
	Seen []joiner.ID
	// Lock is the membership lock, which this host must still hold. It is renewed before the change. nil
	// means that the cluster cannot store the lock. In that case only the fresh member list and etcd's own
	// checks protect the change.
	Lock *joiner.Lock
}

type change struct {
	what           string
	cluster        joiner.ID
	avoid          []joiner.ID // members that should not process the change
	under          Under
	maxEvidenceAge time.Duration // the maximum age of the evidence; 0 means changeWindow
	// isNeeded reports, given a fresh member list, whether the change is still needed. It returns an error if
	// the change must not be made.
	isNeeded func([]joiner.Member) (bool, error)
	do       func(context.Context, memberClient) error
}

// Add adds a member with these peer URLs, as a voter or a learner. If a member with exactly these URLs
// exists, Add does nothing.
//
// It takes at most one ProbeTimeout plus 15 s (changeWindow), which is much less than the TTL of the
// membership lock. So no request is sent after the lock has expired. Add does not retry.
func (a *API) Add(ctx context.Context, cluster joiner.ID, peerURLs []string, learner bool, under Under) error {
	return a.changer.execute(ctx, change{
		under:   under,
		what:    fmt.Sprintf("add member %q to cluster %s", peerURLs, cluster),
		cluster: cluster,
		isNeeded: func(list []joiner.Member) (bool, error) {
			exists := slices.ContainsFunc(list, func(m joiner.Member) bool { return identicalURLs(m.PeerURLs, peerURLs) })
			return !exists, nil
		},
		do: func(ctx context.Context, c memberClient) error { return c.add(ctx, peerURLs, learner) },
	})
}

// Remove removes m. It fails if, since the member was last observed, its peer URLs have changed, it has
// started, or it has answered. Removing a member that is already gone is not an error.
func (a *API) Remove(ctx context.Context, cluster joiner.ID, m joiner.Member, under Under) error {
	listens := sync.OnceValue(async(func() bool { return a.prober.listensAgain(ctx, m) }))
	return a.changer.execute(ctx, change{
		under:          under,
		what:           fmt.Sprintf("remove member %s from cluster %s", m.ID, cluster),
		cluster:        cluster,
		avoid:          []joiner.ID{m.ID},
		maxEvidenceAge: removalWindow,
		isNeeded: func(list []joiner.Member) (bool, error) {
			current, listed := memberOf(list, m.ID)
			switch {
			case listed && !identicalURLs(current.PeerURLs, m.PeerURLs):
				return true, fmt.Errorf("its peer URLs are %q now, not %q", current.PeerURLs, m.PeerURLs)
			case listed && current.Started() && !m.Started():
				return true, errors.New("it has started in the meantime")
			}
			return listed, nil
		},
		do: func(ctx context.Context, c memberClient) error {
			if a.cache.isBack(m) || listens() {
				return errors.New("it is responding again") // the next Look identifies the server
			}
			a.cache.markRemoved(m)
			return c.remove(ctx, m.ID)
		},
	})
}

// Update sets the peer URLs of m. It fails if the member's URLs have changed since it was observed, or if
// it still runs at its old URLs on another host. If it has the new URLs already, Update does nothing.
func (a *API) Update(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string, under Under) error {
	elsewhere := sync.OnceValue(async(func() string { return a.prober.runsElsewhere(ctx, cluster, m, peerURLs) }))
	return a.changer.execute(ctx, change{
		under:   under,
		what:    fmt.Sprintf("update member %s of cluster %s to %q", m.ID, cluster, peerURLs),
		cluster: cluster,
		isNeeded: func(list []joiner.Member) (bool, error) {
			current, listed := memberOf(list, m.ID)
			switch {
			case !listed:
				return true, errors.New("it is not a member any more")
			case identicalURLs(current.PeerURLs, peerURLs):
				return false, nil
			case !identicalURLs(current.PeerURLs, m.PeerURLs):
				return true, fmt.Errorf("its peer URLs are %q now, not %q", current.PeerURLs, m.PeerURLs)
			}
			return true, nil
		},
		do: func(ctx context.Context, c memberClient) error {
			if at := elsewhere(); at != "" {
				return fmt.Errorf("it also runs at %s, so one of the two hosts has a copy of its data: "+
					"decide which host to keep, and stop etcd on the other: systemctl stop etcd", at)
			}
			return c.update(ctx, m.ID, peerURLs)
		},
	})
}

// Promote makes the learner m a voter. It does nothing if m is a voter already.
func (a *API) Promote(ctx context.Context, cluster joiner.ID, m joiner.Member, under Under) error {
	return a.changer.execute(ctx, change{
		under:   under,
		what:    fmt.Sprintf("promote member %s of cluster %s", m.ID, cluster),
		cluster: cluster,
		avoid:   []joiner.ID{m.ID},
		isNeeded: func(list []joiner.Member) (bool, error) {
			current, listed := memberOf(list, m.ID)
			if !listed {
				return true, errors.New("it is not a member any more")
			}
			return current.Learner, nil
		},
		do: func(ctx context.Context, c memberClient) error { return c.promote(ctx, m.ID) },
	})
}

// MoveLeader transfers the leadership of a cluster to m. It sends the request to the leader, because no
// other member accepts it. If m is the leader already, MoveLeader does nothing.
func (a *API) MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	_, leaderPorts, others := a.cache.clientsOf(cluster)
	for ans := range askAll(ctx, append(leaderPorts, others...), a.prober.ask) {
		if ans.checkQuorum(cluster) != nil || ans.member != ans.leader {
			continue
		}
		if ans.leader == m.ID {
			return nil
		}
		return a.conns.withMemberClient(ctx, ans, func(ctx context.Context, c memberClient) error { return c.moveLeader(ctx, m.ID) })
	}
	return fmt.Errorf("move the leadership of cluster %s to member %s: no leader answers", cluster, m.ID)
}

// changer makes membership changes, after checking their preconditions.
type changer struct {
	cache  *cache
	conns  *conns
	router *router
}

// execute makes a change if it is still needed. A call that returns an error may still have taken effect:
// for example, etcd reports "server stopped" if the cluster loses its leader because of the change. So
// after an error, the member list decides whether the change succeeded.
func (ch *changer) execute(ctx context.Context, c change) error {
	if err := ch.changeUnderLock(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", c.what, err)
	}
	return nil
}

// changeUnderLock renews the membership lock, reads a fresh member list and makes the change. The first two
// steps can run in parallel: a successful renewal proves that this host has held the lock without
// interruption, and so also while the list was read.
//
// All of this must finish within changeWindow, and the poll on which the change is based must not be older
// than changeWindow either. The age is measured by the wall clock, because timers do not run while the
// machine is suspended.
func (ch *changer) changeUnderLock(ctx context.Context, c change) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changeWindow, fmt.Errorf("it took longer than %s", changeWindow))
	defer cancel()
	observedAt := ch.cache.lastAccepted(c.cluster).observedAt
	renewed := async(func() error { return ch.renewLock(ctx, c) })
	server, err := ch.serverIfNeeded(ctx, c)
	if unheld := renewed(); err == nil && server != nil {
		err = unheld
	}
	if err != nil || server == nil {
		return err
	}
	return ch.changeAt(ctx, c, *server, observedAt)
}

// changeAt sends the change to one server. A member that wrongly considers healthy peers disconnected
// rejects every change (etcd#14523), so after such a rejection the other members are tried. The parameter
// observedAt is the time of the poll on which the change is based.
func (ch *changer) changeAt(ctx context.Context, c change, at answer, observedAt time.Time) error {
	for {
		if age := ch.cache.wallClock().Sub(observedAt); age < 0 || age > cmp.Or(c.maxEvidenceAge, changeWindow) {
			return fmt.Errorf("%s have passed since the members were seen, which is too long to base a change on", age.Round(time.Millisecond))
		}
		err := ch.conns.withMemberClient(ctx, at, c.do)
		if err == nil {
			return nil
		}
		c.avoid = append(slices.Clip(c.avoid), at.member)
		next, listErr := ch.serverIfNeeded(ctx, c)
		switch {
		case next == nil && listErr == nil:
			return nil // the change took effect despite the error
		case next == nil, !errors.Is(err, rpctypes.ErrUnhealthy), slices.Contains(c.avoid, next.member):
			return fmt.Errorf("at %s: %w", at.url, err)
		}
		at = *next
	}
}

func (ch *changer) renewLock(ctx context.Context, c change) error {
	if c.under.Lock == nil {
		return nil
	}
	at, err := ch.router.preferredServer(ctx, c.cluster)
	if err != nil {
		return err
	}
	return ch.conns.withMemberClient(ctx, at, func(ctx context.Context, k memberClient) error { return k.renew(ctx, *c.under.Lock) })
}

// serverIfNeeded returns a server that can make the change, or nil if the change is not needed.
func (ch *changer) serverIfNeeded(ctx context.Context, c change) (*answer, error) {
	at, err := ch.router.quorumMember(ctx, c.cluster, c.avoid...)
	if err != nil {
		return nil, err
	}
	stillNeeded, err := c.isNeeded(at.list)
	if err != nil || !stillNeeded {
		return nil, err
	}
	if c.under.Seen != nil && !slices.Equal(idsOf(at.list), slices.Sorted(slices.Values(c.under.Seen))) {
		return nil, errors.New("the members have changed since the decision")
	}
	return &at, nil
}
