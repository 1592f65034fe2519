package remoterestore

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/joiner"
)

// This file plays the steps of two hosts and two operators in random orders, with faults between any two. A step is
// one access to the bucket or the disk, in the order in which package disaster makes them. No member ever answers, as in
// a network partition, so only the bucket can prevent a second cluster.

// version is a version of the request. Nonces, which are numbers here, also name the restored clusters.
type version struct {
	state       State // "" if absent
	host, nonce int
	garbage     bool
}

func (v version) record() Record {
	r := Record{Digest: string(v.state) + strconv.Itoa(v.nonce)}
	if v.garbage {
		r.Invalid = "garbage"
		return r
	}
	r.Request = Request{State: v.state, Host: modelHost(v.host), Nonce: strconv.Itoa(v.nonce)}
	if v.state == Committed {
		r.Cluster = joiner.ID(v.nonce)
	}
	return r
}

func modelHost(i int) Host { return Host{Name: string('a' + rune(i))} }

type modelOffer struct {
	nonce int // 0 if there is none
	after version
}

// The next access of a host or a command.
const (
	readsRequest = iota
	readsHeartbeat
	writes // the version in next, by compare-and-swap
	readsToCommit
	readsBack
	checksHeartbeat
	renames
)

type process struct {
	at         int
	seen, next version
}

type hostState struct {
	process
	offer modelOffer
	data  int  // the cluster on its disk, or 0
	beats bool // its etcd has written a heartbeat
}

type commandState struct {
	process
	first   version
	started bool
}

// oldCluster is the ID of the cluster that the token has bootstrapped.
const oldCluster = 1

type world struct {
	request      version
	former       []version // the earlier requests, for a replay
	formerOffers [2][]modelOffer
	offers       [2]modelOffer
	heartbeat    int // the cluster that has written it last
	alive        bool
	oldRuns      bool
	hosts        [2]hostState
	commands     [2]commandState
	nonces       int // how many were used
}

func (w *world) life() Life {
	h := buckettoken.Heartbeat{Cluster: joiner.ID(w.heartbeat), Exists: true, Verified: true, Age: time.Hour}
	if w.alive {
		h.Age = 0
	}
	return Life{Heartbeat: h}
}

func (w *world) clusters() (n int) {
	for _, exists := range []bool{w.oldRuns, w.hosts[0].data != 0, w.hosts[1].data != 0} {
		if exists {
			n++
		}
	}
	return n
}

func (w *world) swap(p process) {
	if w.request == p.seen {
		w.former, w.request = append(w.former, w.request), p.next
	}
}

func ended(v version, s State) version { return version{state: s, host: v.host, nonce: v.nonce} }

func (w *world) stepHost(i int) {
	h := &w.hosts[i]
	nonce, then := strconv.Itoa(h.offer.nonce), process{}
	switch h.at {
	case readsRequest:
		then = process{at: readsHeartbeat, seen: w.request}
	case readsHeartbeat:
		switch step, _ := DecideHost(HostView{Self: modelHost(i), Nonce: nonce, Record: h.seen.record(), Life: w.life(), Empty: h.data == 0}); step {
		case HostOffer:
			if h.offer.nonce == 0 || h.offer.after != h.seen {
				w.nonces++
				h.offer = modelOffer{w.nonces, h.seen}
			}
			w.offers[i], w.formerOffers[i] = h.offer, append(w.formerOffers[i], h.offer)
		case HostRestore:
			then.at = readsToCommit
		case HostFail:
			then = process{writes, h.seen, ended(h.seen, Failed)}
		case HostFinish:
			then = process{writes, h.seen, ended(h.seen, Done)}
		}
	case writes:
		if w.swap(h.process); h.next.state == Committed {
			then.at = readsToCommit // as after a lost reply, which differs from a conflict only in what the next read finds
		}
	case readsToCommit:
		switch next, err := Commit(w.request.record(), nonce, joiner.ID(h.offer.nonce)); {
		case err != nil:
			h.offer = modelOffer{}
		case next.State == w.request.state:
			then.at = readsBack
		default:
			then = process{writes, w.request, version{state: next.State, host: i, nonce: h.offer.nonce}}
		}
	case readsBack:
		then = process{at: checksHeartbeat, seen: w.request}
	case checksHeartbeat:
		if then.at = renames; CheckBeforePlacing(h.seen.record(), nonce, w.life()) != nil {
			then.at, h.offer = readsRequest, modelOffer{}
		}
	case renames:
		h.data, h.offer = h.offer.nonce, modelOffer{}
	}

	h.process = then
}

