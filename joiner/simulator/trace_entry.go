package simulator

import (
	"cmp"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// checkEntry rejects an entry of the log if no call explains it.
func (a *audit) checkEntry(i int) {
	entry, why := a.Log[i], "no host asked for it"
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

// checkIntents rejects a change that follows a change under a newer membership lock, because two hosts then changed the
// membership simultaneously.
func (a *audit) checkIntents() {
	var last int64
	for i, entry := range a.Log {
		calls := slices.DeleteFunc(a.callsFor(entry), func(c Call) bool { return a.whyNot(i, c) != "" })
		if len(calls) == 0 || slices.ContainsFunc(calls, func(c Call) bool { return c.Intent == 0 }) {
			continue
		}
		newer := slices.DeleteFunc(calls, func(c Call) bool { return c.Intent < last })
		if len(newer) == 0 {
			a.reject("entry %d of the log, %s: it follows a change under a newer intent", i, entry)
			continue
		}
		last = slices.MinFunc(newer, func(a, b Call) int { return cmp.Compare(a.Intent, b.Intent) }).Intent
	}
}
