package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Check replays the log in the simulator. It returns an error for each change, answer and member list that the simulator
// of this etcd version cannot produce in any state that the rest of the trace allows.
func (t Trace) Check() error {
	if len(t.Log) == 0 || t.Log[0].Verb != "found" {
		return errors.New("the log does not begin with the founders")
	}

	a := &audit{Trace: t}
	a.replay()
	a.narrow()
	for i := range a.Log[1:] {
		a.checkEntry(i + 1)
	}

	for _, c := range a.Calls {
		a.checkRefusal(c)
	}

	a.checkLocks()
	return errors.Join(a.violations...)
}

// audit is one run of Trace.Check. It holds the state of the members after each entry of the log. The first entry is
// the bootstrap.
type audit struct {
	Trace
	states     []*Cluster
	failed     []error // why an entry changed nothing
	began      []Span  // state i began at some time of began[i]. The last span marks the end of the trace
	violations []error
}

func (a *audit) reject(format string, args ...any) {
	a.violations = append(a.violations, fmt.Errorf(format, args...))
}

func (a *audit) replay() {
	c := New(a.Version, a.Log[0].N)
	c.Leader = 0
	for i := range c.Members {
		c.Members[i].State = Unstarted
		c.Members[i].Published = false
	}

	a.states, a.failed = []*Cluster{c}, []error{nil}
	for _, entry := range a.Log[1:] {
		c = c.Clone()
		a.failed = append(a.failed, c.commit(entry))
		a.states = append(a.states, c)
	}

	a.began = slices.Repeat([]Span{{0, Forever}}, len(a.states))
	a.began[0] = Span{}
	a.began = append(a.began, Span{Forever, Forever})
}

// commit applies an entry of the log.
func (c *Cluster) commit(entry Change) error {
	if entry.Verb == "publish" {
		if m := c.Member(joiner.ID(entry.N)); m != nil {
			m.Named, m.Published = true, true
		}
		return nil
	}
	_, err := c.apply(entry.change())
	if err != nil && entry.change().what == adds {
		c.lastID++ // the trace also numbers a member whose addition was rejected
	}
	return err
}

// fact is something that was true at some time during a span.
type fact struct {
	Span
	text  string
	holds func(*Cluster) bool
}

func (a *audit) facts() (list []fact) {
	for _, call := range a.Calls {
		if call.Answer == "ok" {
			list = append(list, fact{call.Span, call.name() + " succeeded", func(c *Cluster) bool { return c.shows(call.Change) }})
		}
	}
	for _, l := range filter.Drop(a.Lists, a.isPredicted) {
		text := fmt.Sprintf("host %d got the members %s", l.Host, strings.Join(l.Members, " "))
		list = append(list, fact{l.Span, text, func(c *Cluster) bool { return slices.Equal(c.listing(), l.Members) }})
	}
	return list
}

// isPredicted reports whether a list is an earlier list of the same run, minus a member that the host has removed since. A
// host continues with such a list without observing again (joiner.Run), so it does not notice if a member has published
// its name in the meantime.
func (a *audit) isPredicted(l MemberList) bool {
	return slices.ContainsFunc(a.Calls, func(c Call) bool {
		removed := c.Host == l.Host && c.Verb == "remove" && c.Answer == "ok" && c.To <= l.To
		return removed && slices.ContainsFunc(a.Lists, func(seen MemberList) bool {
			return seen.Host == l.Host && seen.From == l.From && seen.To == c.From && slices.Equal(seen.without(c.N), l.Members)
		})
	})
}

func (l MemberList) without(member int) []string {
	return filter.Drop(l.Members, func(m string) bool { return strings.TrimRight(m, "l*") == fmt.Sprint(member) })
}

func (c Call) name() string {
	return fmt.Sprintf("%s, asked for by host %d at %s s", c.Change, c.Host, c.Span)
}

// listing returns the members as in a MemberList.
func (c *Cluster) listing() (list []string) {
	for _, m := range c.Members {
		text := fmt.Sprint(int(m.ID))
		if m.Learner {
			text += "l"
		}
		if !m.Published {
			text += "*"
		}
		list = append(list, text)
	}
	return list
}

// shows reports whether the member list reflects a change.
func (c *Cluster) shows(change Change) bool {
	switch m := c.Member(joiner.ID(change.N)); change.Verb {
	case "remove":
		return m == nil
	case "promote":
		return m != nil && !m.Learner
	case "update":
		return m != nil && m.PeerURLs[0] == URL(change.Host)
	}
	return c.At([]string{URL(change.Host)}) != nil
}

// narrow narrows down when each state began, and rejects facts that cannot have been true at any possible time.
func (a *audit) narrow() {
	for i, entry := range a.Log[1:] {
		if calls := a.callsFor(entry); len(calls) > 0 {
			a.notBefore(i+1, calls[0].From)
		}
	}

	facts := a.facts()
	for again := true; again; {
		again = false
		facts = slices.DeleteFunc(facts, func(f fact) bool {
			when := a.statesDuring(f.Span, f.holds)
			if len(when) == 0 {
				a.reject("%s: the log has no such state at that time", f.text)
				return true
			}
			again = a.notAfter(when[0], f.To) || again
			again = a.notBefore(when[len(when)-1]+1, f.From) || again
			return false
		})
	}
}

