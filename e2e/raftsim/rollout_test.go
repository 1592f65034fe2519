package raftsim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

// orders is what a history knows of its orders. Timers run only while there may be one.
type orders struct {
	judge     *rolloutJudge
	commands  []*coordinator
	followers map[string]*host // by the peer URLs of the hosts on which maintain runs
	records   map[string]rollout.Record
	until     time.Time // the timers run, if no command lives
	ticks     bool
}

func (o *orders) live() bool { return slices.ContainsFunc(o.commands, (*coordinator).isRunning) }

// order types restart --all on a host. Some leases outlive their command, as after elections.
func (h *history) order(s *server) {
	h.startTimers()
	c := &coordinator{host: h.host(s.url), judge: h.orders.judge, lease: rollout.OrderTTL}
	if h.event.at/7%2 == 1 {
		c.lease = time.Hour
	}
	yes := h.event.at/14%4 != 3
	h.orders.commands = append(h.orders.commands, c)
	h.c.Go(func() {
		h.note("restart --all on %s: %s", c.policy.Name, c.run(yes))
		c.finished = true
	})
}

// troubledOrder lets the event after an order come in the middle of it. Half of the times, the operator
// then types the command again.
func (h *history) troubledOrder(s *server) {
	h.order(s)
	e := h.event
	kinds := []string{"interrupt", "blackout", "replay", "kill", "cut", "split", "freeze", "disaster", "restore", "order"}
	h.c.Go(func() {
		turns := len(h.orders.judge.written) + e.at/10%12
		h.waitUntil(time.Minute, func() bool { return len(h.orders.judge.written) > turns || !h.orders.live() })
		h.happen(event{what: kinds[e.at%len(kinds)], at: h.c.random.IntN(60 * 60)})
		if e.at/120%2 == 1 {
			h.pause(time.Duration(h.c.random.IntN(5000)) * time.Millisecond)
			h.happen(event{what: "order", at: h.c.random.IntN(60 * 60)})
		}
	})
}

// startTimers lets maintain run on every host, every few seconds.
func (h *history) startTimers() {
	o := &h.orders
	if o.judge == nil {
		o.judge, o.followers, o.records = newRolloutJudge(h.c), map[string]*host{}, map[string]rollout.Record{}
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
				if s.isRunning() && o.followers[s.url] == nil {
					h.followOrder(s.url)
				}
			}
		}
		o.ticks = false
	})
}

func (h *history) followOrder(url string) {
	f := &participant{host: h.host(url), judge: h.orders.judge, records: h.orders.records}
	f.restart = func(s *server) {
		h.end(s.url)
		h.c.Go(func() {
			h.pause(time.Duration(h.c.random.IntN(2000)) * time.Millisecond)
			if h.c.serverAt(url) == s && !s.isRunning() {
				h.boot(url, "restarts")
			}
		})
	}
	h.orders.followers[url] = f.host
	h.c.Go(func() {
		f.runUnlessKilled(func(*host) { f.run() })
		delete(h.orders.followers, url)
	})
}

// interrupt is Ctrl-C for all commands, or kill -9.
func (h *history) interrupt(*server) {
	for _, c := range h.orders.commands {
		if c.interrupted = true; h.event.at/7%2 == 1 {
			c.cancel()
		}
	}
}

// blackout ends etcd, maintain and the commands on a host, which boots again.
func (h *history) blackout(s *server) {
	h.end(s.url)
	h.orders.endOn(s.url)
	h.boot(s.url, "has its power back")
}

func (o *orders) endOn(url string) {
	if f := o.followers[url]; f != nil {
		f.cancel()
	}
	for _, c := range o.commands {
		if c.policy.PeerURLs[0] == url {
			c.cancel()
		}
	}
}

// move lets a host take its record to another address.
func (o *orders) move(from, to string) {
	o.endOn(from)
	if record, has := o.records[from]; has {
		o.records[to] = record
	}
}

// replay writes the values that the key of the order has had once more, one after the other.
func (h *history) replay(s *server) {
	if h.orders.judge == nil || len(h.orders.judge.written) == 0 {
		return
	}
	all, forger := h.orders.judge.written, h.host(s.url)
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

// awaitOperator lets the time pass that a person needs for the commands of a recovery. A host takes a turn
// that it has missed by less (rollout.Host.Next).
func (h *history) awaitOperator() {
	if len(h.orders.followers) > 0 {
		h.pause(11 * time.Second)
	}
}

// TestOrderCompletes: the histories do restart every member, so the rules judge that.
func TestOrderCompletes(t *testing.T) {
	for text, turns := range map[string]int{
		"seed=1 size=1 0s:order:0 60s:reconnect:0":                           1,
		"seed=1 size=5 0s:order:0 90s:reconnect:0":                           5,
		"seed=1 size=3 0s:order:0 8s:interrupt:0 9s:order:1 60s:reconnect:0": 3,
	} {
		h := play(t, parsed(t, text), nil, nil)
		if len(h.faults()) > 0 {
			h.report(t)
		}
		log := strings.Join(h.log, "\n")
		if strings.Count(log, "stops for the rolling restart") != turns || !strings.Contains(log, ": done") {
			t.Errorf("%s: want %d turns and an end:\n%s", text, turns, log)
		}
	}
}
