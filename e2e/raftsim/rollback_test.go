package raftsim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// rollBack restores the discovery service from a backup that has only the first registrations, or none. Within some
// seconds, maintain runs on one host, and then on further hosts until it has run on a member that reaches the service.
func (h *history) rollBack(*server) {
	r := h.c.registry
	if !h.token || h.recovering || !slices.ContainsFunc(h.c.servers, (*server).knowsStartedMember) {
		return
	}

	var unnoticedFor time.Duration
	if h.bucket {
		unnoticedFor = h.damageBucket()
	} else {
		r.entries = slices.Clone(r.entries[:h.event.at%(len(r.entries)+1)])
	}

	r.rolledBack, r.awaitsMaintain = true, true
	h.logf("the token has %d registrations left", len(r.entries))
	h.c.Go(func() {
		if unnoticedFor > 0 {
			h.pause(unnoticedFor)
		}
		for r.awaitsMaintain && h.ctx.Err() == nil {
			h.pause(time.Duration(h.c.random.IntN(4000)) * time.Millisecond)
			if s := h.c.randomServer(); s != nil {
				h.maintainToken(s)
			}
		}
	})
}

// maintainToken runs maintain on a host, and notes whether the token should be repaired afterwards.
func (h *history) maintainToken(s *server) {
	r, lastEvent := h.c.registry, h.c.lastEvent
	isAble := func() bool {
		isMember := s.self() != nil && !s.former() && s.cluster == h.c.cluster
		return s.isRunning() && isMember && s.knowsStartedMember() && !r.down && h.c.troubles[s.url].name == ""
	}
	if !isAble() {
		return
	}
	h.host(s.url).maintain()
	if isAble() && h.c.lastEvent.Equal(lastEvent) {
		r.awaitsMaintain = false
	}
}

func (s *server) knowsStartedMember() bool {
	return slices.ContainsFunc(s.memberList(), joiner.Member.Started)
}

// refresh boots as many new hosts as the token has slots. Sometimes they have an earlier release.
func (h *history) refresh(*server) {
	for range h.script.size {
		if h.event.at%4 == 3 && !h.bucket {
			h.setTrouble(URL(h.hosts+1), earlierRelease)
		}
		h.boot(h.addHost(), "is a spare")
	}
}

// earlierRelease is the trouble of a host that takes placeholders for ordinary registrations.
var earlierRelease = trouble{name: "an earlier release", observation: func(o *joiner.Observation) {
	o.Discovery.Entries = slices.Clone(o.Discovery.Entries)
	for i, e := range o.Discovery.Entries {
		if _, is := e.PlaceholderOf(); is {
			o.Discovery.Entries[i].Value = "unknown-" + e.Value
		}
	}
}}

// withRollback adds a restore of the discovery service to a random script, followed by new hosts.
func (s script) withRollback() script {
	i := int(s.seed/7) % len(s.events)
	next := s.events[i]
	s.events = slices.Insert(s.events, i, event{after: bootstrapTime, what: "rollback", at: int(s.seed / 49 % 60)}, event{after: next.after, what: "refresh", at: next.at})
	return s
}

// TestRollback restores a backup from each moment of a cluster's life. New hosts boot before or after the repair, and
// the judge checks that they bootstrap no second cluster. In a group, they must all join.
func TestRollback(t *testing.T) {
	for name, before := range map[string]string{
		"the initial members run":  "group founded tls 5s",
		"they have been replaced":  "group founded 0s:replace:0 40s:replace:0 40s:replace:0 40s",
		"there is no quorum":       "group founded 5s:kill:0 0s:kill:1 5s",
		"the cluster was restored": "group founded tls 5s:restore:0 90s",
		"no group":                 "token founded 5s",
	} {
		for kept := range 5 {
			for _, hosts := range []string{"0s:refresh:0", "20s:refresh:0", "20s:refresh:3"} {
				s := parsed(t, fmt.Sprintf("seed=%d size=3 %s:rollback:%d %s 30s:reconnect:0", kept, before, kept, hosts))
				h := play(t, s, nil, nil)
				if len(h.violations()) > 0 {
					h.report(t)
				}
				if !strings.Contains(strings.Join(h.log, "\n"), "registrations left") {
					t.Errorf("%s: the service was not restored in %s", name, s)
				}
			}
		}
	}
}