// statesDuring returns the states that are possible at some time during a span, and for which the function holds returns
// true.
func (a *audit) statesDuring(s Span, holds func(*Cluster) bool) (possible []int) {
	for i, c := range a.states {
		if a.began[i].From <= s.To && a.began[i+1].To >= s.From && holds(c) {
			possible = append(possible, i)
		}
	}
	return possible
}

// notBefore records that state i and all later states did not begin before t. It reports whether that is new information.
func (a *audit) notBefore(i int, t time.Duration) (news bool) {
	for ; i < len(a.began) && a.began[i].From < t; i++ {
		a.began[i].From = t
		news = true
	}
	return news
}

// notAfter records that state i and all earlier states did not begin after t. It reports whether that is new information.
func (a *audit) notAfter(i int, t time.Duration) (news bool) {
	for ; i >= 0 && a.began[i].To > t; i-- {
		a.began[i].To = t
		news = true
	}
	return news
}

// callsFor returns the calls that may have caused an entry, the earliest first.
func (a *audit) callsFor(entry Change) (calls []Call) {
	for _, c := range a.Calls {
		if c.Change == entry && c.Answer != "unasked" {
			calls = append(calls, c)
		}
	}
	slices.SortStableFunc(calls, func(a, b Call) int { return cmp.Compare(a.From, b.From) })
	return calls
}

// checkEntry rejects an entry of the log if no call explains it.
func (a *audit) checkEntry(i int) {
	entry := a.Log[i]
	why := "no host asked for it"
	if entry.Verb == "publish" {
		return
	}
	for _, c := range a.callsFor(entry) {
		if why = a.whyNot(i, c); why == "" {
			return
		}
	}
	a.reject("entry %d of the log, %s: %s", i, entry, why)
}

// whyNot returns why a call cannot have caused an entry, or "" if it can.
func (a *audit) whyNot(i int, c Call) string {
	s := Span{c.From, min(c.To, a.began[i].To)}
	succeededTooEarly := c.Answer == "ok" && c.To < a.began[i].From
	if s.To < s.From || succeededTooEarly {
		return "the host asked for it at another time"
	}

	want := Verdict(a.failed[i])
	if c.Answer != "unknown" && c.Answer != "ok" && c.Answer != want {
		return "etcd refused it: " + c.Answer
	}

	when := a.statesDuring(s, func(*Cluster) bool { return true })
	when = slices.DeleteFunc(when, func(k int) bool { return k >= i })
	for _, must := range []struct {
		holds func(*Cluster) bool
		why   string
	}{
		{func(now *Cluster) bool { return now.hasExactly(c.Seen) }, "the members were not those that the host had seen"},
		{func(now *Cluster) bool { return c.Verb != "remove" || !a.wasUp(now, c) }, "the member was up"},
		{func(now *Cluster) bool { return a.canAnswer(now, c, s, want) }, "etcd refuses it in every state that was possible"},
	} {
		if when = slices.DeleteFunc(when, func(k int) bool { return !must.holds(a.states[k]) }); len(when) == 0 {
			return must.why
		}
	}

	return ""
}

func (c *Cluster) hasExactly(ids []int) bool {
	return len(ids) == 0 || slices.EqualFunc(c.Members, ids, func(m Member, id int) bool { return m.ID == joiner.ID(id) })
}

// checkRefusal rejects an answer that etcd would not give in any of the possible states.
func (a *audit) checkRefusal(c Call) {
	switch c.Answer {
	case "ok", "unknown", "unasked", "timeout": // a timeout may be caused by the network
		return
	}
	if len(a.statesDuring(c.Span, func(now *Cluster) bool { return a.canAnswer(now, c, c.Span, c.Answer) })) == 0 {
		a.reject("%s: etcd %s does not answer %q in any state that was possible", c.name(), a.Version, c.Answer)
	}
}

// checkLocks rejects a change that follows a change under a newer membership lock, because two hosts then changed the
// membership simultaneously.
func (a *audit) checkLocks() {
	var last int64
	for i, entry := range a.Log {
		calls := slices.DeleteFunc(a.callsFor(entry), func(c Call) bool { return a.whyNot(i, c) != "" })
		if len(calls) == 0 || slices.ContainsFunc(calls, func(c Call) bool { return c.Lock == 0 }) {
			continue
		}
		newer := slices.DeleteFunc(calls, func(c Call) bool { return c.Lock < last })
		if len(newer) == 0 {
			a.reject("entry %d of the log, %s: it follows a change under a newer intent", i, entry)
			continue
		}
		last = slices.MinFunc(newer, func(a, b Call) int { return cmp.Compare(a.Lock, b.Lock) }).Lock
	}
}
