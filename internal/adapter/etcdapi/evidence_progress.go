package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// catchUpTime is how long a healthy member may take to replicate an entry of the leader's log. Within one
	// network, every etcd version takes 6 ms in the median and at most 41 ms. Between continents, it takes a
	// round trip of 400 ms plus a heartbeat interval.
	catchUpTime = 700 * time.Millisecond
	// shortestWait and longestWait are the shortest and longest interval between two requests to the leader. The
	// interval grows because each request briefly pauses the leader, which collects memory statistics for the
	// response.
	shortestWait = 5 * time.Millisecond
	longestWait  = 100 * time.Millisecond
)

// progress is the leader's view of how far each member has replicated the log.
type progress struct {
	leader joiner.ID
	term   uint64
	commit uint64
	match  map[joiner.ID]uint64
	// receiving are the members to which a snapshot is being sent.
	receiving map[joiner.ID]bool
}

// parseProgress parses raft.status in the body of /debug/vars. It is the same from etcd
// 2.3 to 3.7, except for the names of states. Only a leader knows the progress of the
// others.
func parseProgress(body []byte) (progress, error) {
	var vars struct {
		Status *struct {
			ID, Lead     joiner.ID
			Term, Commit uint64
			Progress     map[joiner.ID]struct {
				Match uint64
				State string // StateSnapshot, in 2.3 ProgressStateSnapshot
			}
		} `json:"raft.status"`
	}
	if err := json.Unmarshal(body, &vars); err != nil {
		return progress{}, err
	}

	s := vars.Status
	switch {
	case s == nil:
		return progress{}, errors.New("no raft.status in it")
	case s.Lead != s.ID || len(s.Progress) == 0:
		return progress{}, fmt.Errorf("member %s is not the leader", s.ID)
	}

	p := progress{leader: s.ID, term: s.Term, commit: s.Commit, match: map[joiner.ID]uint64{}, receiving: map[joiner.ID]bool{}}
	for id, of := range s.Progress {
		p.match[id], p.receiving[id] = of.Match, strings.HasSuffix(of.State, "StateSnapshot")
	}

	return p, nil
}

func (e evidence) caughtUp(id joiner.ID) bool { return e.match[id] >= e.targetIndex }

func (e *evidence) update(p progress, now time.Time) {
	matched := map[joiner.ID]time.Time{}
	for id, match := range p.match {
		matched[id] = now
		if e.match[id] == match && !e.reportedAt.IsZero() {
			matched[id] = e.matchedAt[id]
		}
	}
	e.progress = p
	e.matchedAt = matched
	e.reportedAt = now
}

// progressReader asks the leader how far the members have replicated the log.
type progressReader struct {
	thorough bool
	addrs    *addressRules
	cache    *cache
	conns    *conns
}

// awaitCatchUp asks the leader which members have the most recently committed entry. It polls until all
// awaited members have it, for at most catchUpTime.
func (pr *progressReader) awaitCatchUp(ctx context.Context, b acceptedList, extraURLs []string) evidence {
	ctx, cancel := pr.conns.withProbeTimeout(ctx)
	defer cancel()
	from, p, err := pr.findLeader(ctx, b, extraURLs)
	if err != nil {
		return evidence{err: err}
	}

	e := evidence{targetIndex: p.commit}
	e.update(p, time.Now())
	// Do not wait for a member that lacks an overdue entry: it is lagging, however long the poll waits.
	overdue := pr.cache.overdueIndex(b.Cluster, p, e.reportedAt)
	awaited := slices.DeleteFunc(pr.membersToAwait(b.Members), func(m joiner.Member) bool { return p.match[m.ID] < overdue })
	catchUpCtx, stop := context.WithTimeout(ctx, catchUpTime)
	defer stop()
	for wait := shortestWait; !e.allCaughtUp(awaited); wait = min(2*wait, longestWait) {
		if waited := sleep.For(catchUpCtx, wait); !waited {
			break
		}
		if p, e.err = pr.progressAt(ctx, from, b); e.err != nil {
			return e
		}
		e.update(p, time.Now())
	}

	return e
}

