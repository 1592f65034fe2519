package snapcatalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// site is a production cluster, the other clusters that save beside it, and their one store.
type site struct {
	*testing.T
	random     *rand.Rand
	isBucket   bool // it has signatures, and no retention
	now        time.Time
	clockError time.Duration
	store      Listing
	production *Data
	others     []*Data
	ours       []Entry // what production has saved since it was set up
	want       *Entry  // the newest data of production, if it has saved any
	// mayAsk is set by the events after which a question is justified.
	mayAsk bool
	log    []string
}

func (s *site) newID() TimelineID     { return TimelineID(fmt.Sprintf("%016x", s.random.Uint64())) }
func (s *site) newCluster() joiner.ID { return joiner.ID(s.random.Uint32()) }
func (s *site) clock() time.Time      { return s.now.Add(s.clockError) }

// jump imitates the revision after a restore, which depends on a clock, or does not jump at all.
func (s *site) jump(from int64) int64 { return from + 1 + s.random.Int64N(3)*s.random.Int64N(1000) }

func (s *site) save(d *Data, change func(*Entry)) Entry {
	d.Revision += 1 + s.random.Int64N(20)
	e := Entry{Location: fmt.Sprint("snapshot", len(s.log)), Timeline: d.Timeline, Revision: d.Revision, Time: s.clock()}
	change(&e)
	if !s.isBucket {
		s.prune(e)
	}
	s.store.Entries = append(s.store.Entries, e)
	return e
}

func (s *site) prune(saved Entry) {
	expired := Retention{Saved: saved, Keep: 1 + s.random.IntN(3)}.Expired(s.store.Entries)
	s.store.Entries = slices.DeleteFunc(s.store.Entries, func(e Entry) bool { return contains(expired, e) })
	for _, e := range expired {
		isAsGood := func(other Entry) bool {
			return other.hasSameTimeline(e) && other.isSound() && other.Revision >= e.Revision
		}
		wasLast := e.isSound() && !isAsGood(saved) && !slices.ContainsFunc(s.store.Entries, isAsGood)
		if !e.hasSameTimeline(saved) || wasLast {
			s.Fatalf("retention deletes %s after: %s", e.Location, strings.Join(s.log, ", "))
		}
	}
}

func (s *site) saveProduction() {
	e := s.save(s.production, func(*Entry) {})
	s.ours, s.want = append(s.ours, e), &e
}

// restore restores any snapshot of production.
func (s *site) restore(r Restore) (restored *Data, from Entry) {
	left := filter.Keep(s.ours, func(e Entry) bool { return contains(s.store.Entries, e) })
	if len(left) == 0 {
		return nil, from
	}
	from = left[s.random.IntN(len(left))]
	r.ID, r.Cluster, r.Snapshot, r.Known, r.Now = s.newID(), s.newCluster(), Data{from.Timeline, from.Revision}, s.store, s.clock()
	s.store.Forks = append(s.store.Forks, r.Timeline())
	return &Data{r.Timeline(), s.jump(from.Revision)}, from
}

func (s *site) restoreProduction(r Restore) {
	if restored, from := s.restore(r); restored != nil {
		s.production, s.want = restored, &from
	}
}

type event struct {
	name   string
	mayAsk bool
	do     func(*site)
}

var events = []event{
	{"save", false, (*site).saveProduction},
	{"save", false, (*site).saveProduction},
	{"wrong clock", false, func(s *site) { s.clockError = time.Duration(s.random.IntN(2000)-1000) * time.Hour }},
	{"restore on an old host", false, func(s *site) { s.restoreProduction(Restore{OldData: *s.production}) }},
	{"restore under the token", false, func(s *site) { s.restoreProduction(Restore{OfToken: []joiner.ID{s.production.Timeline.Cluster}}) }},
	{"recovery", false, func(s *site) {
		p := s.production
		s.production = &Data{p.Timeline.Recovered(s.newID(), string(s.newID()), p.Revision, s.clock()), s.jump(p.Revision)}
	}},
	{"stale member saves", false, func(s *site) {
		if s.want != nil && s.want.Timeline.ID == s.production.Timeline.ID {
			s.save(s.production, func(e *Entry) { e.NoQuorum, e.Revision = true, s.want.Revision-1 })
		}
	}},
	{"restore on new hosts", true, func(s *site) { s.restoreProduction(Restore{}) }},
	{"corrupt member saves", true, func(s *site) { s.save(s.production, func(e *Entry) { e.Corrupt = true }) }},
	{"drill", true, func(s *site) {
		if drill, _ := s.restore(Restore{}); drill != nil {
			s.others = append(s.others, drill)
		}
	}},
	{"neighbour", true, func(s *site) {
		if !s.isBucket {
			s.others = append(s.others, &Data{Timeline: Timeline{}.Child(s.newID(), s.newCluster(), "")})
		}
	}},
	{"another cluster saves", true, func(s *site) {
		if len(s.others) > 0 {
			s.save(s.others[s.random.IntN(len(s.others))], func(*Entry) {})
		}
	}},
	{"rotation", true, func(s *site) {
		for i := 0; s.isBucket && i < len(s.store.Entries); i++ {
			s.store.Entries[i].Unverified, s.store.Forks, s.others = "it is signed with a former secret", nil, nil
		}
	}},
	{"new set-up at the same addresses", true, func(s *site) {
		s.production, s.ours, s.want = &Data{Timeline: Timeline{}.Child(s.newID(), 1, "")}, nil, nil
	}},
}

// check asks for the latest snapshot, on a new host and on one with production's data.
func (s *site) check() {
	for _, own := range []Timeline{{}, s.production.Timeline} {
		c := Choose(s.store, Query{Own: own, Now: s.now})
		got, chosen := c.Latest()
		isRight := got.hasSameTimeline(*s.want) && got.Revision == s.want.Revision && got.isSound()
		isWrong, asksNeedlessly := chosen && !isRight, !chosen && !s.mayAsk
		if isWrong || asksNeedlessly {
			s.Fatalf("with data of %q: got %q (%s), want %s, after: %s", own.ID, got.Location, c.Unclear, s.want.Location, strings.Join(s.log, ", "))
		}
	}
}

// TestHistories: the catalog picks the newest data of production or asks, and it asks only with a reason.
func TestHistories(t *testing.T) {
	seeds := uint64(5000)
	if testing.Short() {
		seeds = 1000
	}

	for seed := range seeds {
		s := &site{T: t, random: rand.New(rand.NewPCG(seed, 0)), isBucket: seed%2 == 0, now: day(1), log: []string{fmt.Sprint("seed ", seed)}}
		s.production = &Data{Timeline: Timeline{}.Child(s.newID(), 1, "")}
		possible := filter.Keep(events, func(e event) bool { return !e.mayAsk || s.random.IntN(2) == 0 })
		for range 16 {
			e := possible[s.random.IntN(len(possible))]
			s.now, s.mayAsk, s.log = s.now.Add(time.Hour), s.mayAsk || e.mayAsk, append(s.log, e.name)
			e.do(s)
			if s.want != nil {
				s.check()
			}
		}
	}
}
