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

// changer is a server that changes the membership.
type changer interface {
	keeper
	add(ctx context.Context, peerURLs []string, learner bool) error
	remove(ctx context.Context, id joiner.ID) error
	update(ctx context.Context, id joiner.ID, peerURLs []string) error
	promote(ctx context.Context, id joiner.ID) error
	moveLeader(ctx context.Context, to joiner.ID) error
}

// Under has the conditions for a change.
type Under struct {
	// Seen are the members that the decision assumed, for example for the quorum. nil
	// allows any members.
	Seen []joiner.ID
	// Intent must still be ours. It is renewed first. nil means that the cluster cannot
	// store intents: then only the fresh list and etcd's own checks protect the change.
	Intent *joiner.Intent
}

type change struct {
	what    string
	cluster joiner.ID
	avoid   []joiner.ID // members that should not process the change
	under   Under
	within  time.Duration // how old the evidence may be; 0 means windowOfChange
	// open reports from a fresh list whether the change is still needed. It returns an
	// error if the change must not be made.
	open func([]joiner.Member) (bool, error)
	do   func(context.Context, changer) error
}

// Add adds a member with these peer URLs, as a voter or a learner. If a member with
// exactly these URLs exists, Add does nothing.
//
// It takes at most a ProbeTimeout and 15 s (windowOfChange), much less than the
// lifetime of an intent. So no request is sent after the intent has run out. Add does not retry.
func (a *API) Add(ctx context.Context, cluster joiner.ID, peerURLs []string, learner bool, under Under) error {
	return a.carryOut(ctx, change{
		under:   under,
		what:    fmt.Sprintf("add member %q to cluster %s", peerURLs, cluster),
		cluster: cluster,
		open: func(list []joiner.Member) (bool, error) {
			there := slices.ContainsFunc(list, func(m joiner.Member) bool { return identicalURLs(m.PeerURLs, peerURLs) })
			return !there, nil
		},
		do: func(ctx context.Context, c changer) error { return c.add(ctx, peerURLs, learner) },
	})
}

// Remove removes m. It fails if the member has other peer URLs now, or has started or
// answered since it was seen. Removing an absent member is not an error.
func (a *API) Remove(ctx context.Context, cluster joiner.ID, m joiner.Member, under Under) error {
	listens := sync.OnceValue(later(func() bool { return a.listensAgain(ctx, m) }))
	return a.carryOut(ctx, change{
		under:   under,
		what:    fmt.Sprintf("remove member %s from cluster %s", m.ID, cluster),
		cluster: cluster,
		avoid:   []joiner.ID{m.ID},
		within:  windowOfRemoval,
		open: func(list []joiner.Member) (bool, error) {
			now, there := memberOf(list, m.ID)
			switch {
			case there && !identicalURLs(now.PeerURLs, m.PeerURLs):
				return true, fmt.Errorf("its peer URLs are %q now, not %q", now.PeerURLs, m.PeerURLs)
			case there && now.Started() && !m.Started():
				return true, errors.New("it has started meanwhile")
			}
			return there, nil
		},
		do: func(ctx context.Context, c changer) error {
			if a.isBack(m) || listens() {
				return errors.New("it answers again") // the next Look shows who it is
			}
			a.markRemoved(m)
			return c.remove(ctx, m.ID)
		},
	})
}

// Update sets the peer URLs of m. It fails if the member has other URLs than when it
// was seen, or still runs at them on another host. If it has the new URLs already, Update does
// nothing.
func (a *API) Update(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string, under Under) error {
	elsewhere := sync.OnceValue(later(func() string { return a.runsElsewhere(ctx, cluster, m, peerURLs) }))
	return a.carryOut(ctx, change{
		under:   under,
		what:    fmt.Sprintf("update member %s of cluster %s to %q", m.ID, cluster, peerURLs),
		cluster: cluster,
		open: func(list []joiner.Member) (bool, error) {
			now, there := memberOf(list, m.ID)
			switch {
			case !there:
				return true, errors.New("it is not a member any more")
			case identicalURLs(now.PeerURLs, peerURLs):
				return false, nil
			case !identicalURLs(now.PeerURLs, m.PeerURLs):
				return true, fmt.Errorf("its peer URLs are %q now, not %q", now.PeerURLs, m.PeerURLs)
			}
			return true, nil
		},
		do: func(ctx context.Context, c changer) error {
			if at := elsewhere(); at != "" {
				return fmt.Errorf("it also runs at %s, so one of the two hosts has a copy of its data: decide which one to keep, and stop the other one: systemctl stop etcd", at)
			}
			return c.update(ctx, m.ID, peerURLs)
		},
	})
}