// membersToAwait returns the members that a poll waits for until they have caught up. These are all members that
// have started. Unless the poll is thorough, it leaves out this host's own member: either that member is
// not running, as at boot, or it answers this host directly.
func (pr *progressReader) membersToAwait(list []joiner.Member) []joiner.Member {
	return filter.Drop(list, func(m joiner.Member) bool {
		own := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(pr.addrs.ownPeerURLs, u) })
		skipOwn := own && !pr.thorough
		return !m.Started() || skipOwn
	})
}

// commits has the commit indexes that one leader reported in recent polls.
type commits struct {
	leader joiner.ID
	term   uint64
	list   []commit
}

type commit struct {
	index uint64
	at    time.Time
}

// overdueIndex returns the index of the newest entry that this leader is known to have committed at least
// catchUpTime ago. Every healthy member has that entry by now. After an election it returns zero, because a
// new leader does not immediately know the progress of the others.
func (c *cache) overdueIndex(cluster joiner.ID, p progress, now time.Time) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.commits[cluster]
	if known.leader != p.leader || known.term != p.term {
		known = commits{leader: p.leader, term: p.term}
	}

	known.list = append(known.list, commit{p.commit, now})
	for len(known.list) > 1 && now.Sub(known.list[1].at) >= catchUpTime {
		known.list = known.list[1:]
	}

	c.commits[cluster] = known
	if now.Sub(known.list[0].at) < catchUpTime {
		return 0
	}

	return known.list[0].index
}

func (e evidence) allCaughtUp(list []joiner.Member) bool {
	return !slices.ContainsFunc(list, func(m joiner.Member) bool { return !e.caughtUp(m.ID) })
}

// findLeader asks the leader for its progress. It tries the leader's client URLs and other likely URLs on
// its hosts, because the advertised URL may be localhost or may not answer. The first valid answer wins.
func (pr *progressReader) findLeader(ctx context.Context, b acceptedList, extraURLs []string) (from string, p progress, err error) {
	leader, _ := memberOf(b.Members, b.Leader)
	urls := slices.Concat(pr.addrs.usableClientURLs(leader), extraURLs)
	for _, ans := range b.leaderAnswers {
		urls = append(urls, ans.url)
	}

	slices.Sort(urls)
	type found struct {
		from string
		progress
		err error
	}
	var errs []error
	for f := range askAll(ctx, slices.Compact(urls), func(ctx context.Context, u string) found {
		p, err := pr.progressAt(ctx, u, b)
		return found{u, p, err}
	}) {
		if f.err == nil {
			return f.from, f.progress, nil
		}
		errs = append(errs, f.err)
	}

	if len(errs) == 0 {
		errs = append(errs, fmt.Errorf("the leader, member %s, has no usable client URL", b.Leader))
	}

	return "", progress{}, joinErrors(errs)
}

// progressAt asks one URL for the progress. It accepts the answer only if it comes from the leader of the
// accepted member list, and covers every listed member.
func (pr *progressReader) progressAt(ctx context.Context, base string, b acceptedList) (progress, error) {
	where := base + "/debug/vars"
	r, err := get(ctx, pr.conns.client, where)
	if err != nil {
		return progress{}, err
	}

	p, err := parseProgress(r.body)
	if err == nil {
		err = p.checkMatches(b)
	}

	if err != nil {
		return progress{}, fmt.Errorf("GET %s: %w", where, err)
	}

	return p, nil
}

func (p progress) checkMatches(b acceptedList) error {
	switch {
	case p.leader != b.Leader:
		return fmt.Errorf("member %s leads, not %s", p.leader, b.Leader)
	case p.term != b.Term && b.Term != 0: // etcd 2.3 does not report its term
		return fmt.Errorf("member %s leads in term %d, not in term %d", p.leader, p.term, b.Term)
	}
	for _, m := range b.Members {
		if _, known := p.match[m.ID]; !known {
			return fmt.Errorf("the leader does not know member %s", m.ID)
		}
	}
	return nil
}
