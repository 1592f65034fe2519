package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// followTime is how long healthy members may take to follow the leader's log. In
	// one network they take 6 ms in the median and at most 41 ms, with every version.
	// Between continents they take a round trip of 400 ms and a heartbeat.
	followTime = 700 * time.Millisecond
	// firstPoll and longestPoll are the intervals between requests to the leader. Each
	// request pauses it to read its memory statistics.
	firstPoll   = 5 * time.Millisecond
	longestPoll = 100 * time.Millisecond
)

// progress is the leader's view of how far each log is.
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

// evidence is how the logs of one cluster followed an entry. err says why that is not
// known.
type evidence struct {
	progress
	matched map[joiner.ID]time.Time // when the leader first reported the present match
	read    time.Time               // when the leader last reported the progress
	newest  uint64                  // the entry to follow
	err     error
	linear

	alarms map[joiner.ID][]string
	intents
	denial   *joiner.Barred
	silences recorded

	connections connections
}

// gather collects the evidence on a cluster: which logs follow, and which host is
// changing the membership. It asks the URLs in more for the leader's progress too.
func (a *API) gather(ctx context.Context, b belief, more []string) evidence {
	var kept intents
	var reading sync.WaitGroup
	reading.Go(func() {
		kept = a.readIntents(ctx, b.reporters())
		a.checkHold(ctx, b, kept.hold)
	})
	var denial *joiner.Barred
	reading.Go(func() { denial = a.admits(ctx, b.reporters()) })
	var silences recorded
	reading.Go(func() { silences = a.readSilences(ctx, b) })
	var proof linear
	reading.Go(func() { proof = a.askLinear(ctx, b, a.thorough) })
	var connected connections
	reading.Go(func() { connected = a.readConnections(ctx, b.Members) })
	alarms, err := a.alarms(ctx, b)
	e := evidence{err: err}
	if err == nil {
		e = a.follow(ctx, b, more)
	}
	e.alarms = alarms
	reading.Wait()
	if e.linear = proof; e.err != nil && !a.thorough {
		e.linear = a.askLinear(ctx, b, true) // without the leader's word, this shows who takes part
	}
	if keys := a.barred(kept.failed); keys != nil { // also of a user that was admitted earlier
		denial, keys.Intent = keys, true
	}
	e.denial, e.intents, e.silences, e.connections = denial, kept, silences, connected
	return e
}

func (e evidence) following(id joiner.ID) bool { return e.match[id] >= e.newest }

// update takes a new report of the leader.
func (e *evidence) update(p progress, now time.Time) {
	matched := map[joiner.ID]time.Time{}
	for id, match := range p.match {
		if matched[id] = now; e.match[id] == match && !e.read.IsZero() {
			matched[id] = e.matched[id]
		}
	}
	e.progress, e.matched, e.read = p, matched, now
}

// follow asks the leader which logs have the entry that was committed last. It ends
// when all awaited members have it, or after followTime.
func (a *API) follow(ctx context.Context, b belief, more []string) evidence {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	from, p, err := a.findLeader(ctx, b, more)
	if err != nil {
		return evidence{err: err}
	}
	e := evidence{newest: p.commit}
	e.update(p, time.Now())
	// A member without an overdue entry does not follow, however long the probe waits.
	overdue := a.overdue(b.Cluster, p, e.read)
	awaited := slices.DeleteFunc(a.awaited(b.Members), func(m joiner.Member) bool { return p.match[m.ID] < overdue })
	late, stop := context.WithTimeout(ctx, followTime)
	defer stop()
	for wait := firstPoll; !e.all(awaited) && sleep.For(late, wait); wait = min(2*wait, longestPoll) {
		if p, e.err = a.progressAt(ctx, from, b); e.err != nil {
			return e
		}
		e.update(p, time.Now())
	}
	return e
}

// awaited returns the started members whose logs are awaited. It leaves out this host's
// own member unless the Look is thorough. At boot that member is not running, and if it
// is, it answers.
func (a *API) awaited(list []joiner.Member) []joiner.Member {
	return slices.DeleteFunc(slices.Clone(list), func(m joiner.Member) bool {
		own := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(a.own, u) })
		return !m.Started() || own && !a.thorough
	})
}

// commits has what a leader had committed in the last Looks.
type commits struct {
	leader joiner.ID
	term   uint64
	list   []commit
}

type commit struct {
	index uint64
	at    time.Time
}

// overdue returns the newest entry that this leader is known to have committed followTime
// ago. Every healthy member has it by now. After an election it returns zero: a new leader
// does not know the logs of the others at once.
func (a *API) overdue(cluster joiner.ID, p progress, now time.Time) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.commits[cluster]
	if c.leader != p.leader || c.term != p.term {
		c = commits{leader: p.leader, term: p.term}
	}
	c.list = append(c.list, commit{p.commit, now})
	for len(c.list) > 1 && now.Sub(c.list[1].at) >= followTime {
		c.list = c.list[1:]
	}
	a.commits[cluster] = c
	if now.Sub(c.list[0].at) < followTime {
		return 0
	}
	return c.list[0].index
}

// all reports whether all these members follow.
func (e evidence) all(list []joiner.Member) bool {
	return !slices.ContainsFunc(list, func(m joiner.Member) bool { return !e.following(m.ID) })
}

// findLeader asks the leader's client URLs and other likely ones on its hosts. The
// advertised URL may be localhost or may not answer.
func (a *API) findLeader(ctx context.Context, b belief, more []string) (from string, p progress, err error) {
	leader, _ := memberOf(b.Members, b.Leader)
	urls := slices.Concat(a.progressURLs(leader), more)
	for _, ans := range b.ofLeader {
		urls = append(urls, ans.url)
	}
	slices.Sort(urls)
	return a.firstProgress(ctx, b, slices.Compact(urls))
}

// firstProgress asks all URLs in parallel and returns the first valid answer.
func (a *API) firstProgress(ctx context.Context, b belief, urls []string) (from string, p progress, err error) {
	type found struct {
		from string
		progress
		err error
	}
	var errs []error
	for f := range askAll(ctx, urls, func(ctx context.Context, u string) found {
		p, err := a.progressAt(ctx, u, b)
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
	return "", progress{}, joined(errs)
}

// progressAt asks one URL. It accepts only the answer of the believed leader, with
// progress for every listed member.
func (a *API) progressAt(ctx context.Context, base string, b belief) (progress, error) {
	where := base + "/debug/vars"
	r, err := get(ctx, a.client, where)
	if err != nil {
		return progress{}, err
	}
	p, err := parseProgress(r.body)
	if err == nil {
		err = p.fits(b)
	}
	if err != nil {
		return progress{}, fmt.Errorf("GET %s: %w", where, err)
	}
	return p, nil
}

func (p progress) fits(b belief) error {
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