// Promote makes the learner m a voter. It does nothing if m is a voter already.
func (a *API) Promote(ctx context.Context, cluster joiner.ID, m joiner.Member, under Under) error {
	return a.carryOut(ctx, change{
		under:   under,
		what:    fmt.Sprintf("promote member %s of cluster %s", m.ID, cluster),
		cluster: cluster,
		avoid:   []joiner.ID{m.ID},
		open: func(list []joiner.Member) (bool, error) {
			now, there := memberOf(list, m.ID)
			if !there {
				return true, errors.New("it is not a member any more")
			}
			return now.Learner, nil
		},
		do: func(ctx context.Context, c changer) error { return c.promote(ctx, m.ID) },
	})
}

// MoveLeader transfers the leadership of a cluster to m. Only the leader accepts this
// request. If m leads already, MoveLeader does nothing.
func (a *API) MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	_, leads, others := a.clientsOf(cluster)
	for ans := range askAll(ctx, append(leads, others...), a.ask) {
		if ans.speaksFor(cluster) != nil || ans.member != ans.leader {
			continue
		}
		if ans.leader == m.ID {
			return nil
		}
		return a.call(ctx, change{do: func(ctx context.Context, c changer) error { return c.moveLeader(ctx, m.ID) }}, ans)
	}
	return fmt.Errorf("move the leadership of cluster %s to member %s: no leader answers", cluster, m.ID)
}

// carryOut makes a change if it is still needed. A failed call may still have
// succeeded: etcd reports "server stopped" if it loses the leader by the change. So the
// member list decides.
func (a *API) carryOut(ctx context.Context, c change) error {
	if err := a.changeAlone(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", c.what, err)
	}
	return nil
}

// changeAlone renews the intent, reads a fresh list and makes the change. The list may be
// read while the intent is renewed: an intent that is still ours was ours all the time
// since its claim.
//
// All of this takes at most windowOfChange. So does the time since the evidence, which the
// decision rests on. The wall clock counts: the timers do not run while the machine is
// suspended.
func (a *API) changeAlone(ctx context.Context, c change) error {
	ctx, cancel := context.WithTimeoutCause(ctx, windowOfChange, fmt.Errorf("it took longer than %s", windowOfChange))
	defer cancel()
	seen := a.lastSeen(c.cluster)
	renewed := later(func() error { return a.renew(ctx, c) })
	now, err := a.stillOpen(ctx, c)
	if unheld := renewed(); err == nil && now != nil {
		err = unheld
	}
	if err != nil || now == nil {
		return err
	}
	return a.changeAt(ctx, c, *now, seen)
}

// changeAt makes the change at a server. A member that believes healthy peers lost refuses
// each change (etcd#14523), so the other members are asked after it.
func (a *API) changeAt(ctx context.Context, c change, at answer, seen time.Time) error {
	for {
		if age := a.wall().Sub(seen); age < 0 || age > cmp.Or(c.within, windowOfChange) {
			return fmt.Errorf("%s have passed since the members were seen: too long to rely on it", age.Round(time.Millisecond))
		}
		err := a.call(ctx, c, at)
		if err == nil {
			return nil
		}
		c.avoid = append(slices.Clip(c.avoid), at.member)
		next, unclear := a.stillOpen(ctx, c)
		switch {
		case next == nil && unclear == nil:
			return nil // it was done
		case next == nil, !errors.Is(err, rpctypes.ErrUnhealthy), slices.Contains(c.avoid, next.member):
			return fmt.Errorf("at %s: %w", at.url, err)
		}
		at = *next
	}
}

// lastSeen returns the date of the last evidence on a cluster, by the wall clock.
func (a *API) lastSeen(cluster joiner.ID) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.believed[cluster].seen
}

