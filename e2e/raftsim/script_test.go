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
	seed         uint64 // seeds the network and the election timeouts
	size         int
	token        bool // the hosts bootstrap the cluster with a discovery token
	bootstrapped bool // they have done that before the history begins
	bucket       bool // the token is in a bucket
	relaunched   bool // the hosts that register there first are destroyed while they wait
	group        bool // they have --group, and a token: each host becomes a member, up to joiner.GroupSize
	list         bool // the hosts bootstrap the cluster with a static list of the initial members
	dns          bool // that list comes from DNS, whose answer is incomplete at first
	endpoints    bool // they have another source of members beside the list
	mislisted    bool // one of them has another list at first
	unlisted     bool // a host that is not listed boots too
	unchanged    bool // they may still bootstrap from the list once their cluster runs, as with --bootstrap-when-empty
	redeployed   bool // they have had a cluster from the same list before, of whose disks there are images
	unmaintained bool // maintain does not run, so only systemd's timeout restarts an etcd that has had no leader
	stale        bool // the hosts are configured with the addresses of the original hosts, even if those are gone
	unsized      bool // the hosts have no --cluster-size until an operator gives them one
	tls          bool // the members have certificates, and the liar has none
	lax          bool // etcd's own checks of membership changes are disabled
	timeouts     bool // etcd is a release that closes the streams of a silent peer
	brisk        bool // most of the waiting is left out (brisk.go)
	events       []event
}

// event is a fault, or an action of an operator.
type event struct {
	after time.Duration // the delay after the previous event
	step  int           // if not 0, the event happens at this step of elastic-etcd instead, counted over all hosts from 1
	what  string
	at    int // selects the server, by its index
}

func (e event) String() string {
	when := e.after.String()
	if e.step > 0 {
		when = "#" + strconv.Itoa(e.step)
	}
	return fmt.Sprintf("%s:%s:%d", when, e.what, e.at)
}

// switches returns the boolean options of a script, by their names in its text.
func (s *script) switches() map[string]*bool {
	return map[string]*bool{
		"token": &s.token, "founded": &s.bootstrapped, "bucket": &s.bucket, "relaunched": &s.relaunched,
		"group": &s.group, "list": &s.list, "dns": &s.dns, "endpoints": &s.endpoints, "mislisted": &s.mislisted,
		"unlisted": &s.unlisted, "unchanged": &s.unchanged, "redeployed": &s.redeployed,
		"unmaintained": &s.unmaintained, "stale": &s.stale, "unsized": &s.unsized, "tls": &s.tls, "lax": &s.lax,
		"timeouts": &s.timeouts, "brisk": &s.brisk,
	}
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
	for word := range strings.FieldsSeq(text) {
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

	s.token = s.token || s.group || s.bucket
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

// unabridgedEvery means that one in this many random histories is not brisk.
const unabridgedEvery = 32

// bootstrapTime is about how long hosts take to bootstrap a cluster. The first fault should happen within that time.
const bootstrapTime = 4 * time.Second

// sizes are the cluster sizes from which random scripts choose. Three is the most common.
var sizes = []int{1, 1, 2, 2, 3, 3, 3, 4, 5, 5}

// randomScript returns the script of a seed.
func randomScript(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 2))
	s := script{seed: seed, size: sizes[r.IntN(len(sizes))], token: r.IntN(3) == 0}
	for range 2 + r.IntN(5) {
		s.events = append(s.events, randomEvent(r))
	}

	s.events = append(s.events, event{after: randomPause(r), what: "reconnect"}) // otherwise the last fault would end immediately
	s.tls, s.lax = r.IntN(4) == 0, seed%4 == 3
	s.list = !s.token && r.IntN(6) == 0
	s.stale = !s.token && !s.list && r.IntN(4) == 0
	s.brisk = r.IntN(unabridgedEvery) > 0
	s.unsized = !s.token && r.IntN(4) == 0
	s.bootstrapped = s.token && r.IntN(2) == 0
	s.unchanged = s.list && r.IntN(2) == 0
	s.dns = s.list && seed%3 == 1
	s.endpoints = s.list && seed%5 >= 3
	s.unlisted = s.list && s.size > 2 && seed%2 == 0
	s.mislisted = s.list && seed%7 == 1
	s.timeouts = seed%13 < 6
	s.bucket = s.token && seed%11 < 5
	s.relaunched = s.bucket && !s.bootstrapped && seed%3 == 0
	if s.token && !s.bootstrapped || s.list && !s.unchanged {
		s.events[0].after %= bootstrapTime
	}

	if s.token && seed%5 == 0 {
		s = s.inGroup(r)
	}

	if s.token && seed%7 == 0 {
		return s.withRollback()
	}

	return s
}

func randomEvent(r *rand.Rand) event {
	return event{after: randomPause(r), what: randomEventNames[r.IntN(len(randomEventNames))], at: r.IntN(60 * 60)}
}

// randomPause returns a few seconds, or occasionally enough time for a membership lock to expire.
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

// lastStep returns the last step at which an event happens, or 0 if there is none.
func (s script) lastStep() (last int) {
	for _, e := range s.events {
		last = max(last, e.step)
	}
	return last
}

// without returns the script without event i. The other events still happen at the same times.
func (s script) without(i int) script {
	gone := s.events[i]
	s.events = slices.Delete(slices.Clone(s.events), i, i+1)
	if i < len(s.events) {
		s.events[i].after += gone.after
	}
	return s
}
