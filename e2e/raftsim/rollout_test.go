package raftsim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

// rollouts is the state of the rolling operations in a history. The maintenance timers are simulated only while such an
// operation may be in progress.
type rollouts struct {
	judge        *rolloutJudge
	commands     []*coordinator
	participants map[string]*host // the hosts on which maintain is running, by peer URL
	records      map[string]rollout.Record
	until        time.Time // when the timers stop, unless a command is still running
	ticks        bool
}

func (o *rollouts) live() bool { return slices.ContainsFunc(o.commands, (*coordinator).isRunning) }

// startRollout runs "restart --all" on a host. Sometimes the lease outlives the command, as it can after elections.
func (h *history) startRollout(s *server) {
	h.startTimers()
	c := &coordinator{host: h.host(s.url), judge: h.rollouts.judge, lease: rollout.OrderTTL}
	if h.event.at/7%2 == 1 {
		c.lease = time.Hour
	}
	yes := h.event.at/14%4 != 3
	h.rollouts.commands = append(h.rollouts.commands, c)
	h.c.Go(func() {
		h.logf("restart --all on %s: %s", c.policy.Name, c.run(yes))
		c.finished = true
	})
}

// disturbRollout starts a rolling restart, and triggers another event in the middle of it. In half of the cases, the
// operator then runs the command again.
func (h *history) disturbRollout(s *server) {
	h.startRollout(s)
	e := h.event
	kinds := []string{"interrupt", "blackout", "replay", "kill", "cut", "split", "freeze", "disaster", "restore", "order"}
	h.c.Go(func() {
		writes := len(h.rollouts.judge.written) + e.at/10%12
		h.waitUntil(time.Minute, func() bool { return len(h.rollouts.judge.written) > writes || !h.rollouts.live() })
		h.happen(event{what: kinds[e.at%len(kinds)], at: h.c.random.IntN(60 * 60)})
		if e.at/120%2 == 1 {
			h.pause(time.Duration(h.c.random.IntN(5000)) * time.Millisecond)
			h.happen(event{what: "order", at: h.c.random.IntN(60 * 60)})
		}
	})
}

// startTimers lets maintain run on every host, every few seconds.
func (h *history) startTimers() {
	o := &h.rollouts
	if o.judge == nil {
		o.judge, o.participants, o.records = newRolloutJudge(h.c), map[string]*host{}, map[string]rollout.Record{}
	}

	if o.until = h.c.now.Add(5 * time.Second); o.ticks {
		return
	}

	o.ticks = true
	h.c.Go(func() {
		for ; h.ctx.Err() == nil && h.c.now.Before(o.until); h.pause(time.Duration(500+h.c.random.IntN(2000)) * time.Millisecond) {
			if o.live() {
				o.until = h.c.now.Add(5 * time.Second)
			}
			for _, s := range h.c.servers {
				if s.isRunning() && o.participants[s.url] == nil {
					h.startParticipant(s.url)
				}
			}
		}
		o.ticks = false
	})
}

func (h *history) startParticipant(url string) {
	f := &participant{host: h.host(url), judge: h.rollouts.judge, records: h.rollouts.records}
	f.restart = func(s *server) {
		h.stopEtcd(s.url)
		h.c.Go(func() {
			h.pause(time.Duration(h.c.random.IntN(2000)) * time.Millisecond)
			if h.c.serverAt(url) == s && !s.isRunning() {
				h.boot(url, "restarts")
			}
		})
	}

	h.rollouts.participants[url] = f.host
	h.c.Go(func() {
		f.runUnlessKilled(func(*host) { f.run() })
		delete(h.rollouts.participants, url)
	})
}

// interrupt stops all "restart --all" commands, with Ctrl-C or with kill -9.
func (h *history) interrupt(*server) {
	for _, c := range h.rollouts.commands {
		if c.interrupted = true; h.event.at/7%2 == 1 {
			c.cancel()
		}
	}
}

// blackout simulates a power failure: it kills etcd, maintain and the commands on a host, which then boots again.
func (h *history) blackout(s *server) {
	h.stopEtcd(s.url)
	h.rollouts.cancelOn(s.url)
	h.boot(s.url, "has its power back")
}

func (o *rollouts) cancelOn(url string) {
	if f := o.participants[url]; f != nil {
		f.cancel()
	}
	for _, c := range o.commands {
		if c.policy.PeerURLs[0] == url {
			c.cancel()
		}
	}
}

// move transfers a host's record of rolling operations to its new address.
func (o *rollouts) move(from, to string) {
	o.cancelOn(from)
	if record, has := o.records[from]; has {
		o.records[to] = record
	}
}

// replay simulates a replay attack: it writes earlier values of the request key again, one after the other.
func (h *history) replay(s *server) {
	if h.rollouts.judge == nil || len(h.rollouts.judge.written) == 0 {
		return
	}

	all, forger := h.rollouts.judge.written, h.host(s.url)
	all = all[h.event.at/7%len(all):]
	h.c.Go(func() {
		for _, sealed := range all[:min(len(all), 20)] {
			h.startTimers()
			expires := h.c.now.Add(time.Hour)
			_ = forger.write(func(k *keys) error { k.putRequest(sealed, expires); return nil })
			forger.pause(2 * rolloutPollInterval)
		}
	})
}

// awaitOperator waits for the time that a person needs to run the commands of a recovery. A host that has lost contact
// for a shorter time would still act on a permit to restart (rollout.Host.Next).
func (h *history) awaitOperator() {
	if len(h.rollouts.participants) > 0 {
		h.pause(11 * time.Second)
	}
}

// TestRolloutCompletes checks that a rolling restart in a history really does restart every member. Otherwise the
// safety rules would have nothing to check.
func TestRolloutCompletes(t *testing.T) {
	for text, restarts := range map[string]int{
		"seed=1 size=1 0s:order:0 60s:reconnect:0":                           1,
		"seed=1 size=5 0s:order:0 90s:reconnect:0":                           5,
		"seed=1 size=3 0s:order:0 8s:interrupt:0 9s:order:1 60s:reconnect:0": 3,
	} {
		h := play(t, parsed(t, text), nil, nil)
		if len(h.violations()) > 0 {
			h.report(t)
		}
		log := strings.Join(h.log, "\n")
		if strings.Count(log, "stops for the rolling restart") != restarts || !strings.Contains(log, ": done") {
			t.Errorf("%s: want %d restarts and a completed command:\n%s", text, restarts, log)
		}
	}
}
