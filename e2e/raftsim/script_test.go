package raftsim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// script says what happens in a history. The same script gives the same history.
type script struct {
	seed      uint64 // of the network and of the election timeouts
	size      int
	token     bool // the hosts found the cluster, with a discovery token
	founded   bool // they have done that before the history begins
	group     bool // they have --group, and a token: each host becomes a member, up to joiner.GroupSize
	list      bool // the hosts found the cluster, with a list of the founders
	dns       bool // that list comes from DNS, whose answer is incomplete at first
	unchanged bool // their settings still have that list, until the faults end
	stale     bool // the administrator names the first hosts, whichever there are now
	unsized   bool // the hosts have no -cluster-size, until an operator gives them one
	tls       bool // the members have certificates, and the liar has none
	lax       bool // etcd admits every change
	brisk     bool // most of the waiting is left out (brisk.go)
	events    []event
}

// event is a fault, or what an operator does.
type event struct {
	after time.Duration // the event before
	step  int           // or else at this step of the hosts that run elastic-etcd, from 1
	what  string
	at    int // which of the servers, by their number
}

func (e event) String() string {
	when := e.after.String()
	if e.step > 0 {
		when = "#" + strconv.Itoa(e.step)
	}
	return fmt.Sprintf("%s:%s:%d", when, e.what, e.at)
}

// switches returns those of a script by their words.
func (s *script) switches() map[string]*bool {
	return map[string]*bool{"token": &s.token, "founded": &s.founded, "group": &s.group, "list": &s.list, "dns": &s.dns, "unchanged": &s.unchanged, "stale": &s.stale, "unsized": &s.unsized, "tls": &s.tls, "lax": &s.lax, "brisk": &s.brisk}
}

func (s script) String() string {
	words := []string{fmt.Sprintf("seed=%d", s.seed), fmt.Sprintf("size=%d", s.size)}
	switches := s.switches()
	for _, word := range slices.Sorted(maps.Keys(switches)) {
		if *switches[word] {
			words = append(words, word)
		}
	}
	for _, e := range s.events {
		words = append(words, e.String())
	}
	return strings.Join(words, " ")
}

// parseScript parses the text of a script. "seed=7" alone is the random script of that seed.
func parseScript(text string) (s script, err error) {
	for _, word := range strings.Fields(text) {
		switch {
		case strings.HasPrefix(word, "seed="):
			s.seed, err = strconv.ParseUint(word[5:], 10, 64)
		case strings.HasPrefix(word, "size="):
			s.size, err = strconv.Atoi(word[5:])
		case s.switches()[word] != nil:
			*s.switches()[word] = true
		default:
			var e event
			e, err = parseEvent(word)
			s.events = append(s.events, e)
		}
		if err != nil {
			return s, fmt.Errorf("script %q: %q: %w", text, word, err)
		}
	}
	if s.size == 0 {
		return randomScript(s.seed), nil
	}
	s.token = s.token || s.group
	return s, nil
}

func parseEvent(word string) (e event, err error) {
	parts := strings.Split(word, ":")
	if len(parts) != 3 || events[parts[1]] == nil {
		return e, fmt.Errorf("not an event")
	}
	if step, byStep := strings.CutPrefix(parts[0], "#"); byStep {
		e.step, err = strconv.Atoi(step)
	} else {
		e.after, err = time.ParseDuration(parts[0])
	}
	e.what = parts[1]
	if err == nil {
		e.at, err = strconv.Atoi(parts[2])
	}
	return e, err
}

// unabridgedEvery says that one of so many random histories is not brisk.
const unabridgedEvery = 32

// foundingTime is about how long hosts take to found a cluster. A fault should meet them at it.
const foundingTime = 4 * time.Second

// sizes are those of random scripts. Most clusters have three members.
var sizes = []int{1, 1, 2, 2, 3, 3, 3, 4, 5, 5}

// randomScript returns the script of a seed.
func randomScript(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 2))
	s := script{seed: seed, size: sizes[r.IntN(len(sizes))], token: r.IntN(3) == 0}
	for range 2 + r.IntN(5) {
		s.events = append(s.events, randomEvent(r))
	}
	s.events = append(s.events, event{after: randomPause(r), what: "reconnect"}) // or the last fault would end at once
	s.tls, s.lax = r.IntN(4) == 0, seed%4 == 3
	s.list = !s.token && r.IntN(6) == 0
	s.stale = !s.token && !s.list && r.IntN(4) == 0
	s.brisk = r.IntN(unabridgedEvery) > 0
	s.unsized = !s.token && r.IntN(4) == 0
	s.founded = s.token && r.IntN(2) == 0
	s.unchanged = s.list && r.IntN(2) == 0
	s.dns = s.list && seed%3 == 1
	if s.token && !s.founded || s.list && !s.unchanged {
		s.events[0].after %= foundingTime
	}
	if s.token && seed%5 == 0 {
		return s.inGroup(r)
	}
	return s
}

func randomEvent(r *rand.Rand) event {
	return event{after: randomPause(r), what: often[r.IntN(len(often))], at: r.IntN(60 * 60)}
}

// randomPause returns some seconds, or now and then enough for an intent to run out.
func randomPause(r *rand.Rand) time.Duration {
	if r.IntN(50) == 0 {
		return time.Duration(r.IntN(200)) * time.Second
	}
	return time.Duration(r.IntN(6000)) * time.Millisecond
}

// with returns the script with one more event.
func (s script) with(e event) script {
	s.events = append(slices.Clip(s.events), e)
	return s
}

// lastStep returns the last step that an event hits, 0 for none.
func (s script) lastStep() (last int) {
	for _, e := range s.events {
		last = max(last, e.step)
	}
	return last
}

// without returns the script without one event. The others happen when they did.
func (s script) without(i int) script {
	gone := s.events[i]
	s.events = slices.Delete(slices.Clone(s.events), i, i+1)
	if i < len(s.events) {
		s.events[i].after += gone.after
	}
	return s
}