// stepCommand lets the command see only the offers of the hosts in visible, because an offer can expire at any time.
func (w *world) stepCommand(i int, visible []int) {
	c := &w.commands[i]
	then := process{}
	switch c.at {
	case readsRequest:
		if !c.started {
			c.first, c.started = w.request, true
		}
		then = process{at: readsHeartbeat, seen: w.request}
	case readsHeartbeat:
		v := CommandView{First: c.first.record().Digest, Record: c.seen.record(), Life: w.life()}
		for _, host := range visible {
			if o := w.offers[host]; o.nonce != 0 {
				v.Offers = append(v.Offers, Offer{Host: modelHost(host), Nonce: strconv.Itoa(o.nonce), After: o.after.record().Digest})
			}
		}
		switch DecideCommand(v).Step {
		case CommandRequest:
			then = process{writes, c.seen, version{state: Requested, host: visible[0], nonce: w.offers[visible[0]].nonce}}
		case CommandWithdraw:
			then = process{writes, c.seen, ended(c.seen, Withdrawn)}
		case CommandDone, CommandFailed, CommandUnknown:
			*c = commandState{} // the operator runs it again
		}
	case writes:
		w.swap(c.process)
	}

	c.process = then
}

// step lets one of the hosts, their etcds, the commands or the clock proceed.
func (w *world) step(actor int, random *rand.Rand) {
	switch i := actor % 2; actor / 2 {
	case 0, 1:
		w.stepHost(i)
	case 2:
		w.stepCommand(i, [][]int{{0}, {0}, {1}, {1}, nil}[random.IntN(5)])
	case 3:
		if h := &w.hosts[i]; h.data != 0 && random.IntN(4) == 0 {
			h.beats, w.heartbeat, w.alive = true, h.data, true
		}
		w.alive = w.alive && (w.oldRuns || w.hosts[0].beats || w.hosts[1].beats)
	}
}

// fault makes something go wrong, if it can, and says what.
func (w *world) fault(random *rand.Rand) string {
	// The limit that docs/internals/trust.md states: from a host's last check to its first heartbeat, only the request protects it.
	isExposed := slices.ContainsFunc(w.hosts[:], func(h hostState) bool {
		return h.at == checksHeartbeat || h.at == renames || (h.data != 0 && !h.beats)
	})

	switch kind, i := random.IntN(9), random.IntN(2); {
	case kind == 0:
		w.hosts[i].process, w.hosts[i].offer = process{}, modelOffer{}
		return "a host crashes, or gives up after an error"
	case kind == 1:
		w.hosts[i] = hostState{}
		return "a host is replaced by one with its name"
	case kind == 2:
		w.commands[i] = commandState{}
		return "a command is interrupted, and run again"
	case kind == 3 && w.request.garbage:
		w.hosts, w.nonces = [2]hostState{}, w.nonces+1
		w.swap(process{seen: w.request, next: version{state: Withdrawn, nonce: w.nonces}})
		return "the operator replaces all hosts, and withdraws"
	case kind == 3 && w.request.record().IsOpen():
		if MayHaveData(w.request.record(), w.life()) {
			w.hosts[w.request.host] = hostState{}
		}
		w.swap(process{seen: w.request, next: ended(w.request, Withdrawn)})
		return "the operator withdraws, and destroys the host if asked to"
	case kind == 4 && random.IntN(3) == 0:
		w.nonces++
		w.request = version{garbage: true, nonce: w.nonces}
		return "the request is overwritten with garbage"
	case kind == 5 && !isExposed && len(w.former) > 0:
		w.request = w.former[random.IntN(len(w.former))]
		return "an earlier request is replayed, or the request is deleted"
	case kind == 6 && len(w.formerOffers[i]) > 0:
		w.offers[i] = w.formerOffers[i][random.IntN(len(w.formerOffers[i]))]
		return "an earlier offer is replayed"
	case kind == 7 && w.oldRuns:
		w.oldRuns = false
		return "the old member is destroyed"
	case kind == 8 && w.clusters() == 0 && !slices.ContainsFunc(w.hosts[:], func(h hostState) bool { return h.at == renames }):
		w.oldRuns, w.heartbeat, w.alive = true, oldCluster, true
		return "an old member comes back"
	}

	return "nothing"
}

func TestAtMostOneCluster(t *testing.T) {
	const histories, bursts = 5000, 150
	restoredTwice := 0
	for seed := range uint64(histories) {
		random := rand.New(rand.NewPCG(seed, 0))
		w, served := &world{heartbeat: oldCluster, nonces: oldCluster}, map[int]bool{}
		var faults []string
		for range bursts {
			if random.IntN(8) == 0 {
				faults = append(faults, w.fault(random))
			}
			actor := random.IntN(8)
			for range 1 + random.IntN(4) {
				w.step(actor, random)
			}
			if w.clusters() > 1 {
				t.Fatalf("seed %d: two clusters exist after the faults %q:\n%+v", seed, faults, w)
			}
			if w.request.state == Done {
				served[w.request.nonce] = true
			}
		}
		if len(served) > 1 {
			restoredTwice++
		}
	}

	if t.Logf("%d of %d histories have restored after a second disaster", restoredTwice, histories); restoredTwice == 0 {
		t.Error("the histories are too short")
	}
}