// renew renews the intent of a change, if there is one.
func (a *API) renew(ctx context.Context, c change) error {
	if c.under.Intent == nil {
		return nil
	}
	at, err := a.server(ctx, c.cluster)
	if err != nil {
		return err
	}
	return a.keep(ctx, at, func(ctx context.Context, k keeper) error { return k.renew(ctx, *c.under.Intent) })
}

// stillOpen returns the server that can make the change, or nil if the change is not
// needed.
func (a *API) stillOpen(ctx context.Context, c change) (*answer, error) {
	at, err := a.quorumMember(ctx, c.cluster, c.avoid...)
	if err != nil {
		return nil, err
	}
	open, err := c.open(at.list)
	if err != nil || !open {
		return nil, err
	}
	if c.under.Seen != nil && !slices.Equal(idsOf(at.list), slices.Sorted(slices.Values(c.under.Seen))) {
		return nil, errors.New("the members have changed since the decision")
	}
	return &at, nil
}

func idsOf(list []joiner.Member) []joiner.ID {
	ids := make([]joiner.ID, len(list))
	for i, m := range list {
		ids[i] = m.ID
	}
	slices.Sort(ids)
	return ids
}

func (a *API) call(ctx context.Context, c change, at answer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changeTimeout, fmt.Errorf("no answer within %s", changeTimeout))
	defer cancel()
	server, err := a.changer(at)
	if err != nil {
		return err
	}
	return c.do(ctx, server)
}

func (a *API) changer(at answer) (changer, error) {
	if at.api == "v2" {
		return a.v2Client(at.url)
	}
	return a.conns.get(at.url)
}

// server returns the leader as the last Look found it, or else a member with a quorum.
func (a *API) server(ctx context.Context, cluster joiner.ID) (answer, error) {
	a.mu.Lock()
	leads := a.believed[cluster].ofLeader
	a.mu.Unlock()
	for _, ans := range leads {
		if !a.isRemoved(ans.endpoint) {
			return ans, nil
		}
	}
	return a.quorumMember(ctx, cluster)
}

// quorumMember returns the answer of a server with a fresh member list that a quorum
// confirmed. It prefers the leader, then the first witness that answers. It uses a member
// to avoid only if no other answers.
func (a *API) quorumMember(ctx context.Context, cluster joiner.ID, avoid ...joiner.ID) (answer, error) {
	leader, leads, rest := a.clientsOf(cluster)
	others, avoided := a.apart(rest, avoid)
	order := [][]endpoint{leads, others, avoided}
	if slices.Contains(avoid, leader) {
		order = [][]endpoint{others, leads, avoided}
	}
	var errs []error
	for _, some := range order {
		if len(some) == 0 {
			continue
		}
		ans, err := a.firstToSpeak(ctx, cluster, avoid, some)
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

// apart separates the client ports of some members from the others.
func (a *API) apart(list []endpoint, of []joiner.ID) (others, theirs []endpoint) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range list {
		if slices.Contains(of, a.met[c]) {
			theirs = append(theirs, c)
		} else {
			others = append(others, c)
		}
	}
	return others, theirs
}

func (a *API) firstToSpeak(ctx context.Context, cluster joiner.ID, avoid []joiner.ID, clients []endpoint) (answer, error) {
	var fallback *answer
	var errs []error
	for ans := range askAll(ctx, clients, a.askBriefly) {
		switch err := ans.speaksFor(cluster); {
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
	return answer{}, fmt.Errorf("no member of cluster %s with a quorum answers: %w", cluster, joined(errs))
}

// speaksFor returns an error if no quorum of the cluster confirmed the answer.
func (a answer) speaksFor(cluster joiner.ID) error {
	switch {
	case a.err != nil:
		return a.err
	case a.cluster != cluster:
		return fmt.Errorf("%s is in cluster %s", a.url, a.cluster)
	case a.doubt != nil:
		return fmt.Errorf("%s: %w", a.url, a.doubt)
	case !a.proven:
		return fmt.Errorf("%s is a learner", a.url)
	}
	return nil
}

func memberOf(list []joiner.Member, id joiner.ID) (joiner.Member, bool) {
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return m.ID == id })
	if i < 0 {
		return joiner.Member{}, false
	}
	return list[i], true
}

// identicalURLs reports whether two sets of URLs are the same, byte for byte.
func identicalURLs(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
